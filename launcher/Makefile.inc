# launcher/: what `trireme run` does outside mpirun.

libtrm_la_SOURCES += launcher/deadline.c launcher/deadline.h
libtrm_la_SOURCES += launcher/find_mpirun.c launcher/find_mpirun.h
libtrm_la_SOURCES += launcher/hosts.c launcher/hosts.h
libtrm_la_SOURCES += launcher/job_watch.c launcher/job_watch.h
libtrm_la_SOURCES += launcher/keeper.c launcher/keeper.h
libtrm_la_SOURCES += launcher/launch.c launcher/launch.h
libtrm_la_SOURCES += launcher/launch_hosts.c launcher/launch_hosts.h
libtrm_la_SOURCES += launcher/launchers.c launcher/launchers.h
libtrm_la_SOURCES += launcher/mpirun.c launcher/mpirun.h
libtrm_la_SOURCES += launcher/network.c launcher/network.h
libtrm_la_SOURCES += launcher/outlet.c launcher/outlet.h
libtrm_la_SOURCES += launcher/pipes.c launcher/pipes.h
libtrm_la_SOURCES += launcher/ranks_per_host.c launcher/ranks_per_host.h
libtrm_la_SOURCES += launcher/relay.c launcher/relay.h
libtrm_la_SOURCES += launcher/rendezvous.c launcher/rendezvous.h
libtrm_la_SOURCES += launcher/result_parts.c launcher/result_parts.h
libtrm_la_SOURCES += launcher/single_file.c launcher/single_file.h
libtrm_la_SOURCES += launcher/slurm_gpus.c launcher/slurm_gpus.h
libtrm_la_SOURCES += launcher/slurm_hosts.c launcher/slurm_hosts.h
libtrm_la_SOURCES += launcher/stop_signals.c launcher/stop_signals.h
libtrm_la_SOURCES += launcher/typed/array_assembly.c launcher/typed/array_assembly.h
libtrm_la_SOURCES += launcher/typed/cell_index.c launcher/typed/cell_index.h
libtrm_la_SOURCES += launcher/typed/table_tail.c launcher/typed/table_tail.h
libtrm_la_SOURCES += launcher/typed/writer_symbol.c launcher/typed/writer_symbol.h
libtrm_la_SOURCES += launcher/stuck_mpirun.c launcher/stuck_mpirun.h
