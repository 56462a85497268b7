/* scheduler/master/ranks/team_order, and the bounds of runtime/host/team. */
#include "config.h"

#include "runtime/host/team.h"
#include "scheduler/master/ranks/team_order.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

static uint32_t count_teams(uint32_t hosts, uint32_t local_ranks)
{
    const trm_team team = {.ranks = hosts * local_ranks, .working_ranks_min = 3};
    uint32_t teams = 0, first = 0, end = 0;
    for (uint32_t rank = 0; rank < local_ranks; rank++) {
        uint32_t wanted = rank == end ? rank : first;
        trm_team_bounds(&team, rank, local_ranks, &first, &end);
        assert_int_equal(first, wanted);
        assert_in_range(end, rank + 1, first + TRM_TEAM_RANKS_MAX);
        teams += first == rank;
    }
    assert_int_equal(end, local_ranks);
    return teams;
}

static void teams_cover_a_host_and_leave_enough_voters(void **state)
{
    for (uint32_t ranks = 1; ranks < 400; ranks++)
        assert_int_equal(count_teams(100, ranks), ranks <= 8 ? ranks : (ranks + 15) / 16);
    assert_int_equal(count_teams(1, 9), 3);
    assert_int_equal(count_teams(2, 16), 2);
}

static void a_team_sits_together_although_ranks_alternate_between_hosts(void **state)
{
    const uint32_t lends_to[] = {0, 1, 0, 1, 0, 5}, at_position[] = {0, 2, 4, 1, 3, 5};
    trm_team_order *order = trm_team_order_create(lends_to, 6);
    for (uint32_t i = 0; i < 6; i++) {
        assert_int_equal(order[i].rank, at_position[i]);
        assert_int_equal(order[at_position[i]].position, i);
    }
    assert_true(order[0].lenders == 2 && order[1].lenders == 1 && !order[2].lenders);
    free(order);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(teams_cover_a_host_and_leave_enough_voters),
        cmocka_unit_test(a_team_sits_together_although_ranks_alternate_between_hosts),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
