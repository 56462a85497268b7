/* Ends a simulation whose invariant does not hold. */
#ifndef TRM_TESTS_SIMULATION_VIOLATION_H
#define TRM_TESTS_SIMULATION_VIOLATION_H

#include <stdio.h>
#include <stdlib.h>

#define violation(...) (fprintf(stderr, __VA_ARGS__), fputc('\n', stderr), abort())
#define REQUIRE(condition, ...) ((condition) ? (void)0 : violation(__VA_ARGS__))

#endif
