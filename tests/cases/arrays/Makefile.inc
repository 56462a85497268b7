# Cases of array files and collapse.
