#include "config.h" /* system extensions, before any header of the system */

#include "runtime/host/gpu_search.h"

#include "runtime/host/ask.h"
#include "runtime/host/environment.h"

#include <fcntl.h>
#include <glob.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define SMI_WAIT_MS 30000u /* without the persistence daemon, each card takes seconds to wake */
#define SMI_BYTES 16384u

/* ---- Cards on the bus ------------------------------------------------------------------------- */

/* Level Zero counts the tiles of Intel's Max 1350, 1450 and 1550, unless it is told to count cards. */
static unsigned count_tiles(const trm_gpu *card)
{
    static const unsigned with_two[] = {0x0b69, 0x0bd0, 0x0bd4, 0x0bd5, 0x0bd6, 0x0bd7, 0x0bd8};
    const char *hierarchy = trm_environment_value("ZE_FLAT_DEVICE_HIERARCHY");
    if (card->vendor != TRM_GPU_INTEL || (hierarchy && strcmp(hierarchy, "COMPOSITE") == 0))
        return 1;
    for (size_t i = 0; i < sizeof with_two / sizeof with_two[0]; i++)
        if (card->model == with_two[i])
            return 2;
    return 1;
}

static void add_card(trm_gpu_search *self, const trm_gpu *card)
{
    unsigned tiles = count_tiles(card);
    if (card->vendor == TRM_GPU_AMD)
        self->variable = TRM_GPU_ROCR;
    if (card->vendor == TRM_GPU_INTEL)
        self->variable = TRM_GPU_ZE;
    self->has_tiles |= tiles > 1;
    for (; tiles && self->located < TRM_GPUS_MAX; tiles--) {
        trm_gpu_list_put_number(self->list, self->located);
        self->first_core[self->located++] = card->first_core;
    }
}

void trm_gpu_search_bus(trm_gpu_search *out)
{
    trm_gpu cards[TRM_GPUS_MAX];
    unsigned count = trm_topology_gpus(cards);
    *out = (trm_gpu_search){.variable = TRM_GPU_CUDA};
    for (unsigned i = 0; i < count; i++)
        add_card(out, &cards[i]);
}

/* ---- Device files ----------------------------------------------------------------------------- */

static bool can_open(const char *path)
{
    int fd = open(path, O_RDWR | O_CLOEXEC | O_NONBLOCK);
    if (fd >= 0)
        close(fd);
    return fd >= 0;
}

/* The runtimes of AMD and Intel skip a card whose render node they cannot open. */
static bool is_denied(const trm_gpu *card)
{
    char path[128];
    glob_t nodes;
    snprintf(path, sizeof path, "/sys/bus/pci/devices/%s/drm/renderD*", card->address);
    if (card->vendor == TRM_GPU_NVIDIA || glob(path, 0, NULL, &nodes) != 0)
        return false;
    snprintf(path, sizeof path, "/dev/dri%s", strrchr(nodes.gl_pathv[0], '/'));
    globfree(&nodes);
    return !can_open(path);
}

/* ---- NVIDIA -----------------------------------------------------------------------------------
 * Each source returns false if it knows nothing. */

/* nvidia-smi prints "GPU 0: NAME (UUID: GPU-…)" for each card, and below it "  MIG … (UUID: MIG-…)" for each
 * of its instances. Such a card cannot be used whole, and instances have no numbers. */
static bool ask_nvidia_smi(unsigned *cards, char names[TRM_GPU_LIST_BYTES])
{
    static const char mark[] = "(UUID: ", instance[] = "(UUID: MIG-";
    char answer[SMI_BYTES];
    char *const args[] = {(char[]){"nvidia-smi"}, (char[]){"-L"}, NULL};
    if (!trm_ask(args, SMI_WAIT_MS, answer, sizeof answer) || !strstr(answer, mark))
        return false;
    bool has_instances = strstr(answer, instance) != NULL;
    *cards = 0;
    for (const char *at = strstr(answer, mark), *next; at; at = next) {
        const char *name = at + strlen(mark);
        next = strstr(name, mark);
        bool is_card = strncmp(at, instance, strlen(instance)) != 0;
        bool is_divided = is_card && next && strncmp(next, instance, strlen(instance)) == 0;
        *cards += is_card;
        if (has_instances && !is_divided)
            trm_gpu_list_put(names, (trm_gpu_item){name, strcspn(name, ")\n")});
    }
    return true;
}

static bool count_nvidia_files(unsigned *cards)
{
    glob_t files;
    *cards = 0;
    if (glob("/dev/nvidia[0-9]*", 0, NULL, &files) != 0)
        return access("/proc/driver/nvidia", F_OK) == 0;
    for (size_t i = 0; i < files.gl_pathc; i++)
        *cards += can_open(files.gl_pathv[i]);
    globfree(&files);
    return true;
}

/* This is only what the container has asked for, so it comes last. */
static bool read_container_request(unsigned *cards)
{
    const char *request = trm_environment_value("NVIDIA_VISIBLE_DEVICES");
    if (!request || strcmp(request, "all") == 0)
        return false;
    *cards = 0;
    if (strcmp(request, "none") != 0 && strcmp(request, "void") != 0)
        *cards = trm_gpu_list_read(request).count;
    return true;
}

static void narrow_nvidia(trm_gpu_search *self)
{
    char names[TRM_GPU_LIST_BYTES] = "";
    unsigned cards;
    if (!ask_nvidia_smi(&cards, names) && !count_nvidia_files(&cards) &&
        !(self->located && read_container_request(&cards)))
        return;
    self->is_confined = cards < self->located;
    if (cards != self->located)
        self->located = 0;
    memcpy(self->list, names, sizeof names);
    for (unsigned i = 0; i < cards && !names[0]; i++)
        trm_gpu_list_put_number(self->list, i);
}

void trm_gpu_search_usable(trm_gpu_search *out)
{
    trm_gpu cards[TRM_GPUS_MAX];
    unsigned count = trm_topology_gpus(cards);
    *out = (trm_gpu_search){.variable = TRM_GPU_CUDA};
    for (unsigned i = 0; i < count; i++) {
        if (is_denied(&cards[i]))
            out->is_confined = true;
        else
            add_card(out, &cards[i]);
    }
    if (out->variable == TRM_GPU_CUDA)
        narrow_nvidia(out);
}
