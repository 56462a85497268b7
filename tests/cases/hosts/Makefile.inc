# Cases of launchers, devices and the environment.
