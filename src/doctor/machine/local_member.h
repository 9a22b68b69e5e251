/* local_member - finds the member that is configured on this machine, whether or not it is running.
 *
 * The sources are those of `moat doctor`: the enabled services of moat and etcd, and the usual
 * configuration files and data directories. Processes are ignored, so the result does not change
 * when the member stops. No database is opened. */
#ifndef MOAT_DOCTOR_MACHINE_LOCAL_MEMBER_H
#define MOAT_DOCTOR_MACHINE_LOCAL_MEMBER_H

#include "core/base/arena.h"
#include "core/base/err.h"

/* No string is NULL. "" means none, or unknown. */
struct local_member {
    struct arena arena;
    const char *data_dir;
    const char *wal_dir;
    const char *db;    /* the database file below data_dir, which may be missing */
    const char *unit;  /* the systemd service */
    const char *start; /* the command that starts the member */
};

/* Find the member that uses data_dir or, if that is "", the only member that has data. A wal_dir
 * other than "" replaces the configured one. Fails if there is no such member or more than one, or
 * if the data is not moat's. Call local_member_fini even after a failure. */
MUST_USE enum rc local_member_find(const char *data_dir, const char *wal_dir,
                                   struct local_member *out, struct err *err);
/* Return true if an enabled etcd service runs moat, or has data that moat has taken over. */
bool local_member_find_switched(struct local_member *out);
void local_member_fini(struct local_member *m);

#endif
