# inspect/: reads a job's record.
# The page of `trireme report`, as the numbers of its bytes.
EXTRA_DIST += inspect/report.html
CLEANFILES += inspect/report_page.inc
inspect/report_page.inc: inspect/report.html
	@$(MKDIR_P) inspect
	$(AM_V_GEN)od -An -v -tu1 $(srcdir)/inspect/report.html | sed 's/[0-9][0-9]*/&,/g' >$@.new && mv $@.new $@
$(libtrm_la_OBJECTS): | inspect/report_page.inc

libtrm_la_SOURCES += inspect/attempt_sums.c inspect/attempt_sums.h
libtrm_la_SOURCES += inspect/attempt_text.c inspect/attempt_text.h
libtrm_la_SOURCES += inspect/command_label.c inspect/command_label.h
libtrm_la_SOURCES += inspect/command_bars.c inspect/command_bars.h
libtrm_la_SOURCES += inspect/command_states.c inspect/command_states.h
libtrm_la_SOURCES += inspect/command_sums.c inspect/command_sums.h
libtrm_la_SOURCES += inspect/farm_record.c inspect/farm_record.h
libtrm_la_SOURCES += inspect/findings.c inspect/findings.h
libtrm_la_SOURCES += inspect/findings_attempts.c
libtrm_la_SOURCES += inspect/findings_cuts.c
libtrm_la_SOURCES += inspect/findings_failed.c
libtrm_la_SOURCES += inspect/findings_farm.c
libtrm_la_SOURCES += inspect/findings_queue.c
libtrm_la_SOURCES += inspect/findings_self.h
libtrm_la_SOURCES += inspect/findings_slow.c
libtrm_la_SOURCES += inspect/history.c inspect/history.h
libtrm_la_SOURCES += inspect/history_commands.c inspect/history_commands.h
libtrm_la_SOURCES += inspect/history_store.c inspect/history_store.h
libtrm_la_SOURCES += inspect/job_status.c inspect/job_status.h
libtrm_la_SOURCES += inspect/metrics.c inspect/metrics.h
libtrm_la_SOURCES += inspect/queue_totals.c inspect/queue_totals.h
libtrm_la_SOURCES += inspect/queue_view.c inspect/queue_view.h
libtrm_la_SOURCES += inspect/report.c inspect/report.h
libtrm_la_SOURCES += inspect/running_attempts.c inspect/running_attempts.h
libtrm_la_SOURCES += inspect/trace.c inspect/trace.h
libtrm_la_SOURCES += inspect/trace_lane.c inspect/trace_lane.h
