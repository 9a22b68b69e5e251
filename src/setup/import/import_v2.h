/* import_v2 - `moat import --from URL --v2`, which copies the v2 store of a running server over
 * HTTP.
 *
 * The whole store is read in one request, so the copy is consistent. It is written through the v2
 * API, either to a running server (--to) or to a temporary server on the data directory
 * (server/run/temp_server.h). Any data already in the destination must also be in the source. An
 * interrupted import can therefore be repeated, and nothing is overwritten. */
#ifndef MOAT_SETUP_IMPORT_IMPORT_V2_H
#define MOAT_SETUP_IMPORT_IMPORT_V2_H

#include "etcd/conf/conf.h"
#include "net/tls/tls.h"
#include "ssh/client/bastion.h"

/* Maximum concurrent writes, each on its own persistent connection. */
#define IMPORT_V2_WRITES_MAX 32u
/* Timeout for a request. It is long because one response contains the whole store. */
#define IMPORT_V2_CALL_MS 300000u
/* How long to wait for a server that is already listening to elect a leader. */
#define IMPORT_V2_START_MS 30000u

struct import_v2_server {
    const char *urls; /* comma-separated */
    const char *user; /* NAME:PASSWORD, or NULL */
    struct tls_options tls;
};

struct import_v2_options {
    struct import_v2_server from;
    struct import_v2_server to; /* without URLs, the destination is the data directory of conf */
    struct bastion_options ssh; /* for the source */
    char *const *hidden;        /* hidden keys to copy too */
    size_t hidden_n;
};

/* Run the import, and print its progress and its summary. */
MUST_USE enum rc import_v2(struct conf *conf, const struct import_v2_options *opt, struct err *err);

#endif
