# Cases of paths as records, batches and file formats in general.
