// trireme_test.h in C++. The `extern "C"` is how kernels included trireme.h before it supported C++.
extern "C" {
#include <trireme.h>
}
#include <trireme_test.h>

static int map(trm_task *task, const trm_record *line)
{
    trm_emitf(task, line->data, 2, "%zu", line->len);
    return 0;
}

static int count(trm_task *task, const void *key, size_t key_len, trm_records *values)
{
    uint64_t seen = 0;
    while (trm_next(values))
        seen++;
    trm_emit_u64(task, key, key_len, seen);
    return !task->reducing;
}

int main()
{
    if (trm_test_map(map, "to be", 5) != 0 || trm_test.count != 1 || strcmp(trm_test.pairs[0].data, "5") != 0)
        return 1;
    const trm_record values[2] = {};
    return trm_test_reduce(count, "to", 2, values, 2) != 0 || *(uint64_t *)trm_test.pairs[0].value != 2;
}
