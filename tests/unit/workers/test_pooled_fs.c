/* workers/runs/pooled_fs: files whose chunks are in a rank's memory, on the disk, or on their way there. */
#include "config.h"

#include "tests/support/draw.h"
#include "tests/support/temp_tree.h"
#include "workers/runs/pooled_fs.h"
#include "workers/runs/run_pool.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/wait.h>

#define OK(call) assert_int_equal(call, TRM_OK)
#define POOL_BYTES ((size_t)8 << 20)
#define FILE_BYTES (POOL_BYTES * 5 / 8 + 12345)
#define NEW_FILE (TRM_FS_WRITE | TRM_FS_CREATE | TRM_FS_TRUNCATE | TRM_FS_VOLATILE)

static temp_tree tree;
static char scratch[600], store[700], first[800], second[800];
static trm_run_pool *pool;
static trm_fs *fs;
static uint8_t content[2 * POOL_BYTES];

static int make_store(void **state)
{
    trm_draw draw = trm_draw_from(1);
    for (size_t i = 0; i < sizeof content; i += sizeof(uint64_t))
        memcpy(content + i, &(uint64_t){trm_draw_next(&draw)}, sizeof(uint64_t));
    temp_tree_init(&tree);
    snprintf(scratch, sizeof scratch, "%s", temp_tree_dir(&tree, "trireme-abcdef"));
    snprintf(store, sizeof store, "%s/runs", scratch);
    snprintf(first, sizeof first, "%s/m0.run", store);
    snprintf(second, sizeof second, "%s/m1.run", store);
    fs = trm_pooled_fs();
    return mkdir(store, 0700);
}

static int remove_store(void **state)
{
    temp_tree_close(&tree);
    return 0;
}

static bool open_pool(void)
{
    pool = trm_run_pool_create(scratch, POOL_BYTES, false);
    if (!pool)
        return false;
    trm_run_pool_set_limit(pool, POOL_BYTES);
    trm_pooled_fs_probe(store);
    return trm_run_pool_is_reached(pool);
}

static void need_pool(void)
{
    if (!open_pool())
        skip();
}

static trm_file *begin(const char *path, size_t len)
{
    trm_file *file;
    OK(fs->ops->open(fs, path, NEW_FILE, &file, NULL));
    OK(fs->ops->write_at(file, 0, content, len, NULL));
    return file;
}

static void put(const char *path, size_t len)
{
    fs->ops->close(begin(path, len));
}

static bool holds(trm_fs *through, const char *path, size_t len)
{
    uint8_t *bytes = NULL;
    size_t got = 0;
    trm_status status = trm_fs_read_whole(through, path, sizeof content, &bytes, &got, NULL);
    bool is_equal = status == TRM_OK && got == len && memcmp(bytes, content, len) == 0;
    free(bytes);
    return is_equal;
}

/* Its holes read as zeros, and the content has no chunk of them. */
static size_t chunks_in_memory(const char *path)
{
    uint8_t *bytes;
    size_t len, count = 0;
    OK(trm_fs_read_whole(trm_fs_posix(), path, sizeof content, &bytes, &len, NULL));
    for (size_t at = 0; at < len; at += TRM_CHUNK_BYTES)
        count += memcmp(bytes + at, content + at, sizeof(uint64_t)) != 0;
    free(bytes);
    return count;
}

static void has_all_its_room(void)
{
    put(second, sizeof content);
    assert_int_equal(chunks_in_memory(second), POOL_BYTES / TRM_CHUNK_BYTES);
    assert_true(holds(fs, second, sizeof content));
    OK(fs->ops->remove(fs, second, NULL));
}

static void await(pid_t child)
{
    assert_int_equal(waitpid(child, NULL, 0), child);
}

static void pieces_may_come_in_any_order(void **state)
{
    enum { PIECES = 37 };
    need_pool();
    for (uint64_t seed = 0; seed < 8; seed++) {
        trm_draw draw = trm_draw_from(seed);
        size_t piece_bytes = TRM_CHUNK_BYTES / 2 + trm_draw_below(&draw, TRM_CHUNK_BYTES);
        size_t next = trm_draw_below(&draw, PIECES), step = 1 + trm_draw_below(&draw, PIECES - 1);
        trm_file *file = begin(first, 0);
        for (unsigned i = 0; i < PIECES; i++, next = (next + step) % PIECES)
            OK(fs->ops->write_at(file, next * piece_bytes, content + next * piece_bytes, piece_bytes, NULL));
        fs->ops->close(file);
        assert_true(holds(fs, first, PIECES * piece_bytes));
        assert_true(chunks_in_memory(first) > 0);
        OK(fs->ops->remove(fs, first, NULL));
    }
    has_all_its_room();
}

