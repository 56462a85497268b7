#include "config.h" /* system extensions, before any header of the system */

#include "launcher/network.h"

#include "jobs/protocol/launched.h"
#include "runtime/base/diag.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static bool has_named_settings;

void trm_network_begin(void)
{
    has_named_settings = false;
    unsetenv(TRM_NETWORK_VARIABLE);
}

bool trm_network_told(trm_network *self, const char *kind, const char *text)
{
    if (strcmp(kind, "network") == 0) {
        self->choice.may_fall_back = true;
        self->choice.is_trial = strcmp(text, "trial") == 0;
    } else if (strcmp(kind, "settings") == 0) {
        snprintf(self->choice.settings, sizeof self->choice.settings, "%s", text);
    } else if (strcmp(kind, "made") == 0) {
        snprintf(self->choice.own.text, sizeof self->choice.own.text, "%s", text);
    } else if (strcmp(kind, "fragile") == 0) {
        self->is_fragile = true;
    } else if (strcmp(kind, "froze") == 0) {
        if (!self->froze)
            trm_warn("%s: ending this launch", text);
        self->froze = true;
    } else {
        return false;
    }
    return true;
}

/* Settings that keep MPI from starting are for their author to correct. */
bool trm_network_is_suspect(const trm_network *self, trm_network_loss loss)
{
    if (loss == TRM_NETWORK_UNSTARTED)
        return self->choice.is_trial || self->choice.own.text[0];
    return self->choice.may_fall_back && (self->froze || self->is_fragile || loss == TRM_NETWORK_LEADERLESS);
}

const char *trm_network_fall_back(const trm_network *self, trm_network_loss loss)
{
    if (!trm_network_is_suspect(self, loss))
        return "";
    bool wants_tcp = loss != TRM_NETWORK_UNSTARTED || self->choice.is_trial;
    if (setenv(TRM_NETWORK_VARIABLE, wants_tcp ? "tcp" : "fast", 1))
        return "";
    return wants_tcp ? " over TCP" : " without Trireme's settings for the network";
}

/* Ranks that cannot reach each other fail or hang while MPI starts, and MPI suggests no fix. */
void trm_network_advise(const trm_network *self, trm_mpi_family family, bool several)
{
    const trm_network_choice *choice = &self->choice;
    if (choice->settings[0] && !has_named_settings)
        trm_warn("MPI has not started with %s: check these settings, or use --network tcp", choice->settings);
    has_named_settings |= choice->settings[0] != 0;
    if (choice->own.text[0])
        trm_warn("MPI has not started after Trireme had set %s: --network fast does without these settings%s",
                 choice->own.text, choice->is_trial ? ", and --network tcp tries no fast network" : "");
    if (several && !choice->settings[0] && !choice->is_trial)
        trm_warn("MPI has not started on all ranks. If their hosts have a local-only network interface "
                 "(docker0, virbr0), %s",
                 trm_mpi_interfaces(family));
}

/* ---- Noise --------------------------------------------------------------------------------------- */

/* Returns the text after the prefix of UCX ("[NUMBER.NUMBER] [HOST:PROCESS:THREAD] FILE:LINE  UCX  "), or
 * NULL for other lines. */
static const char *text_of_ucx(const char *line)
{
    size_t time = strspn(line, "[0123456789.");
    const char *mark = strstr(line, "  UCX  ");
    return line[0] == '[' && time > 2 && strncmp(line + time, "] [", 3) == 0 && mark ? mark + 7 : NULL;
}

/* "[HOST:PID] …/pml_ucx.c:LINE  Error: …": Open MPI passes on an error of UCX. */
static bool is_of_pml_ucx(const char *line)
{
    const char *file = line[0] == '[' ? strstr(line, "] ") : NULL;
    return file && (memmem(file + 2, strcspn(file + 2, " "), "pml_ucx.c:", 10) ||
                    memmem(file + 2, strcspn(file + 2, " "), "common_ucx.c:", 13));
}

bool trm_network_is_noise(const char *line, bool mpi_runs)
{
    const char *ucx = text_of_ucx(line);
    return (ucx && strncmp(ucx, "WARN ", 5) == 0) || (mpi_runs && (ucx || is_of_pml_ucx(line)));
}
