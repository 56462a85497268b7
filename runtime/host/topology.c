/* See topology.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/host/topology.h"

#include "runtime/os/process_stat.h"

#include <assert.h>
#include <errno.h>
#include <hwloc.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define ANCESTORS_MAX 16 /* between a rank and its launcher */
#define CPUS_TEXT_BYTES 96

typedef struct place {
    hwloc_bitmap_t cpus; /* the processors of one core that the process may run on */
    hwloc_bitmap_t nodes;
    unsigned core; /* the system's number of the core; UINT_MAX: unknown */
} place;

struct trm_topology {
    hwloc_topology_t hwloc;
    hwloc_bitmap_t set; /* the inherited CPU set; later this rank's share of it */
    place *cores;       /* `count` of them are this rank's, from `first` on */
    unsigned allocated, first, count;
    unsigned given;   /* cores in the set that the process was given */
    unsigned machine; /* cores of the machine */
    unsigned each;    /* cores that a process is bound to; 0: one */
    bool floating;    /* executors are bound to the whole set */
    unsigned processes;
    struct trm_topology *next; /* has the further processes; it borrows `hwloc` */
};

static void close_places(trm_topology *self)
{
    for (unsigned i = 0; i < self->allocated; i++) {
        hwloc_bitmap_free(self->cores[i].cpus);
        hwloc_bitmap_free(self->cores[i].nodes);
    }
    free(self->cores);
}

static void free_share(trm_topology *self)
{
    close_places(self);
    hwloc_bitmap_free(self->set);
    free(self);
}

void trm_topology_destroy(trm_topology *self)
{
    if (!self)
        return;
    if (self->hwloc)
        hwloc_topology_destroy(self->hwloc);
    for (trm_topology *next; self; self = next) {
        next = self->next;
        free_share(self);
    }
}

/* Adds the part of `set` that is on one core (or on one processor, if cores are unknown). */
static bool add_place(trm_topology *self, hwloc_obj_t object)
{
    place *at = &self->cores[self->allocated];
    at->cpus = hwloc_bitmap_alloc();
    at->nodes = object->nodeset ? hwloc_bitmap_dup(object->nodeset) : hwloc_bitmap_alloc();
    at->core = object->type == HWLOC_OBJ_CORE ? object->os_index : UINT32_MAX;
    self->allocated++;
    return at->cpus && at->nodes && !hwloc_bitmap_and(at->cpus, self->set, object->cpuset);
}

static bool find_places(trm_topology *self)
{
    int depth = hwloc_get_type_or_below_depth(self->hwloc, HWLOC_OBJ_CORE);
    unsigned all = hwloc_get_nbobjs_by_depth(self->hwloc, depth);
    self->cores = calloc(all + 1, sizeof *self->cores);
    if (!self->cores)
        return false;
    for (unsigned i = 0; i < all; i++) {
        hwloc_obj_t object = hwloc_get_obj_by_depth(self->hwloc, depth, i);
        if (hwloc_bitmap_intersects(object->cpuset, self->set) && !add_place(self, object))
            return false;
    }
    self->machine = all;
    self->given = self->count = self->allocated;
    return true;
}

/* hwloc can read XML by itself. Its plugin for libxml2 takes milliseconds to load, and leaves the executors
 * with the system's libstdc++, which may be too old for a kernel or a file format. The other plugins
 * find devices, and load X11, OpenCL or a GPU's driver to do so. A user's settings stay. */
static int init_without_plugins(hwloc_topology_t *hwloc)
{
    static const char blacklist[] = "HWLOC_PLUGINS_BLACKLIST";
    static const char unneeded[] = "hwloc_xml_libxml hwloc_pci hwloc_opencl hwloc_gl hwloc_cuda hwloc_nvml "
                                   "hwloc_rsmi hwloc_levelzero";
    if (getenv(blacklist) || getenv("HWLOC_XMLFILE") || setenv(blacklist, unneeded, 1))
        return hwloc_topology_init(hwloc);
    int status = hwloc_topology_init(hwloc);
    unsetenv(blacklist);
    return status;
}

