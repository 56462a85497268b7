# Cases of `trireme each`.
