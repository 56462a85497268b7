/* The executor's loop. See executor.h.
 *
 * Reports go into the ring at once; the rank is woken (an eventfd) when there is nothing
 * left to do, every TRM_EXECUTOR_WAKE_ORDERS orders, and by an order that ends later than
 * TRM_EXECUTOR_WAKE_MS after the last wake. A rank that wakes for another reason finds
 * them without being woken.
 */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/executor/executor.h"

#include "runtime/base/clock.h"
#include "runtime/os/child.h"
#include "workers/executor/executor_commands.h"
#include "workers/executor/model_loader.h"
#include "workers/task/shortage.h"
#include "workers/runs/timed_fs.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdio_ext.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#define WORDS_LOOKS 2000u  /* polls for the supervisor to read an attempt's output */
#define WORDS_LOOK_US 100u /* interval between those polls */
#define RING_WAIT_MS 1     /* interval between polls of a full ring */

typedef struct executor {
    const trm_executor_args *args;
    trm_channel *channel;
    void *job;
    trm_pool_setup_msg setup;
    trm_status setup_status;
    trm_err setup_err;
    trm_order orders[TRM_POOL_QUEUE_MAX];
    unsigned next, count; /* orders[next … count) are pending */
    unsigned unwoken;     /* reports since the last wake */
    uint64_t woke_ns;
    uint64_t printed_bytes; /* printed output forwarded so far */
    uint64_t cpu_ns;        /* CPU time up to the last measured task */
    uint64_t queued_ns;
    trm_fs_times fs;  /* file system time up to the same point */
    unsigned unasked; /* successful tasks since the last check for printed output */
    bool is_flooded;  /* a thread or child prints without a pause, also between tasks */
    trm_writer out;
    trm_report report;
    char text[TRM_TEXT_BYTES_MAX];
} executor;

extern void __gcov_dump(void) __attribute__((weak)); /* defined only in coverage builds */

/* Uses _exit: user code may have started threads, so exit handlers may hang, and nobody waits for them. */
static _Noreturn void leave(int status)
{
    if (__gcov_dump)
        __gcov_dump();
    _exit(status);
}

/* ---- To the rank ------------------------------------------------------------------- */

static void wake_rank(executor *self, uint64_t now_ns)
{
    uint64_t one = 1;
    if (write(self->args->wake_fd, &one, sizeof one) < 0 && errno != EAGAIN)
        leave(EXIT_FAILURE);
    self->unwoken = 0;
    self->woke_ns = now_ns;
}

/* Sleeps briefly; exits if the rank is gone. */
static void wait_for_room(executor *self)
{
    struct pollfd hangup = {.fd = self->args->order_fd, .events = 0};
    if (poll(&hangup, 1, RING_WAIT_MS) > 0)
        leave(EXIT_SUCCESS);
}

static void send_record(executor *self)
{
    if (!trm_writer_ok(&self->out)) {
        static const char text[] = "trireme: no memory for task reports\n";
        if (write(STDERR_FILENO, text, sizeof text - 1) < 0)
            leave(EXIT_FAILURE);
        abort(); /* the supervisor treats it like any failed allocation */
    }
    while (trm_channel_put(self->channel, self->out.data, self->out.len) == TRM_AGAIN) {
        wake_rank(self, trm_clock_now_ns());
        wait_for_room(self);
    }
    self->unwoken++;
}

/* Whether the rank must be woken now for the pending reports. */
static bool wake_is_due(const executor *self, uint64_t now_ns)
{
    return self->unwoken >= TRM_EXECUTOR_WAKE_ORDERS ||
           (self->unwoken > 0 && now_ns - self->woke_ns > TRM_EXECUTOR_WAKE_MS * TRM_NS_PER_MS);
}

/* Ends as a plain program would, so that libraries complete their files. */
static _Noreturn void retire(executor *self)
{
    wake_rank(self, trm_clock_now_ns());
    __atomic_store_n(&self->channel->board.exit_mark, TRM_EXIT_MARK, __ATOMIC_RELEASE);
    trm_child_exit_within(trm_spec_io_notice_ms(self->args->place.spec));
}