/* Skips hwloc's device discovery, which is slow and not needed. */
static int load_quietly(trm_topology *self)
{
    if (init_without_plugins(&self->hwloc))
        return -1;
    hwloc_topology_set_io_types_filter(self->hwloc, HWLOC_TYPE_FILTER_KEEP_NONE);
    hwloc_topology_set_icache_types_filter(self->hwloc, HWLOC_TYPE_FILTER_KEEP_NONE);
#if HWLOC_API_VERSION >= 0x20100 && defined(__x86_64__)
    /* It moves the process to every processor in turn, only to annotate what Linux has said. */
    if (!getenv("HWLOC_COMPONENTS"))
        hwloc_topology_set_components(self->hwloc, HWLOC_TOPOLOGY_COMPONENTS_FLAG_BLACKLIST, "x86");
#endif
    return hwloc_topology_load(self->hwloc);
}

trm_status trm_topology_create(trm_topology **out, trm_err *err)
{
    trm_topology *self = calloc(1, sizeof *self);
    if (!self)
        return trm_err_set(err, TRM_ENOMEM, "no memory to read the machine's topology");
    self->set = hwloc_bitmap_alloc();
    if (!self->set || load_quietly(self)) {
        int error = errno;
        trm_topology_destroy(self);
        return trm_err_errno(err, TRM_ELAUNCH, error, "cannot read the machine's topology");
    }
    hwloc_const_cpuset_t all = hwloc_topology_get_topology_cpuset(self->hwloc);
    if (hwloc_get_cpubind(self->hwloc, self->set, HWLOC_CPUBIND_THREAD) ||
        !hwloc_bitmap_intersects(self->set, all))
        hwloc_bitmap_copy(self->set, all);
    hwloc_bitmap_and(self->set, self->set, all);
    if (!find_places(self) || self->count == 0) {
        trm_topology_destroy(self);
        return trm_err_set(err, TRM_ELAUNCH,
                           "the machine's topology shows no core that this process may run on");
    }
    *out = self;
    return TRM_OK;
}

void trm_topology_share(trm_topology *self, uint32_t local_rank, uint32_t local_ranks, bool set_is_shared)
{
    assert(local_rank < local_ranks);
    uint64_t cores = self->given;
    if (set_is_shared || self->given == self->machine) {
        uint64_t begin = local_rank * cores / local_ranks, end = (local_rank + 1ull) * cores / local_ranks;
        self->first = (unsigned)begin;
        self->count = end > begin ? (unsigned)(end - begin) : 1;
    } else {
        /* Assume that ranks are spread evenly, so the number sharing this set is proportional to its size. */
        uint64_t sharers = (local_ranks * cores + self->machine - 1) / self->machine;
        self->first = 0;
        self->count = cores > sharers ? (unsigned)(cores / sharers) : 1;
        self->floating = sharers > 1 && cores > 1;
    }
    if (self->floating)
        return;
    hwloc_bitmap_zero(self->set);
    for (unsigned i = 0; i < self->count; i++)
        hwloc_bitmap_or(self->set, self->set, self->cores[self->first + i].cpus);
}

void trm_topology_limit(trm_topology *self, uint32_t processors)
{
    assert(processors);
    if (processors >= self->count)
        return;
    self->count = processors;
    self->floating = true;
}

void trm_topology_divide(trm_topology *self, unsigned processes)
{
    assert(processes);
    self->each = self->count > processes ? self->count / processes : 1;
    self->processes = processes;
}

#define SHARE_WORDS (sizeof(trm_core_share){0}.cpus / sizeof(unsigned long))

void trm_topology_lend(const trm_topology *self, trm_core_share *out)
{
    *out = (trm_core_share){.count = self->count, .each = self->each, .floating = self->floating};
    for (unsigned i = 0; i < SHARE_WORDS; i++)
        out->cpus[i] = hwloc_bitmap_to_ith_ulong(self->set, i);
}

