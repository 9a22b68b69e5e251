/* lab - a v2 store, and its answers as text with ' for ", which is easier to write down. */
#ifndef MOAT_TESTS_V2_LAB_H
#define MOAT_TESTS_V2_LAB_H

#include "db/v2store/store.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define S(text) slice_str(text)
#define SECOND  1000000000ll
#define NOON    (1735732800 * SECOND) /* 2025-01-01T12:00:00Z, the time of all requests */

struct lab {
    struct v2_store *store;
    struct v2_outcome outcome;
    struct buf json;
};

/* A test whose *state is a struct lab. */
#define LAB_TEST(name) cmocka_unit_test_setup_teardown(name, lab_setup, lab_teardown)
int lab_setup(void **state);
int lab_teardown(void **state);

struct v2_store *lab_new_store(void);
/* l->json, which must end in a line feed, without it. */
const char *lab_text(struct lab *l);
/* Through its encoding, as the log has it. */
const char *lab_write(struct lab *l, struct v2_request r);
#define WRITE(l, path_, ...) lab_write(l, (struct v2_request){.path = S(path_), __VA_ARGS__})
const char *lab_set(struct lab *l, const char *path, const char *value);
/* So many nodes in a directory, not in the order of their names. */
void lab_fill(struct lab *l, const char *dir, unsigned nodes);
const char *lab_get(struct lab *l, const char *path, bool recursive);
void lab_expire(struct lab *l, int64_t now_ns);

#endif