/* ---- One order ---------------------------------------------------------------------- */

/* Waits until the supervisor has copied all printed output to the channel. Checks the pipe first and
 * words_busy second, because the supervisor sets that flag before it reads. Returns false if output keeps
 * arriving. */
static bool settle_words(const trm_channel *channel)
{
    fflush(stdout);
    for (unsigned i = 0; i < WORDS_LOOKS; i++) {
        int waiting = 0;
        if (ioctl(STDERR_FILENO, FIONREAD, &waiting))
            return true;
        if (waiting == 0 && !__atomic_load_n(&channel->words_busy, __ATOMIC_SEQ_CST))
            return true;
        usleep(WORDS_LOOK_US);
    }
    return false;
}

/* Sets the report's text to the error message, plus "\nit had printed:\n…" if the kernel printed anything. */
static void describe_failure(executor *self, const trm_err *err)
{
    settle_words(self->channel);
    self->unasked = 0;
    static const char title[] = "\nit had printed:\n";
    size_t len = strlen(err->text);
    memcpy(self->text, err->text, len);
    self->report.is_over_quota = err->number == EDQUOT;
    char words[TRM_LAST_WORDS_BYTES];
    size_t words_len = trm_channel_words(self->channel, self->channel->words_since, words, sizeof words);
    if (words_len > 0) {
        memcpy(self->text + len, title, sizeof title - 1);
        memcpy(self->text + len + sizeof title - 1, words, words_len);
        len += sizeof title - 1 + words_len;
    }
    self->report.text = self->text;
    self->report.text_len = (uint32_t)len;
}

/* Checking for printed output costs a system call, too much for a trivial task. Until some task prints, check
 * only after the last order of a batch and after tasks that took measurable time. */
static bool may_have_printed(const executor *self)
{
    return self->printed_bytes || self->next + 1 == self->count ||
           self->report.started_ms != self->report.ended_ms || __fpending(stdout) ||
           __atomic_load_n(&self->channel->words_end, __ATOMIC_RELAXED) != self->channel->words_since;
}

/* Attaches a successful task's printed output to its report. The first output may come from earlier,
 * unchecked tasks; a note says so. */
static void report_words(executor *self)
{
    if (self->printed_bytes >= TRM_EXECUTOR_PRINTED_BYTES_MAX)
        return;
    if (!may_have_printed(self)) {
        self->unasked++;
        return;
    }
    bool settled = settle_words(self->channel);
    unsigned before = self->unasked;
    const trm_channel *channel = self->channel;
    self->unasked = 0;
    if (__atomic_load_n(&channel->words_end, __ATOMIC_ACQUIRE) == channel->words_since)
        return;
    size_t len = 0;
    if (before)
        len = (size_t)snprintf(self->text, sizeof self->text,
                               "(this task, or one of %u that ran before it here)\n", before);
    len += trm_channel_words(channel, channel->words_since, self->text + len, TRM_LAST_WORDS_BYTES);
    self->printed_bytes += len > TRM_EXECUTOR_PRINTED_TASK_BYTES ? len : TRM_EXECUTOR_PRINTED_TASK_BYTES;
    if (!settled)
        self->printed_bytes = TRM_EXECUTOR_PRINTED_BYTES_MAX;
    if (self->printed_bytes >= TRM_EXECUTOR_PRINTED_BYTES_MAX)
        len += (size_t)snprintf(self->text + len, sizeof self->text - len,
                                "\n(too much output; anything else that this executor prints is discarded)");
    self->report.text = self->text;
    self->report.text_len = (uint32_t)len;
}

/* A driver reports its new output itself. None of its output may count for the next task. */
static void skip_words(executor *self)
{
    settle_words(self->channel);
    self->unasked = 0;
}

/* The loader reports nothing, so the first task of its first fork passes on what `load` has printed. */
static char load_words[TRM_LAST_WORDS_BYTES];

static void pass_on_load_words(const executor *self)
{
    if (load_words[0] && !self->args->place.executor)
        fprintf(stderr, "(load) %s\n", load_words);
    load_words[0] = 0;
}