static bool take_share(trm_topology *self, const trm_core_share *share)
{
    for (unsigned i = 0; i < SHARE_WORDS; i++)
        if (!self->set || hwloc_bitmap_set_ith_ulong(self->set, i, share->cpus[i]))
            return false;
    if (!hwloc_bitmap_isincluded(self->set, hwloc_topology_get_allowed_cpuset(self->hwloc)) ||
        !find_places(self))
        return false;
    self->count = share->count;
    self->each = share->each;
    self->floating = share->floating;
    return self->each && self->each <= self->count && self->count <= self->given;
}

bool trm_topology_borrow(trm_topology *self, const trm_core_share *share)
{
    trm_topology *lent = malloc(sizeof *lent);
    if (!lent)
        return false;
    *lent = (trm_topology){.hwloc = self->hwloc, .set = hwloc_bitmap_alloc(), .processes = self->processes};
    if (!take_share(lent, share)) {
        free_share(lent);
        return false;
    }
    while (self->next)
        self = self->next;
    self->next = lent;
    return true;
}

/* ---- The launcher's own set ------------------------------------------------- */

static bool is_launcher(const char *command)
{
    static const char *const names[] = {"mpirun",          "orterun",    "orted",     "prted",
                                        "prterun",         "prte",       "mpiexec",   "mpiexec.hydra",
                                        "hydra_pmi_proxy", "slurmstepd", "flux-shell"};
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        if (!strcmp(command, names[i]))
            return true;
    return false;
}

pid_t trm_topology_launcher_of(pid_t process)
{
    pid_t at = process;
    trm_process_stat one;
    for (unsigned i = 0; i <= ANCESTORS_MAX && at > 1; i++) {
        if (!trm_process_stat_read(&one, at))
            break;
        if (i && is_launcher(one.name))
            return at;
        at = one.parent;
    }
    return 0;
}

/* Without a launcher, returns the parent. A keeper does not count: it is bound like its rank. */
static pid_t find_launcher(void)
{
    pid_t launcher = trm_topology_launcher_of(getpid());
    trm_process_stat above;
    if (launcher)
        return launcher;
    if (trm_process_stat_read(&above, getppid()) && strcmp(above.name, TRM_KEEPER_NAME) == 0)
        return above.parent;
    return getppid();
}

/* The caller frees the result; NULL if it cannot be read. */
static hwloc_bitmap_t set_of_launcher(const trm_topology *self)
{
    hwloc_bitmap_t set = hwloc_bitmap_alloc();
    if (set && !hwloc_get_proc_cpubind(self->hwloc, find_launcher(), set, 0) &&
        !hwloc_bitmap_and(set, set, hwloc_topology_get_topology_cpuset(self->hwloc)))
        return set;
    hwloc_bitmap_free(set);
    return NULL;
}

bool trm_topology_set_is_shared(const trm_topology *self)
{
    if (getenv(TRM_UNBOUND_VARIABLE))
        return true;
    hwloc_bitmap_t other = set_of_launcher(self);
    bool same = other && hwloc_bitmap_isequal(other, self->set);
    hwloc_bitmap_free(other);
    return same;
}

unsigned trm_topology_launcher_cores(const trm_topology *self)
{
    hwloc_bitmap_t set = set_of_launcher(self);
    int depth = hwloc_get_type_or_below_depth(self->hwloc, HWLOC_OBJ_CORE);
    unsigned cores = 0;
    for (unsigned i = 0; set && i < self->machine; i++)
        cores += hwloc_bitmap_intersects(hwloc_get_obj_by_depth(self->hwloc, depth, i)->cpuset, set) != 0;
    hwloc_bitmap_free(set);
    return cores > self->given ? cores : self->given;
}

/* ---- Binding ---------------------------------------------------------------- */

unsigned trm_topology_cores(const trm_topology *self)
{
    return self->count;
}
unsigned trm_topology_machine_cores(const trm_topology *self)
{
    return self->machine;
}

static const place *core_at(const trm_topology *self, unsigned index)
{
    return &self->cores[self->first + index % self->count];
}

