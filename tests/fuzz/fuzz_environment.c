/* The packed environment: any text is refused, or decodes into entries that lie within it. The same
 * holds for the list that a lender sends. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/host/environment.h"
#include "runtime/host/variable_list.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static void check_list(const uint8_t *data, size_t len)
{
    char **list = trm_variable_list_create(data, len);
    size_t bytes = 0;
    if (!list)
        return;
    for (char **at = list; *at; at++)
        bytes += strlen(*at) + 1;
    if (bytes != len || trm_variable_list_difference(list, list))
        abort();
    free(list);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    static const char likely[] = "A=,%20A=,"; /* drawn bytes alone are hardly ever well formed */
    char *text = calloc(1, len + 1);
    size_t count = 0;
    if (!text)
        abort();
    for (size_t i = 0; i < len; i++)
        text[i] = data[i] < 128 ? (char)data[i] : likely[data[i] % (sizeof likely - 1)];
    if (trm_environment_decode(text, &count))
        for (const char *at = text; count--; at += strlen(at) + 1)
            if (at >= text + len || !strchr(at, '='))
                abort();
    free(text);
    check_list(data, len);
    return 0;
}
