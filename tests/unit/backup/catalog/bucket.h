/* Test fixture: a backup in a temporary directory, written object by object.
 *
 * Revision R arrives at BUCKET_AT(R), and is one put. The bases hold no real snapshot. */
#ifndef MOAT_TESTS_BACKUP_CATALOG_BUCKET_H
#define MOAT_TESTS_BACKUP_CATALOG_BUCKET_H

#include "backup/catalog/plan.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define BUCKET_AT(revision) (INT64_C(1800000000000) + (revision)*INT64_C(1000))
#define BUCKET_PARTS        2 /* of each base */

struct bucket {
    char dir[32];
    struct backup_keys keys;
    struct backup_keys forger;
    struct backup_store *store;
    struct backup_catalog *catalog;
    /* For the objects that are added next. */
    const struct backup_keys *signer;
    char timeline[BACKUP_TIMELINE_MAX];
    struct backup_origin origin;
    uint32_t run;
    struct backup_name meta; /* the last meta object, which later headers of its timeline name */
    int64_t delay_ms;        /* added to all times, as for a writer that is catching up */
};

int bucket_set_up(void **state);
int bucket_tear_down(void **state);
#define BUCKET_TEST(f) cmocka_unit_test_setup_teardown(f, bucket_set_up, bucket_tear_down)

/* Begin a timeline after the current one. IDs sort by `number`. */
void bucket_timeline(struct bucket *b, unsigned number, enum backup_cause cause);
struct backup_name bucket_base(struct bucket *b, int64_t revision, int64_t compact_revision);
struct backup_name bucket_log(struct bucket *b, int64_t first, int64_t last);
/* Add a mark, a meta object or a passed drill. */
struct backup_name bucket_add(struct bucket *b, enum backup_kind kind, int64_t revision,
                              int64_t time_ms);

enum bucket_damage { BUCKET_DELETE, BUCKET_TRUNCATE, BUCKET_ALTER };
void bucket_damage(struct bucket *b, struct backup_name name, enum bucket_damage damage);
void bucket_write(struct bucket *b, const char *name, struct slice bytes);
bool bucket_has(const struct bucket *b, struct backup_name name);

struct backup_catalog *bucket_list(struct bucket *b); /* replaces b->catalog */
/* Select a target as a restore does: plan, verify, and plan again after finding damage. */
enum rc bucket_restore(struct bucket *b, struct backup_request request, struct backup_plan *out,
                       struct err *err);

#endif
