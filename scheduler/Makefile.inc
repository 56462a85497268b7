# scheduler/: who decides.

libtrm_la_SOURCES += scheduler/master/attempts.c scheduler/master/attempts.h
libtrm_la_SOURCES += scheduler/master/bisection.c scheduler/master/bisection.h
libtrm_la_SOURCES += scheduler/master/bye.c scheduler/master/bye.h
libtrm_la_SOURCES += scheduler/master/dispatch.c scheduler/master/dispatch.h
libtrm_la_SOURCES += scheduler/master/events.c scheduler/master/events.h
libtrm_la_SOURCES += scheduler/master/master.c scheduler/master/master.h
libtrm_la_SOURCES += scheduler/master/outputs.c scheduler/master/outputs.h
libtrm_la_SOURCES += scheduler/master/overview.c scheduler/master/overview.h
libtrm_la_SOURCES += scheduler/master/proposals.c scheduler/master/proposals.h
libtrm_la_SOURCES += scheduler/master/publish.c scheduler/master/publish.h
libtrm_la_SOURCES += scheduler/master/ranks.c scheduler/master/ranks.h
libtrm_la_SOURCES += scheduler/master/replicas.c scheduler/master/replicas.h
libtrm_la_SOURCES += scheduler/master/reports.c scheduler/master/reports.h
libtrm_la_SOURCES += scheduler/master/serving.c scheduler/master/serving.h
libtrm_la_SOURCES += scheduler/master/speculation.c scheduler/master/speculation.h
libtrm_la_SOURCES += scheduler/master/stalls.c scheduler/master/stalls.h
libtrm_la_SOURCES += scheduler/master/status_file.c scheduler/master/status_file.h
libtrm_la_SOURCES += scheduler/master/task_list.h
libtrm_la_SOURCES += scheduler/master/tasks.c scheduler/master/tasks.h
libtrm_la_SOURCES += scheduler/master/time_limit.c scheduler/master/time_limit.h
libtrm_la_SOURCES += scheduler/master/turn.c scheduler/master/turn.h

libtrm_la_SOURCES += scheduler/state/epochs.c scheduler/state/epochs.h
libtrm_la_SOURCES += scheduler/state/journal.c scheduler/state/journal.h
libtrm_la_SOURCES += scheduler/state/launch_claims.c scheduler/state/launch_claims.h
libtrm_la_SOURCES += scheduler/state/lock_holder.c scheduler/state/lock_holder.h
libtrm_la_SOURCES += scheduler/state/part_files.c scheduler/state/part_files.h
libtrm_la_SOURCES += scheduler/state/replica.c scheduler/state/replica.h
libtrm_la_SOURCES += scheduler/state/saved_identity.c scheduler/state/saved_identity.h
libtrm_la_SOURCES += scheduler/state/saved_job.c scheduler/state/saved_job.h
libtrm_la_SOURCES += scheduler/state/state_clear.c scheduler/state/state_clear.h
libtrm_la_SOURCES += scheduler/state/state_dir.c scheduler/state/state_dir.h
libtrm_la_SOURCES += scheduler/state/state_look.c scheduler/state/state_look.h
libtrm_la_SOURCES += scheduler/state/state_replace.c scheduler/state/state_replace.h
libtrm_la_SOURCES += scheduler/state/submission.c scheduler/state/submission.h
libtrm_la_SOURCES += scheduler/state/named_files.c scheduler/state/named_files.h

libtrm_la_SOURCES += scheduler/queue/broker.c scheduler/queue/broker.h
libtrm_la_SOURCES += scheduler/queue/dealer.c scheduler/queue/dealer.h
libtrm_la_SOURCES += scheduler/queue/dealer_orders.c
libtrm_la_SOURCES += scheduler/queue/dealer_plan.c
libtrm_la_SOURCES += scheduler/queue/dealer_self.h
