/* write_bam FILE: writes the sorted SAM on standard input as BAM, with an index. */
#include <htslib/sam.h>

int main(int argc, char **argv)
{
    samFile *in = sam_open("-", "r"), *out = sam_open(argv[1], "wb0");
    sam_hdr_t *header = sam_hdr_read(in);
    bam1_t *read = bam_init1();
    if (!out || !header || sam_hdr_write(out, header) < 0)
        return 1;
    int got;
    while ((got = sam_read1(in, header, read)) >= 0)
        if (sam_write1(out, header, read) < 0)
            return 1;
    return got != -1 || sam_close(out) < 0 || sam_index_build(argv[1], 0) < 0;
}