static void a_small_file_is_an_ordinary_one(void **state)
{
    need_pool();
    put(first, 5000);
    assert_true(holds(trm_fs_posix(), first, 5000));
}

static void the_rank_uses_no_pool_that_its_executors_have_not_reached(void **state)
{
    pool = trm_run_pool_create(scratch, POOL_BYTES, false);
    if (!pool)
        skip();
    trm_run_pool_set_limit(pool, POOL_BYTES);
    put(first, FILE_BYTES);
    assert_true(holds(trm_fs_posix(), first, FILE_BYTES));
}

static void a_new_name_writes_a_file_out(void **state)
{
    need_pool();
    const char *linked = temp_tree_name(&tree, "linked"), *moved = temp_tree_name(&tree, "moved");
    put(first, FILE_BYTES);
    put(second, FILE_BYTES);
    assert_false(holds(trm_fs_posix(), first, FILE_BYTES));
    OK(fs->ops->link(fs, first, linked, NULL));
    OK(fs->ops->rename(fs, second, moved, NULL));
    assert_true(holds(trm_fs_posix(), linked, FILE_BYTES));
    assert_true(holds(trm_fs_posix(), moved, FILE_BYTES));
    has_all_its_room();
}

static void a_lower_limit_spills_all_but_the_files_that_are_being_written(void **state)
{
    need_pool();
    put(first, POOL_BYTES / 2);
    trm_file *open = begin(second, POOL_BYTES / 2);
    trm_run_pool_set_limit(pool, POOL_BYTES / 4);
    trm_pooled_fs_give_way(store);
    assert_true(trm_run_pool_exceeds_limit(pool));
    assert_int_equal(chunks_in_memory(first), POOL_BYTES / 4 / TRM_CHUNK_BYTES);
    fs->ops->close(open);
    trm_pooled_fs_give_way(store);
    assert_false(trm_run_pool_exceeds_limit(pool));
    assert_true(holds(fs, first, POOL_BYTES / 2));
    assert_true(holds(trm_fs_posix(), second, POOL_BYTES / 2));
}

static void a_file_that_is_removed_while_it_is_written_frees_its_room(void **state)
{
    need_pool();
    trm_file *file = begin(first, POOL_BYTES / 2);
    OK(fs->ops->remove(fs, first, NULL));
    OK(fs->ops->write_at(file, POOL_BYTES / 2, content, POOL_BYTES / 4, NULL));
    fs->ops->close(file);
    has_all_its_room();
}

static void a_file_outlives_its_writer_and_a_killed_one_leaks_nothing(void **state)
{
    need_pool();
    pid_t executor = fork();
    if (!executor) {
        put(first, POOL_BYTES / 2);
        begin(second, POOL_BYTES / 2);
        raise(SIGKILL);
    }
    await(executor);
    assert_true(holds(fs, first, POOL_BYTES / 2));
    assert_int_equal(chunks_in_memory(first), POOL_BYTES / 2 / TRM_CHUNK_BYTES);
    OK(fs->ops->remove(fs, first, NULL));
    OK(fs->ops->remove(fs, second, NULL));
    has_all_its_room();
}

static void only_what_was_written_out_outlives_its_rank(void **state)
{
    pid_t rank = fork();
    if (!rank) {
        if (open_pool()) {
            put(first, FILE_BYTES);
            trm_pooled_fs_write_out_all(store);
            put(second, FILE_BYTES);
        }
        raise(SIGKILL);
    }
    await(rank);
    if (access(first, F_OK) != 0)
        skip();
    trm_file *file;
    assert_true(holds(fs, first, FILE_BYTES));
    assert_int_equal(fs->ops->open(fs, second, TRM_FS_READ, &file, NULL), TRM_ELOST);
    assert_int_equal(fs->ops->link(fs, second, temp_tree_name(&tree, "linked"), NULL), TRM_ELOST);
    OK(fs->ops->remove(fs, second, NULL));
}

static atomic_uint reads, wrong_reads;
static atomic_bool is_over;

static void *keep_reading(void *unused)
{
    for (; !is_over; reads++)
        wrong_reads += !holds(fs, first, POOL_BYTES / 4);
    return NULL;
}

