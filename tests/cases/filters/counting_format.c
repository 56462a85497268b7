/* A table of 100 pieces whose column n counts from 0 to 999. With bounds, only pieces 50 to 53 can be read.
 */
#include <trireme_format.h>

enum { PIECES = 100, PIECE_ROWS = 10 };

static int64_t values[PIECE_ROWS];
static const trm_column column = {.name = "n", .type = TRM_COLUMN_I64, .i64 = values};

static const char *open_file(void **file, const char *path, trm_contents *contents)
{
    static const trm_variable variable = {.name = "n"};
    *contents = (trm_contents){.variable = &variable, .count = 1};
    return __builtin_strstr(path, "closed") ? "it was opened" : NULL;
}

static const char *choose(void *file, const trm_choice *choice, trm_batch *schema, uint64_t *pieces)
{
    *schema = (trm_batch){.column = &column, .count = 1};
    *pieces = PIECES;
    return NULL;
}

static const char *read_batch(void *file, uint64_t piece, bool begin, trm_batch *batch)
{
#ifdef HAS_BOUNDS
    if (piece < 50 || piece > 53)
        return "it was read";
#endif
    for (int i = 0; i < PIECE_ROWS; i++)
        values[i] = (int64_t)piece * PIECE_ROWS + i;
    *batch = (trm_batch){
        .rows = begin ? PIECE_ROWS : 0, .column = &column, .count = 1, .first = piece * PIECE_ROWS};
    return NULL;
}

static void close_file(void *file) {}

#ifdef HAS_BOUNDS
static const char *bound(void *file, uint64_t piece, size_t chosen, trm_batch *bounds)
{
    values[0] = (int64_t)piece * PIECE_ROWS;
    values[1] = values[0] + PIECE_ROWS - 1;
    *bounds = (trm_batch){.rows = 2, .column = &column, .count = 1};
    return NULL;
}

TRM_FILE_FORMAT(.open = open_file, .choose = choose, .read = read_batch, .close = close_file,
                .bounds = bound);
#else
TRM_FILE_FORMAT(.open = open_file, .choose = choose, .read = read_batch, .close = close_file);
#endif