static void begin_order(executor *self, const trm_order *order, uint64_t now_ns)
{
    trm_board *board = &self->channel->board;
    board->bytes_in = board->records_in = board->record = board->place_offset = board->run_bytes = 0;
    board->place[0] = board->case_text[0] = 0;
    board->case_id = 0;
    board->kernel_errno = 0;
    board->has_advanced = board->runs_alone = 0;
    board->was_used = board->is_used;
    board->kind = TRM_STAGE_KINDS; /* the task code fills it in */
    board->number = order->task;
    __atomic_store_n(&board->attempt, order->attempt, __ATOMIC_RELAXED);
    __atomic_store_n(&board->task, order->task, __ATOMIC_RELAXED);
    __atomic_store_n(&board->began_ns, now_ns, __ATOMIC_RELEASE);
    if (!self->unasked)
        self->channel->words_since = __atomic_load_n(&self->channel->words_end, __ATOMIC_RELAXED);
    pass_on_load_words(self);
}

static void end_order(executor *self, uint64_t generation)
{
    trm_board *board = &self->channel->board;
    trm_writer_reset(&self->out);
    trm_pool_report_encode(generation, &self->report, &self->out);
    send_record(self);
    /* Publish the report before marking the board idle, so that the order is always in one of the two. */
    __atomic_store_n(&board->began_ns, 0, __ATOMIC_RELEASE);
    __atomic_store_n(&board->task, TRM_IDLE, __ATOMIC_RELAXED);
    __atomic_store_n(&board->orders_done, board->orders_done + 1, __ATOMIC_RELAXED);
}

static uint32_t ms_of(double ns)
{
    return (uint32_t)(ns / (double)TRM_NS_PER_MS);
}

/* Measuring costs a system call, so earlier tasks that took under a clock tick are charged to this one.
 * Reading a cached file takes CPU time but no waiting, so I/O wait is capped at the time not spent running or
 * runnable. */
static void count_effort(executor *self, trm_report *report)
{
    trm_effort *effort = &report->effort;
    uint64_t cpu_ns = trm_clock_cpu_ns(), queued_ns = trm_clock_queued_ns();
    if (queued_ns < self->queued_ns) /* the query fails if the kernel has used up all descriptors */
        queued_ns = self->queued_ns;
    uint64_t took_ns = (report->ended_ms - report->started_ms) * TRM_NS_PER_MS;
    uint64_t busy_ns = cpu_ns - self->cpu_ns + queued_ns - self->queued_ns;
    const trm_fs_times *now = trm_timed_fs_times(), *before = &self->fs;
    double files_ns = (double)(now->read_ns - before->read_ns + now->write_ns - before->write_ns +
                               now->sync_ns - before->sync_ns);
    double left_ns = took_ns > busy_ns ? (double)(took_ns - busy_ns) : 0;
    double waited = files_ns > left_ns ? left_ns / files_ns : 1;
    /* fraction of runnable time spent on a CPU */
    double had = busy_ns ? (double)(cpu_ns - self->cpu_ns) / (double)busy_ns : 1;
    effort->cpu_ms = ms_of((double)(cpu_ns - self->cpu_ns));
    effort->queued_ms = ms_of((double)(queued_ns - self->queued_ns));
    effort->read_ms = ms_of(waited * (double)(now->read_ns - before->read_ns));
    effort->write_ms = ms_of(waited * (double)(now->write_ns - before->write_ns));
    effort->sync_ms = ms_of(waited * (double)(now->sync_ns - before->sync_ns));
    effort->compress_ms = ms_of(had * (double)(now->compress_ns - before->compress_ns));
    effort->sort_ms = (uint32_t)(had * effort->sort_ms);
    self->cpu_ns = cpu_ns;
    self->queued_ns = queued_ns;
    self->fs = *now;
}

/* The bundled kernels leak nothing, and the commands that some of them run must not be repeated for this. */
static trm_shortage find_shortage(const trm_board *board, trm_status failure)
{
    if (board->is_bundled || failure == TRM_ELOST)
        return TRM_SHORTAGE_NONE;
    return trm_shortage_measure(failure == TRM_ENOMEM ? ENOMEM : board->kernel_errno);
}

