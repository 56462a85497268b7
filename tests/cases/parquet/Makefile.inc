# Cases of Parquet and of formats that users add.
