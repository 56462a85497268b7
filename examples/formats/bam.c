/* BAM through htslib, as a table with a row per read. formats/README.md explains it.
 *
 * The index only suggests where to cut the file. A piece is read from one cut to exactly the next, so
 * unmapped reads are included, and an index of another file can fail a job but never change its result. */
#include <htslib/bgzf.h>
#include <htslib/sam.h>
#include <stdlib.h>
#include <string.h>
#include <trireme_format.h>

#define ROWS 1024
#define PIECE_BYTES (256 << 10) /* at least, compressed */
#define PIECES_MAX 65536
#define STEP_BASES (128 << 10) /* between the positions that are tried as cuts */

enum { CHROM, POS, MAPQ, FLAG, LENGTH, COLUMNS };
static const trm_variable variables[COLUMNS] = {
    {.name = "chrom"}, {.name = "pos"}, {.name = "mapq"}, {.name = "flag"}, {.name = "length"}};
static const char misfit[] = "it is damaged, or its index is out of date: run samtools index";

typedef struct bam_file {
    samFile *in;
    sam_hdr_t *header;
    bam1_t *read;
    uint64_t pieces;
    /* BGZF's virtual offsets: a block's position << 16, plus a position in it. */
    int64_t cut[PIECES_MAX], end;
    trm_column column[COLUMNS]; /* the chosen ones */
    size_t count;
    trm_string chrom[ROWS];
    int64_t number[COLUMNS][ROWS];
    bool missing[COLUMNS][ROWS];
} bam_file;

static void close_file(void *file)
{
    bam_file *self = file;
    bam_destroy1(self->read);
    sam_hdr_destroy(self->header);
    if (self->in)
        sam_close(self->in);
    free(self);
}

static const char *find_cuts(bam_file *self, const char *path)
{
    hts_idx_t *index = sam_index_load(self->in, path);
    if (!index)
        return "it has no index: run samtools index";
    int64_t last = self->cut[self->pieces++] = bgzf_tell(self->in->fp.bgzf);
    const char *why = NULL;
    for (int chrom = 0; chrom < sam_hdr_nref(self->header); chrom++) {
        for (int64_t at = 0; at < sam_hdr_tid2len(self->header, chrom); at += STEP_BASES) {
            hts_itr_t *found = sam_itr_queryi(index, chrom, at, at + STEP_BASES);
            if (!found)
                why = misfit;
            else if (found->n_off > 0 && self->pieces < PIECES_MAX &&
                     (int64_t)(found->off[0].u >> 16) >= (last >> 16) + PIECE_BYTES)
                last = self->cut[self->pieces++] = (int64_t)found->off[0].u;
            hts_itr_destroy(found);
        }
    }
    hts_idx_destroy(index);
    return why;
}

static const char *start(bam_file *self, const char *path)
{
    hts_set_log_level(HTS_LOG_OFF);
    self->in = sam_open(path, "r");
    if (!self->in || hts_get_format(self->in)->format != bam)
        return "htslib cannot open it as BAM";
    if (hts_check_EOF(self->in) != 1)
        return "it is truncated: copy it again";
    self->header = sam_hdr_read(self->in);
    self->read = bam_init1();
    if (!self->header || !self->read)
        return "its header is damaged: copy it again";
    return find_cuts(self, path);
}

static const char *open_file(void **file, const char *path, trm_contents *contents)
{
    bam_file *self = calloc(1, sizeof *self);
    if (!self)
        return "out of memory: raise --memory";
    const char *why = start(self, path);
    if (why) {
        close_file(self);
        return why;
    }
    *contents = (trm_contents){.variable = variables, .count = COLUMNS};
    *file = self;
    return NULL;
}

static const char *choose(void *file, const trm_choice *choice, trm_batch *schema, uint64_t *pieces)
{
    bam_file *self = file;
    for (size_t i = 0; i < choice->count; i++) {
        uint32_t which = choice->variable[i];
        trm_column *column = &self->column[self->count++];
        if (which == CHROM)
            *column = (trm_column){.type = TRM_COLUMN_TEXT, .text = self->chrom};
        else
            *column = (trm_column){.type = TRM_COLUMN_I64, .i64 = self->number[which]};
        column->name = variables[which].name;
        column->missing = self->missing[which];
    }
    *schema = (trm_batch){.column = self->column, .count = self->count};
    *pieces = self->pieces;
    return NULL;
}

/* Goes to a piece's start and returns it, or -1. That is one read after its cut, because an index may name
 * the end of a block where reading arrives at the start of the next. */
static int64_t go_to(bam_file *self, uint64_t piece)
{
    if (piece == self->pieces)
        return INT64_MAX;
    if (bgzf_seek(self->in->fp.bgzf, self->cut[piece], SEEK_SET) < 0)
        return -1;
    if (piece > 0 && sam_read1(self->in, self->header, self->read) < 0)
        return -1;
    return bgzf_tell(self->in->fp.bgzf);
}

static void store(bam_file *self, size_t row)
{
    const bam1_core_t *read = &self->read->core;
    self->missing[CHROM][row] = read->tid < 0;
    self->missing[POS][row] = read->pos < 0;
    self->missing[MAPQ][row] = read->qual == 255;
    const char *chrom = read->tid < 0 ? "" : sam_hdr_tid2name(self->header, read->tid);
    self->chrom[row] = (trm_string){chrom, strlen(chrom)};
    self->number[POS][row] = read->pos + 1;
    self->number[MAPQ][row] = read->qual == 255 ? 0 : read->qual;
    self->number[FLAG][row] = read->flag;
    self->number[LENGTH][row] = read->l_qseq;
}

static const char *read_batch(void *file, uint64_t piece, bool begin, trm_batch *batch)
{
    bam_file *self = file;
    if (begin) {
        self->end = go_to(self, piece + 1);
        if (self->end < 0 || go_to(self, piece) < 0)
            return misfit;
    }
    *batch = (trm_batch){.column = self->column, .count = self->count};
    while (batch->rows < ROWS && bgzf_tell(self->in->fp.bgzf) != self->end) {
        int got = sam_read1(self->in, self->header, self->read);
        if (got == -1 && piece + 1 == self->pieces)
            break;
        if (got < 0 || bgzf_tell(self->in->fp.bgzf) > self->end)
            return misfit;
        store(self, batch->rows++);
    }
    return NULL;
}

TRM_FILE_FORMAT(.open = open_file, .choose = choose, .read = read_batch, .close = close_file);
