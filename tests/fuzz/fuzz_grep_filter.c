/* Any bytes as grep's pattern, and as its line: the vector search and the portable one agree. */
#include "kernels/grep/grep_filter.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    static grep_filter filter;
    char *line = calloc(1, len + 64), *pattern = strndup((const char *)bytes, len);
    if (!line || !pattern)
        abort();
    memcpy(line, bytes, len);
    grep_filter_init(&filter, pattern, len & 1, len & 2);
    bool passes = grep_filter_passes(&filter, line, len);
    filter.vectors = false;
    if (passes != grep_filter_passes(&filter, line, len))
        abort();
    free(line);
    free(pattern);
    return 0;
}