/* Returns a core on the NUMA node of process `index`. Processes cycle through the rank's nodes in order. */
static const place *node_at(const trm_topology *self, unsigned index)
{
    const place *distinct[64];
    unsigned found = 0;
    for (unsigned i = 0; i < self->count && found < 64; i++) {
        const place *at = core_at(self, i);
        bool seen = false;
        for (unsigned k = 0; k < found && !seen; k++)
            seen = hwloc_bitmap_isequal(distinct[k]->nodes, at->nodes);
        if (!seen)
            distinct[found++] = at;
    }
    return distinct[index % found];
}

/* Sets `cpus` for process `index`, and *home to the core whose memory it prefers (NULL: no memory policy).
 * Returns false if out of memory. */
static bool choose(const trm_topology *self, trm_grain grain, unsigned index, hwloc_bitmap_t cpus,
                   const place **home)
{
    for (; self->next && index >= self->processes; self = self->next)
        index -= self->processes;
    *home = NULL;
    if (grain == TRM_GRAIN_NONE || self->floating)
        return !hwloc_bitmap_copy(cpus, self->set);
    unsigned each = self->each ? self->each : 1, first = index % (self->count / each) * each;
    *home = grain == TRM_GRAIN_CORE ? core_at(self, first) : node_at(self, index);
    hwloc_bitmap_zero(cpus);
    for (unsigned i = 0; i < each && grain == TRM_GRAIN_CORE; i++)
        hwloc_bitmap_or(cpus, cpus, core_at(self, first + i)->cpus);
    if (grain == TRM_GRAIN_CORE)
        return true;
    for (unsigned i = 0; i < self->count; i++)
        if (hwloc_bitmap_isequal(core_at(self, i)->nodes, (*home)->nodes))
            hwloc_bitmap_or(cpus, cpus, core_at(self, i)->cpus);
    return true;
}

trm_status trm_topology_bind(const trm_topology *self, trm_grain grain, unsigned index, trm_err *err)
{
    hwloc_bitmap_t cpus = hwloc_bitmap_alloc();
    const place *home;
    if (!cpus || !choose(self, grain, index, cpus, &home)) {
        hwloc_bitmap_free(cpus);
        return trm_err_set(err, TRM_ENOMEM, "no memory to bind executor %u", index);
    }
    trm_status status = TRM_OK;
    if (hwloc_set_cpubind(self->hwloc, cpus, HWLOC_CPUBIND_THREAD)) {
        char place_text[TRM_PLACE_TEXT_BYTES];
        int error = errno;
        trm_topology_describe(self, grain, index, place_text, sizeof place_text);
        status = trm_err_errno(err, TRM_ELAUNCH, error, "cannot bind executor %u to %s", index, place_text);
    }
    /* Without STRICT, this node is preferred and others are used when it is full. Containers may refuse the
     * call. */
    if (home && !hwloc_bitmap_iszero(home->nodes))
        hwloc_set_membind(self->hwloc, home->nodes, HWLOC_MEMBIND_BIND,
                          HWLOC_MEMBIND_THREAD | HWLOC_MEMBIND_BYNODESET);
    hwloc_bitmap_free(cpus);
    return status;
}

bool trm_topology_binds_apart(const trm_topology *self, trm_grain grain)
{
    return !self->floating && (grain == TRM_GRAIN_CORE || self->each == self->count);
}

bool trm_topology_bind_set(const trm_topology *self, trm_grain grain, const uint64_t *set, unsigned count)
{
    hwloc_bitmap_t all = hwloc_bitmap_alloc(), cpus = hwloc_bitmap_alloc();
    const place *home;
    bool good = all && cpus;
    for (unsigned i = 0; i < count && good; i++)
        if (set[i / 64] >> i % 64 & 1)
            good = choose(self, grain, i, cpus, &home) && hwloc_bitmap_or(all, all, cpus) == 0;
    good = good && hwloc_set_cpubind(self->hwloc, all, HWLOC_CPUBIND_THREAD) == 0;
    if (good)
        hwloc_set_membind(self->hwloc, all, HWLOC_MEMBIND_DEFAULT, HWLOC_MEMBIND_THREAD);
    hwloc_bitmap_free(all);
    hwloc_bitmap_free(cpus);
    return good;
}

