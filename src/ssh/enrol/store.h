/* store - changes the file with a hub's records. The administrator's commands and the hub's
 * privileged helper take turns by locking its directory.
 *
 * All enrolled keys of a hub log in to one account, and the file has that account's name. */
#ifndef MOAT_SSH_ENROL_STORE_H
#define MOAT_SSH_ENROL_STORE_H

#include "ssh/enrol/records.h"

struct enrol_store {
    int dir; /* locked; -1 if it does not exist */
    const char *dir_path;
    const char *account; /* NULL if there is no file yet; the first writer sets it */
    struct enrol_records records;
};

/* Wait for the lock, and read the records. A missing directory has none. dir_path is borrowed. Call
 * enrol_store_close afterwards, even on failure. */
MUST_USE enum rc enrol_store_open(struct enrol_store *s, const char *dir_path, struct err *err);
void enrol_store_close(struct enrol_store *s);

/* Replace the file atomically and durably. Refuses if that would lose a damaged line. */
MUST_USE enum rc enrol_store_save(struct enrol_store *s, struct err *err);
/* Durably turn the record's line into a comment. This overwrites one byte, so it needs no free disk
 * space. s->records is not updated, and must not be saved before or after. */
MUST_USE enum rc enrol_store_delete(struct enrol_store *s, const struct enrol_record *r,
                                    struct err *err);

#endif