/* Makes way for a new executor if earlier orders may have caused the failure. Otherwise returns the status to
 * report. */
static trm_status judge_failure(const trm_board *board, const trm_order *order, trm_status failure)
{
    if (board->has_failed_at_empty_row) /* the kernel's globals may have counted the rows before it */
        leave(EXIT_FAILURE);
    trm_shortage shortage = find_shortage(board, failure);
    if (shortage != TRM_SHORTAGE_NONE && board->orders_done > 0)
        leave(TRM_EXIT_SHORTAGE);
    return order->probe ? trm_shortage_trial_status(shortage, failure) : failure;
}

static bool needs_new_executor(const executor *self, const trm_order *order)
{
    const trm_executor_ops *ops = self->args->ops;
    if (self->channel->board.was_used && order->needs_new_executor)
        return true;
    return self->setup_status == TRM_OK && ops->needs_new_executor &&
           ops->needs_new_executor(self->job, order);
}

static void run_order(executor *self, const trm_order *order, uint64_t now_ns)
{
    trm_report *report = &self->report;
    trm_err err = {0};
    memset(report, 0, sizeof *report);
    report->task = order->task;
    report->attempt = order->attempt;
    report->probe = order->probe;
    report->executor = self->args->place.executor;
    report->started_ms = trm_clock_wall_ms();
    begin_order(self, order, now_ns);
    if (needs_new_executor(self, order))
        retire(self); /* the rank gives the order to the replacement */
    trm_status status = self->setup_status;
    if (status == TRM_OK) {
        errno = 0;
        status = self->args->ops->run(self->job, order, report, &err);
        if (status != TRM_OK)
            status = judge_failure(&self->channel->board, order, status);
    } else {
        err = self->setup_err;
    }
    report->status = (uint32_t)status;
    report->ran_after_others = status != TRM_OK && self->channel->board.was_used;
    report->has_advanced = status != TRM_OK && self->channel->board.has_advanced == 1;
    report->ended_ms = trm_clock_wall_ms();
    if (report->ended_ms != report->started_ms)
        count_effort(self, report);
    if (status != TRM_OK)
        describe_failure(self, &err);
    else if (report->text)
        skip_words(self);
    else if (!order->probe)
        report_words(self);
    end_order(self, self->args->generation);
}

/* A command's output and times are in its result. */
static void run_command(executor *self, const trm_order *order, uint64_t now_ns)
{
    trm_err err = {0};
    self->report =
        (trm_report){.task = order->task, .attempt = order->attempt, .executor = self->args->place.executor};
    begin_order(self, order, now_ns);
    self->report.status =
        (uint32_t)trm_executor_run_command(self->args, &self->setup, &order->command, &self->report, &err);
    if (self->report.status != TRM_OK)
        describe_failure(self, &err);
    end_order(self, self->args->generation);
}

/* ---- From the rank ------------------------------------------------------------------- */

static void set_up_job(executor *self)
{
    uint64_t *setup_ns = &self->channel->board.setup_ns;
    __atomic_store_n(setup_ns, trm_clock_now_ns(), __ATOMIC_RELEASE);
    self->setup_status = self->args->ops->setup(self->job, &self->setup, &self->setup_err);
    __atomic_store_n(setup_ns, 0, __ATOMIC_RELEASE);
}

/* Handles one datagram. Ignores malformed ones, and orders for another generation. */
static void obey(executor *self, const uint8_t *bytes, size_t len)
{
    trm_reader in;
    trm_reader_init(&in, bytes, len);
    switch (trm_get_u8(&in)) {
    case TRM_POOL_KIND_SETUP: {
        trm_status status = trm_pool_setup_decode(&self->setup, &in);
        if (status == TRM_ENOMEM || status == TRM_AGAIN) /* an update is missed only for lack of memory */
            self->setup_status =
                trm_err_set(&self->setup_err, TRM_ENOMEM, "no memory for the stages of the job");
        else if (status == TRM_OK && self->setup.received.is_whole)
            set_up_job(self);
        break;
    }
    case TRM_POOL_KIND_ORDERS: {
        uint64_t generation;
        unsigned count;
        trm_pool_orders_decode(&generation, self->orders, TRM_POOL_QUEUE_MAX, &count, &in);
        self->next = 0;
        self->count = trm_reader_done(&in) && generation == self->args->generation ? count : 0;
        break;
    }
    case TRM_POOL_KIND_RETIRE:
        retire(self);
    default:
        break;
    }
}

