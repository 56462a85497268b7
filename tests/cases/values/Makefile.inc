# Cases of arrays as values.
