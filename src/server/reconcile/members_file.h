/* members_file - parses --members-file (docs/internals/formats/members-file.md). */
#ifndef MOAT_SERVER_RECONCILE_MEMBERS_FILE_H
#define MOAT_SERVER_RECONCILE_MEMBERS_FILE_H

#include "core/base/arena.h"
#include "core/base/err.h"
#include "db/state/members.h"

#define MEMBERS_FILE_BYTES_MAX (64u << 10)
#define MEMBERS_FILE_NAME_MAX  255u /* bytes in a member's name */

struct members_file { /* {0} means that no valid file has been read */
    struct members_file_entry {
        const char *name;
        const char *url;
    } v[MEMBERS_MAX]; /* in the order of the file */
    size_t n;
    uint64_t digest; /* of the names, the URLs and their order */
    bool has_deadline;
    int64_t deadline_ms; /* bootstrap-until, in milliseconds since 1970 */
    struct arena arena;
};

/* Parse the text of the file at path. If tls_only is true, reject URLs without TLS. On failure, out
 * is empty. */
MUST_USE enum rc members_file_parse(const char *path, struct slice text, bool tls_only,
                                    struct members_file *out, struct err *err);
MUST_USE enum rc members_file_read(const char *path, bool tls_only, struct members_file *out,
                                   struct err *err);
void members_file_fini(struct members_file *f);

/* Return the peer URL of the named member, or NULL if it is not listed. */
const char *members_file_url(const struct members_file *f, const char *name);
bool members_file_has_expired(const struct members_file *f, int64_t now_ms);

#endif
