/* runtime/base/siphash: the vectors of its authors, whose key and message count from 0 up. */
#include "runtime/base/siphash.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

static void the_reference_vectors(void **state)
{
    const trm_hash key = {0x0706050403020100u, 0x0f0e0d0c0b0a0908u};
    uint8_t message[15];
    for (size_t i = 0; i < sizeof message; i++)
        message[i] = (uint8_t)i;
    assert_true(
        trm_hash_equal(trm_hash_more(key, message, 0), (trm_hash){0xe6a825ba047f81a3u, 0x930255c71472f66du}));
    assert_true(trm_hash_equal(trm_hash_more(key, message, 15),
                               (trm_hash){0x11a8b03399e99354u, 0xd9c3cf970fec087eu}));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_reference_vectors)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
