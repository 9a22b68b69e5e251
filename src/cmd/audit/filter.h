/* filter - selects the records that `moat audit show` prints, or that `compare` requires. */
#ifndef MOAT_CMD_AUDIT_FILTER_H
#define MOAT_CMD_AUDIT_FILTER_H

#include "core/cli/cli.h"
#include "server/audit/record.h"

/* {0} selects every record. */
struct audit_filter {
    bool by_key;
    bool is_prefix;
    struct buf key;
    bool by_user;
    struct buf user; /* empty selects the changes without a user */
    bool by_since;
    bool by_until;
    int64_t since_ms;
    int64_t until_ms;
};

void audit_filter_fini(struct audit_filter *f);

/* Select a key, or a prefix if the pattern ends with `*`. The key or prefix may be in double quotes
 * with escapes, as `show` prints it; a `*` inside the quotes is part of the key. */
MUST_USE enum rc audit_filter_key(struct audit_filter *f, const char *pattern, struct err *err);
/* Select a user, whose name may be quoted in the same way. "-" selects changes without a user. */
MUST_USE enum rc audit_filter_user(struct audit_filter *f, const char *name, struct err *err);
/* Select the period of --since and --until. Returns the name of an invalid flag, or NULL. */
MUST_USE const char *audit_filter_period(struct audit_filter *f, const struct cli *cli,
                                         struct err *err);

bool audit_filter_selects_time(const struct audit_filter *f, const struct audit_record *r);
/* Return true if the record has the selected user, and changed a selected key or deleted a range
 * that overlaps the selection. */
bool audit_filter_selects_change(const struct audit_filter *f, const struct audit_record *r);

#endif