void trm_topology_describe(const trm_topology *self, trm_grain grain, unsigned index, char *out,
                           size_t out_bytes)
{
    char cpus_text[CPUS_TEXT_BYTES] = "?", nodes_text[CPUS_TEXT_BYTES] = "";
    const place *home = NULL;
    hwloc_bitmap_t cpus = hwloc_bitmap_alloc();
    if (cpus && choose(self, grain, index, cpus, &home))
        hwloc_bitmap_list_snprintf(cpus_text, sizeof cpus_text, cpus);
    hwloc_bitmap_free(cpus);
    if (home && !hwloc_bitmap_iszero(home->nodes))
        hwloc_bitmap_list_snprintf(nodes_text, sizeof nodes_text, home->nodes);
    const char *node = nodes_text[0] ? ", NUMA node " : "";
    if (home && grain == TRM_GRAIN_CORE && self->each < 2 && home->core != UINT32_MAX)
        snprintf(out, out_bytes, "core %u (cpus %s)%s%s", home->core, cpus_text, node, nodes_text);
    else
        snprintf(out, out_bytes, "cpus %s%s%s", cpus_text, node, nodes_text);
}

/* ---- GPUs ----------------------------------------------------------------------------------------- */

/* A display controller or a processing accelerator. Intel's VGA class is the processor's own graphics. */
static bool is_gpu(const struct hwloc_pcidev_attr_s *device, trm_gpu_vendor vendor)
{
    return device->vendor_id == vendor && (device->class_id >> 8 == 0x03 || device->class_id >> 8 == 0x12) &&
           !(vendor == TRM_GPU_INTEL && device->class_id != 0x0380);
}

unsigned trm_topology_gpus(trm_gpu out[TRM_GPUS_MAX])
{
    static const trm_gpu_vendor vendors[] = {TRM_GPU_NVIDIA, TRM_GPU_AMD, TRM_GPU_INTEL};
    hwloc_topology_t hwloc;
    uint64_t addresses[TRM_GPUS_MAX];
    unsigned count = 0;
    if (hwloc_topology_init(&hwloc))
        return 0;
    hwloc_topology_set_type_filter(hwloc, HWLOC_OBJ_PCI_DEVICE, HWLOC_TYPE_FILTER_KEEP_ALL);
    bool loaded = hwloc_topology_load(hwloc) == 0;
    for (size_t i = 0; loaded && !count && i < sizeof vendors / sizeof vendors[0]; i++)
        for (hwloc_obj_t at = NULL; (at = hwloc_get_next_pcidev(hwloc, at)) && count < TRM_GPUS_MAX;) {
            if (!is_gpu(&at->attr->pcidev, vendors[i]))
                continue;
            hwloc_obj_t near = hwloc_get_non_io_ancestor_obj(hwloc, at);
            hwloc_obj_t core =
                hwloc_get_next_obj_inside_cpuset_by_type(hwloc, near->cpuset, HWLOC_OBJ_PU, NULL);
            const struct hwloc_pcidev_attr_s *pci = &at->attr->pcidev;
            uint64_t address = (uint64_t)pci->domain << 24 | pci->bus << 16 | pci->dev << 8 | pci->func;
            unsigned slot = count++; /* hwloc lists them by package, not by address */
            for (; slot && addresses[slot - 1] > address; slot--) {
                out[slot] = out[slot - 1];
                addresses[slot] = addresses[slot - 1];
            }
            out[slot] = (trm_gpu){
                .vendor = vendors[i], .model = pci->device_id, .first_core = core ? core->logical_index : 0};
            snprintf(out[slot].address, sizeof out[slot].address, "%04x:%02x:%02x.%x", pci->domain, pci->bus,
                     pci->dev, pci->func);
            addresses[slot] = address;
        }
    hwloc_topology_destroy(hwloc);
    return count;
}
