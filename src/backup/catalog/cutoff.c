#include "backup/catalog/cutoff.h"

#include "core/base/mem.h"
#include "core/base/value.h"

#include <inttypes.h>

#define FOLDER      "pruned/"
#define TIME_DIGITS 13

static char *name_of(int64_t cutoff_ms)
{
    return mem_printf(FOLDER "%0*" PRId64, TIME_DIGITS, cutoff_ms);
}

static enum rc keep_latest(void *arg, const struct backup_store_entry *entry)
{
    int64_t *latest_ms = arg;
    struct slice digits = slice_str(entry->name);
    uint64_t time_ms = 0;
    (void)slice_take_until(&digits, '/');
    if (digits.n == TIME_DIGITS && value_digits(digits, 10, INT64_MAX, &time_ms) == RC_OK &&
        (int64_t)time_ms > *latest_ms)
        *latest_ms = (int64_t)time_ms;
    return RC_OK;
}

enum rc backup_cutoff_read(struct backup_store *store, int64_t *cutoff_ms, struct err *err)
{
    *cutoff_ms = 0;
    return backup_store_list(store, FOLDER, NULL, keep_latest, cutoff_ms, err);
}

enum rc backup_cutoff_advance(struct backup_store *store, int64_t cutoff_ms, struct err *err)
{
    int64_t recorded_ms = 0;
    enum rc rc = backup_cutoff_read(store, &recorded_ms, err);
    if (rc != RC_OK || recorded_ms >= cutoff_ms)
        return rc;
    AUTO(mem_free_at) char *name = name_of(cutoff_ms);
    AUTO(mem_free_at) char *previous = name_of(recorded_ms);
    rc = backup_store_put(store, name, SLICE_LIT(""), err);
    return rc == RC_OK && recorded_ms != 0 ? backup_store_delete(store, previous, err) : rc;
}
