# rank/: a rank's main loop.

libtrm_la_SOURCES += rank/control.c rank/control.h
libtrm_la_SOURCES += rank/coordinator.c rank/coordinator.h
libtrm_la_SOURCES += rank/drain.c rank/drain.h
libtrm_la_SOURCES += rank/idle_cores.c rank/idle_cores.h
libtrm_la_SOURCES += rank/leader.c rank/leader.h
libtrm_la_SOURCES += rank/leader_files.c rank/leader_files.h
libtrm_la_SOURCES += rank/leaderless.c rank/leaderless.h
libtrm_la_SOURCES += rank/neighbours.c rank/neighbours.h
libtrm_la_SOURCES += rank/rank_network.c rank/rank_network.h
libtrm_la_SOURCES += rank/node.c rank/node.h
libtrm_la_SOURCES += rank/platform.h
libtrm_la_SOURCES += rank/preparation.c rank/preparation.h
libtrm_la_SOURCES += rank/progress.c rank/progress.h
libtrm_la_SOURCES += rank/rank.c rank/rank.h
libtrm_la_SOURCES += rank/rank_exec.c rank/rank_exec.h
libtrm_la_SOURCES += rank/registry.c rank/registry.h
libtrm_la_SOURCES += rank/roll_call.c rank/roll_call.h
libtrm_la_SOURCES += rank/lending.c rank/lending.h
