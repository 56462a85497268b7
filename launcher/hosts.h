/* Parses --host and --hostfile, probes the hosts, and removes those that do not answer. Used after a lost
 * launch; mpirun reads the remaining list.
 *
 * Formats, as mpirun's manual has them:
 *   --host      NAME[:SLOTS],…
 *   --hostfile  lines of NAME [slots=N] [anything], or NAME[:N] as MPICH has them; "#" begins a comment
 * Entries that are not plain names (mpirun's relative and excluding forms, "+n1", "^a") are kept unchanged
 * and not probed.
 *
 * A probe runs `AGENT HOST true`, without a shell, with the agent that mpirun would use. The local host is
 * not probed. */
#ifndef TRM_LAUNCHER_HOSTS_H
#define TRM_LAUNCHER_HOSTS_H

#include "jobs/protocol/launch_options.h"

#define TRM_HOSTS_MAX 4096u      /* distinct names; any more are not probed */
#define TRM_HOSTS_AT_ONCE 64u    /* hosts probed per batch */
#define TRM_HOSTS_WAIT_MS 10000u /* timeout per batch */
#define TRM_HOSTFILE_BYTES_MAX 4194304u
#define TRM_HOST_NAME_BYTES 256u

typedef struct trm_host {
    char name[TRM_HOST_NAME_BYTES];
    bool answers;
} trm_host;

typedef struct trm_hosts {
    const char *list; /* borrowed; NULL: not given */
    char *file;       /* the text of the hostfile, owned; NULL: not given */
    size_t file_len;
    bool converted;  /* `file` differs from the hostfile, which was not plain UTF-8 with LF */
    trm_host *hosts; /* each name once */
    size_t count;
    /* The words of a probe before the host's name, ending with NULL. It probes the local host too. NULL: the
     * agent of mpirun. */
    const char *const *agent;
} trm_hosts;

/* How a launcher takes hosts. */
typedef enum trm_host_format {
    TRM_HOSTS_AS_GIVEN,
    TRM_HOSTS_FOR_HYDRA, /* in a file, NAME:N in place of "slots=N" */
    TRM_HOSTS_NAMES      /* each name once, and nothing else */
} trm_host_format;

/* All hosts start out marked as answering. TRM_EINPUT, TRM_ETEXT: the hostfile cannot be read; TRM_ENOMEM.
 * There is nothing to close after a failure. */
trm_status trm_hosts_init(trm_hosts *self, const char *list, const char *hostfile, trm_err *err);
void trm_hosts_close(trm_hosts *self);
/* Adds a host to probe that is in neither the list nor the file. */
void trm_hosts_add(trm_hosts *self, const char *name);

/* Probes every host and sets `answers`. `signal_fd` is a signalfd that includes SIGCHLD. Returns false if
 * another signal interrupted the probing. If fork fails for a host, it is assumed to answer. */
bool trm_hosts_ask(trm_hosts *self, const trm_options *options, int signal_fd);

/* The total slots of the hosts that answer or, with `all`, of all hosts. Returns 0 if any of them has no slot
 * count. */
uint32_t trm_hosts_slots(const trm_hosts *self, bool all);
/* Return the host list or the hostfile text without the hosts that do not answer; NULL if out of memory. The
 * caller frees the result. */
char *trm_hosts_rest_of_list(const trm_hosts *self, trm_host_format format);
char *trm_hosts_rest_of_file(const trm_hosts *self, trm_host_format format, size_t *len);

#define TRM_AGENT_WORDS_MAX 32u

/* Parses an agent specification as mpirun does ("ssh -q : rsh"): picks the first program that exists, with
 * its arguments. Splits `text` in place and returns the number of words. */
unsigned trm_agent_words(char *text, char *words[TRM_AGENT_WORDS_MAX]);

#endif
