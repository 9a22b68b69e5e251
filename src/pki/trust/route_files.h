/* route_files - keeps the route and the SSH certificate in a client directory, or in a member's
 * --pki directory.
 *
 * An offer is an untrusted PEM text with a route, and with SSH certificates for any keys. It is
 * verified with the directory's servers.pem, and cert.pem shows which key is the directory's. */
#ifndef MOAT_PKI_TRUST_ROUTE_FILES_H
#define MOAT_PKI_TRUST_ROUTE_FILES_H

#include "pki/trust/route.h"

#define ROUTE_FILES_MAX 4

struct route_files { /* {0} is empty; the caller frees the arena */
    struct route_file {
        const char *name;
        const char *text; /* NULL if the file must be deleted */
    } v[ROUTE_FILES_MAX];
    size_t n;
    struct arena arena;
};

/* List the files that an offer changes, in the order in which they must be written. There are none
 * if it has no route. If its route is outdated, the stored one stays. Returns RC_PERMISSION for a
 * forged route. err gives only the reason. The caller holds the directory's lock. */
MUST_USE enum rc route_files_plan(const char *dir, struct slice offer, struct route_files *out,
                                  struct err *err);
/* Lock a member's directory, and write those files. Call this as the directory's owner. */
MUST_USE enum rc route_files_follow(const char *dir, struct slice offer, struct err *err);
/* Append what the directory has, as an offer for another directory. */
void route_files_export(const char *dir, struct buf *out);

#endif
