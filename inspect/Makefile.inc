# inspect/: reads a job's record.
# The page of `trireme report`, as the numbers of its bytes.
EXTRA_DIST += inspect/export/report.html
CLEANFILES += inspect/report_page.inc
inspect/report_page.inc: inspect/export/report.html
	@$(MKDIR_P) inspect
	$(AM_V_GEN)od -An -v -tu1 $(srcdir)/inspect/export/report.html | sed 's/[0-9][0-9]*/&,/g' >$@.new && mv $@.new $@
$(libtrm_la_OBJECTS): | inspect/report_page.inc

libtrm_la_SOURCES += inspect/commands/attempt_sums.c inspect/commands/attempt_sums.h
libtrm_la_SOURCES += inspect/commands/attempt_text.c inspect/commands/attempt_text.h
libtrm_la_SOURCES += inspect/commands/command_bars.c inspect/commands/command_bars.h
libtrm_la_SOURCES += inspect/commands/command_label.c inspect/commands/command_label.h
libtrm_la_SOURCES += inspect/commands/command_states.c inspect/commands/command_states.h
libtrm_la_SOURCES += inspect/commands/command_sums.c inspect/commands/command_sums.h
libtrm_la_SOURCES += inspect/commands/queue_totals.c inspect/commands/queue_totals.h
libtrm_la_SOURCES += inspect/commands/queue_view.c inspect/commands/queue_view.h
libtrm_la_SOURCES += inspect/commands/running_attempts.c inspect/commands/running_attempts.h
libtrm_la_SOURCES += inspect/export/metrics.c inspect/export/metrics.h
libtrm_la_SOURCES += inspect/export/report.c inspect/export/report.h
libtrm_la_SOURCES += inspect/export/trace.c inspect/export/trace.h
libtrm_la_SOURCES += inspect/export/trace_lane.c inspect/export/trace_lane.h
libtrm_la_SOURCES += inspect/findings/findings.c inspect/findings/findings.h
libtrm_la_SOURCES += inspect/findings/findings_attempts.c
libtrm_la_SOURCES += inspect/findings/findings_cuts.c
libtrm_la_SOURCES += inspect/findings/findings_failed.c
libtrm_la_SOURCES += inspect/findings/findings_farm.c
libtrm_la_SOURCES += inspect/findings/findings_queue.c
libtrm_la_SOURCES += inspect/findings/findings_self.h
libtrm_la_SOURCES += inspect/findings/findings_slow.c
libtrm_la_SOURCES += inspect/history/history.c inspect/history/history.h
libtrm_la_SOURCES += inspect/history/history_commands.c inspect/history/history_commands.h
libtrm_la_SOURCES += inspect/history/history_store.c inspect/history/history_store.h
libtrm_la_SOURCES += inspect/status/farm_record.c inspect/status/farm_record.h
libtrm_la_SOURCES += inspect/status/job_status.c inspect/status/job_status.h
