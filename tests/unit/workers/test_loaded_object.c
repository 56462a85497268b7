/* workers/task/loading: the tables of loaded objects give the same answers as the dynamic loader.
 * tests/cases/costly/names.sh has the rules that are built on them. */
#include "config.h"

#include "workers/task/loading/object_list.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
#include <dlfcn.h>

#define SPARE_LIBRARY "libthread_db.so.1" /* comes with glibc, and nothing here needs it */

static trm_object_list list;

static int read_list(void **state)
{
    return !trm_object_list_update(&list);
}

static int close_list(void **state)
{
    trm_object_list_close(&list);
    return 0;
}

static trm_listed_object *libc(void)
{
    trm_listed_object *found = trm_object_list_find(&list, "libc.so.6");
    assert_non_null(found);
    return found;
}

static void all_that_was_loaded_at_the_start_is_a_host(void **state)
{
    assert_int_equal(list.hosts, list.count);
    assert_int_equal(libc()->owner, TRM_OWNER_HOST);
    assert_null(trm_object_list_find(&list, "linux-vdso.so.1"));
    assert_true(trm_object_list_is_current(&list));
}

static void a_name_is_defined_or_referred_to(void **state)
{
    assert_true(trm_object_defines(&libc()->object, "getopt"));
    assert_false(trm_object_defines(&libc()->object, "getop"));
    assert_false(trm_object_defines(&libc()->object, "_rtld_global")); /* it only uses that */
    assert_true(trm_object_refers_to(&libc()->object, "optind"));
    assert_false(trm_object_refers_to(&libc()->object, "getopt"));
}

static void each_variable_is_found_where_the_loader_has_bound_it(void **state)
{
    trm_scope all;
    unsigned checked = 0;
    assert_true(trm_scope_init(&all, &list));
    for (size_t i = 0; i < list.count; i++)
        all.at[all.count++] = &list.at[i];
    const trm_object *object = &libc()->object;
    trm_reference reference;
    for (trm_reference_cursor cursor = {0}; trm_object_next_reference(object, &reference, &cursor);) {
        trm_symbol_name name = trm_reference_name(&reference);
        trm_definition found = trm_scope_find(&all, &name);
        if (ELF64_ST_TYPE(reference.symbol->st_info) != STT_OBJECT)
            continue;
        assert_non_null(found.object);
        assert_int_equal(*(const uintptr_t *)(object->base + reference.relocation->r_offset),
                         found.object->base + found.symbol->st_value +
                             (uintptr_t)reference.relocation->r_addend);
        checked++;
    }
    assert_true(checked > 10);
    trm_scope_close(&all);
}

static void a_reference_gets_only_its_own_version(void **state)
{
    const trm_object *object = &libc()->object;
    trm_symbol_name name = trm_symbol_name_of("getopt"), newer = trm_symbol_name_of("reallocarray");
    name.version_of = object;
    name.version = object->versions[trm_object_find(object, &newer).symbol - object->symbols];
    assert_null(trm_object_find(object, &name).object);
    newer.version_of = object;
    newer.version = name.version;
    assert_non_null(trm_object_find(object, &newer).object);
}

static void an_object_keeps_its_owner_and_is_checked_again_after_a_new_load(void **state)
{
    void *handle = dlopen(SPARE_LIBRARY, RTLD_LAZY);
    assert_non_null(handle);
    assert_false(trm_object_list_is_current(&list));
    assert_true(trm_object_list_update(&list));
    trm_listed_object *spare = trm_object_list_find(&list, SPARE_LIBRARY);
    assert_ptr_equal(spare, &list.at[list.hosts]);
    assert_int_equal(spare->owner, TRM_OWNER_UNKNOWN);

    spare->owner = TRM_OWNER_USER;
    spare->is_checked = true;
    assert_true(trm_object_list_update(&list));
    assert_int_equal(list.at[list.hosts].owner, TRM_OWNER_USER);
    assert_true(list.at[list.hosts].is_checked);

    dlclose(handle);
    handle = dlopen(SPARE_LIBRARY, RTLD_LAZY);
    assert_true(trm_object_list_update(&list));
    assert_false(list.at[list.hosts].is_checked);
    dlclose(handle);
    assert_true(trm_object_list_update(&list));
    assert_null(trm_object_list_find(&list, SPARE_LIBRARY));
}

static void a_tree_has_each_object_once_and_the_nearest_first(void **state)
{
    trm_scope tree;
    assert_true(trm_scope_init(&tree, &list));
    trm_scope_add_tree(&tree, &list, libc());
    assert_int_equal(tree.count, 2); /* with the loader */
    assert_ptr_equal(tree.at[0], libc());
    trm_scope_add_tree(&tree, &list, &list.at[0]);
    assert_ptr_equal(tree.at[2], &list.at[0]);
    size_t count = tree.count;
    trm_scope_add_tree(&tree, &list, &list.at[0]);
    assert_int_equal(tree.count, count);
    trm_scope_close(&tree);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, read_list, close_list)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(all_that_was_loaded_at_the_start_is_a_host),
        CASE(a_name_is_defined_or_referred_to),
        CASE(each_variable_is_found_where_the_loader_has_bound_it),
        CASE(a_reference_gets_only_its_own_version),
        CASE(an_object_keeps_its_owner_and_is_checked_again_after_a_new_load),
        CASE(a_tree_has_each_object_once_and_the_nearest_first),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