static void a_reader_never_sees_the_next_owner_of_a_chunk(void **state)
{
    need_pool();
    for (unsigned turn = 0; turn < 40; turn++) {
        pthread_t reader;
        trm_file *other;
        put(first, POOL_BYTES / 4);
        is_over = false;
        reads = 0;
        assert_int_equal(pthread_create(&reader, NULL, keep_reading, NULL), 0);
        while (!reads)
            sched_yield();
        OK(trm_pooled_fs_write_out(first, NULL));
        OK(fs->ops->open(fs, second, NEW_FILE, &other, NULL));
        OK(fs->ops->write_at(other, 0, content + POOL_BYTES, POOL_BYTES / 4, NULL));
        fs->ops->close(other);
        is_over = true;
        pthread_join(reader, NULL);
        OK(fs->ops->remove(fs, first, NULL));
        OK(fs->ops->remove(fs, second, NULL));
    }
    assert_int_equal(wrong_reads, 0);
}

static void a_pinned_chunk_keeps_its_bytes_after_its_file(void **state)
{
    trm_file *file;
    need_pool();
    put(first, FILE_BYTES);
    OK(fs->ops->open(fs, first, TRM_FS_READ, &file, NULL));
    struct iovec pinned = trm_pooled_fs_pin(file, 3 * TRM_CHUNK_BYTES + 5, TRM_CHUNK_BYTES);
    fs->ops->close(file);
    assert_int_equal(pinned.iov_len, TRM_CHUNK_BYTES - 5);
    OK(fs->ops->remove(fs, first, NULL));
    trm_run_pool_set_limit(pool, 0);
    trm_pooled_fs_give_way(store);
    trm_run_pool_set_limit(pool, POOL_BYTES);
    put(second, sizeof content);
    assert_int_equal(chunks_in_memory(second), POOL_BYTES / TRM_CHUNK_BYTES - 1);
    assert_memory_equal(pinned.iov_base, content + 3 * TRM_CHUNK_BYTES + 5, pinned.iov_len);
    trm_run_pool_unpin(pool, pinned);
    OK(fs->ops->remove(fs, second, NULL));
    has_all_its_room();
}

static void a_page_becomes_a_part_of_a_file(void **state)
{
    need_pool();
    for (size_t before = TRM_CHUNK_BYTES; before <= TRM_CHUNK_BYTES + 1; before++) {
        const size_t len = 3 * TRM_CHUNK_BYTES + 99;
        trm_file *file = begin(first, before);
        uint8_t *page = memcpy(trm_run_pool_take_page(pool), content + before, len);
        OK(trm_pooled_fs_adopt(file, before, pool, page, len, NULL));
        struct iovec chunk = trm_pooled_fs_pin(file, 2ul * TRM_CHUNK_BYTES, 1);
        assert_true(before % TRM_CHUNK_BYTES || chunk.iov_base == page + TRM_CHUNK_BYTES);
        trm_run_pool_unpin(pool, chunk);
        fs->ops->close(file);
        assert_true(holds(fs, first, before + len));
        OK(fs->ops->remove(fs, first, NULL));
        has_all_its_room();
    }
}

static void pages_stay_within_the_limit(void **state)
{
    need_pool();
    trm_run_pool_set_limit(pool, 2ul * TRM_POOL_PAGE_BYTES);
    put(first, TRM_CHUNK_BYTES);
    uint8_t *page = trm_run_pool_take_page(pool);
    assert_non_null(page);
    assert_null(trm_run_pool_take_page(pool));
    trm_run_pool_give(pool, page, TRM_POOL_PAGE_BYTES);
    assert_ptr_equal(trm_run_pool_take_page(pool), page);
}

#define IN_A_STORE(test) cmocka_unit_test_setup_teardown(test, make_store, remove_store)

int main(void)
{
    const struct CMUnitTest tests[] = {
        IN_A_STORE(pieces_may_come_in_any_order),
        IN_A_STORE(a_small_file_is_an_ordinary_one),
        IN_A_STORE(the_rank_uses_no_pool_that_its_executors_have_not_reached),
        IN_A_STORE(a_new_name_writes_a_file_out),
        IN_A_STORE(a_lower_limit_spills_all_but_the_files_that_are_being_written),
        IN_A_STORE(a_file_that_is_removed_while_it_is_written_frees_its_room),
        IN_A_STORE(a_file_outlives_its_writer_and_a_killed_one_leaks_nothing),
        IN_A_STORE(only_what_was_written_out_outlives_its_rank),
        IN_A_STORE(a_reader_never_sees_the_next_owner_of_a_chunk),
        IN_A_STORE(a_pinned_chunk_keeps_its_bytes_after_its_file),
        IN_A_STORE(a_page_becomes_a_part_of_a_file),
        IN_A_STORE(pages_stay_within_the_limit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
