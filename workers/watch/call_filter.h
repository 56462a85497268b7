/* The system calls that stop for the watcher, the seccomp filter that stops them, and their arguments. */
#ifndef TRM_WORKERS_WATCH_CALL_FILTER_H
#define TRM_WORKERS_WATCH_CALL_FILTER_H

#include <stdint.h>
#include <sys/types.h>

#define TRM_WATCH_COMMAND_DIR (-0x54524e) /* faccessat with it is a trm_watch_command */
#define TRM_NO_ARGUMENT (-1)

/* What a call does with a path. */
typedef enum trm_access {
    TRM_ACCESS_SEEK = 0, /* learns whether it exists */
    TRM_ACCESS_LOOK,     /* takes its attributes */
    TRM_ACCESS_READ,
    TRM_ACCESS_LIST,
    TRM_ACCESS_EXECUTE,
    TRM_ACCESS_CHANGE_MODE, /* or its times; this and the following change it */
    TRM_ACCESS_UPDATE,      /* opens it for reading and writing */
    TRM_ACCESS_APPEND,
    TRM_ACCESS_WRITE,   /* without reading it */
    TRM_ACCESS_REPLACE, /* gives the name to another file, or to none */
    TRM_ACCESS_MAKE_DIR,
    TRM_ACCESS_LINK, /* gives the file another name */
    TRM_ACCESS_MOVE,
    /* Only in the table. */
    TRM_ACCESS_OPEN,     /* its flags decide */
    TRM_ACCESS_OPEN_HOW, /* likewise, but the argument points to them */
    TRM_ACCESS_ESCAPE    /* it needs ptrace itself, or changes what paths mean */
} trm_access;

/* A call with two paths has two rows. */
typedef struct trm_call_row {
    long number;
    int dir, path, flags; /* the numbers of these arguments */
    trm_access access;
    bool follows; /* a link at the end, unless a flag says otherwise */
} trm_call_row;

extern const trm_call_row trm_call_rows[];
extern const unsigned trm_call_rows_count;

/* Whether this processor and kernel have what the filter needs. */
bool trm_call_filter_is_possible(void);
/* For this thread and all that it starts, for good. A stopped call fails unless a tracer is attached. */
bool trm_call_filter_install(void);

typedef struct trm_stopped_call {
    long number;
    uint64_t argument[6];
    bool is_foreign;  /* the process has another instruction set; the rest is zero */
    bool is_entering; /* at a stop of PTRACE_SYSCALL: it is not yet made */
} trm_stopped_call;

/* Reads the call of a stopped tracee. Returns false if that has died. */
bool trm_stopped_call_read(trm_stopped_call *out, pid_t pid);
/* Whether the filter stops the call for this row. */
bool trm_call_row_stops(const trm_call_row *row, const trm_stopped_call *call);

#endif
