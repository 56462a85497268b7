// Every macro of trireme.h in C++, with each order of fields. Adds up lines "WORD NUMBER"; the parameter
// `throw_in` names a function that throws.
#include <cstdlib>
#include <cstring>
#include <stdexcept>
#include <trireme.h>

TRM_PARAM(const char *, throw_in, "", "a function");
TRM_PARAM(uint64_t, factor, 1, "multiplies each number");
TRM_PARAM(int64_t, shift, 0, "is added to each sum");
TRM_PARAM(double, weight, 1, "of a line");
TRM_PARAM(bool, loud, false, "replaces the last reduce");

static int enter(const char *function)
{
    if (std::strcmp(throw_in, function) == 0)
        throw std::runtime_error(function);
    if (std::strcmp(throw_in, "int") == 0 && std::strcmp(function, "map") == 0)
        throw 7;
    return 0;
}

static int map(trm_task *task, const trm_record *line)
{
    size_t len = std::strcspn(line->data, " ");
    trm_emit_u64(task, line->data, len, factor * std::strtoull(line->data + len, nullptr, 10));
    trm_add(task, 0, weight);
    return enter("map");
}

static uint64_t sum_of(trm_records *values)
{
    uint64_t sum = 0;
    while (const trm_record *value = trm_next(values))
        sum += *static_cast<const uint64_t *>(value->value);
    return sum;
}

static int combine(trm_task *task, const void *key, size_t key_len, trm_records *values)
{
    trm_emit_u64(task, key, key_len, sum_of(values));
    return enter("combine");
}

static int reduce(trm_task *task, const void *key, size_t key_len, trm_records *values)
{
    trm_emit_u64(task, key, key_len, sum_of(values) + shift);
    return enter("reduce");
}

static int shout(trm_task *task, const void *key, size_t key_len, trm_records *values)
{
    trm_emit_u64(task, key, key_len, 1000 * sum_of(values));
    return enter("shout");
}

static const char *configure(trm_job *job)
{
    enter("configure");
    if (job->reduce != reduce)
        return "configure does not see the kernel's own function";
    job->reduce = loud ? shout : reduce;
    return nullptr;
}

// NOLINTBEGIN(cert-err58-cpp): converting a lambda to a pointer cannot throw
TRM_JOB(
    add, .help = "a \"quote\", .in = {", .in = {{.map = map, .value = "u", .combine = combine}},
    .setup = [](trm_task *) { return enter("setup"); },
    .cleanup = [](trm_task *) { return enter("cleanup"); }, .out = {{.to = "sums"}}, .totals = {"weights"});
// NOLINTEND(cert-err58-cpp)
TRM_JOB(in_last, .reduce = combine, .out = {{.to = "again", .value = "u"}}, .in = {{.from = "sums"}});
TRM_JOB(as_declared, .in = {{.from = "again", .fold = trm_sum}}, .out = {{.to = "last"}}, .key = "s");
TRM_JOB(show, .configure = configure, .in = {{.from = "last"}}, .reduce = reduce, .out = {{.value = "u"}});

static int drive(trm_driver *driver)
{
    trm_run(driver, &add);
    if (trm_total(driver, &add, 0) != 3 * weight)
        return 1;
    trm_run(driver, &in_last);
    trm_run(driver, &as_declared);
    trm_run(driver, &show);
    return enter("driver");
}

TRM_DRIVER(drive, "adds up numbers");