static void receive(executor *self)
{
    uint8_t bytes[TRM_POOL_DATAGRAM_BYTES_MAX];
    ssize_t len = recv(self->args->order_fd, bytes, sizeof bytes, MSG_DONTWAIT);
    if (len < 0 && errno == EAGAIN) {
        if (self->unwoken > 0)
            wake_rank(self, trm_clock_now_ns());
        len = recv(self->args->order_fd, bytes, sizeof bytes, 0);
    }
    if (len == 0 || (len < 0 && errno != EINTR))
        leave(EXIT_SUCCESS); /* the rank is gone */
    if (len > 0)
        obey(self, bytes, (size_t)len);
}

static void open_job(executor *self)
{
    const trm_executor_args *args = self->args;
    trm_pool_ready ready = {.generation = args->generation};
    /* time the loading too: constructors may loop forever */
    uint64_t *began_ns = &self->channel->board.began_ns;
    __atomic_store_n(began_ns, trm_clock_now_ns(), __ATOMIC_RELEASE);
    ready.status = args->ops->open(&args->place, &self->job, &ready.metadata, &ready.err);
    __atomic_store_n(began_ns, 0, __ATOMIC_RELEASE);
    ready.awaits_model = ready.status == TRM_AGAIN;
    if (ready.awaits_model)
        ready.status = TRM_OK;
    trm_pool_ready_encode(&ready, &self->out);
    send_record(self);
    wake_rank(self, trm_clock_now_ns());
    if (ready.awaits_model)
        trm_model_loader_demand(&self->channel->board);
}

static trm_channel *take_channel(trm_executor_args *args)
{
    trm_channel *channel = &args->channels.channel[args->place.executor];
    args->place.board = &channel->board;
    args->place.lists = args->channels.lists;
    trm_file_calls_record(&channel->calls);
    trm_executor_watch_faults(&channel->fault);
    return channel;
}

/* Returns in a fork, which is then a plain executor. */
static void be_loader(trm_executor_args *args)
{
    trm_writer variables = {};
    for (char **variable = environ; !variables.len || variable[-1]; variable++)
        trm_put_bytes(&variables, variable, sizeof *variable);
    if (!trm_writer_ok(&variables))
        abort();
    args->first_variables = (char **)(void *)variables.data;
    trm_channel *channel = take_channel(args);
    __atomic_store_n(&channel->board.began_ns, trm_clock_now_ns(), __ATOMIC_RELEASE);
    args->ops->load(&args->place);
    settle_words(channel);
    trm_channel_words(channel, 0, load_words, sizeof load_words);
    trm_executor_watch_faults(NULL); /* the channel is another process's from now on */
    trm_model_loader_serve(args);
}

_Noreturn void trm_executor_serve(const trm_executor_args *given)
{
    trm_executor_args args = *given;
    static executor self;
    self.args = &args;
    if (args.role == TRM_EXECUTOR_LOADER)
        be_loader(&args);
    self.channel = take_channel(&args);
    self.setup_status = trm_err_set(&self.setup_err, TRM_EPEER, "received a task before the plan");
    trm_writer_init(&self.out);
    open_job(&self);
    if (args.when_ready)
        args.when_ready();
    for (;;) {
        while (self.next < self.count) {
            uint64_t now_ns = trm_clock_now_ns();
            if (wake_is_due(&self, now_ns))
                wake_rank(&self, now_ns);
            const trm_order *order = &self.orders[self.next];
            (order->has_command ? run_command : run_order)(&self, order, now_ns);
            self.next++;
        }
        receive(&self);
    }
}
