/* report - what a server with --members-file reports about itself to the other servers
 * (docs/internals/formats/members-file.md). */
#ifndef MOAT_SERVER_RECONCILE_REPORT_H
#define MOAT_SERVER_RECONCILE_REPORT_H

#include "core/base/arena.h"
#include "core/base/buf.h"
#include "core/base/rc.h"

#define SERVER_REPORT_PATH      "/moat/report"
#define SERVER_BOOTSTRAP_PATH   "/moat/bootstrap"
#define SERVER_REPORT_BYTES_MAX (16u << 10)

enum server_state {
    SERVER_BLOCKED, /* it has data that it must not use, such as another member's */
    SERVER_EMPTY,   /* it has no data */
    SERVER_MEMBER,  /* it runs a member */
    SERVER_LOST,    /* its data lacks entries that it has acknowledged */
    SERVER_REMOVED  /* its member was removed from the cluster */
};

/* What the reporting member's cluster knows about the member ID of the server that asks. */
enum server_asker { ASKER_UNKNOWN, ASKER_MEMBER, ASKER_REMOVED };

/* The IDs in a request for a report. Servers ask only listed servers, which may all be outside the
 * cluster, so a member also announces what they need to know. */
struct server_query {
    uint64_t cluster; /* of the server that asks */
    uint64_t member;
    uint64_t added;   /* a learner that has not joined yet, or 0 */
    uint64_t removed; /* a removed ID that a listed server still has, or 0 */
};

struct server_report {
    const char *name;
    unsigned state;   /* enum server_state */
    unsigned asker;   /* enum server_asker */
    uint64_t digest;  /* of the members file; 0 if there is no valid one */
    uint64_t cluster; /* 0 for an empty server */
    /* An empty server chooses a random ID to be added with. It keeps that ID only in memory, so no
     * ID is ever used again after its data was lost. */
    uint64_t member;
    bool leads;
    bool serves;        /* it serves clients, and has a leader */
    const char *reason; /* why it waits, or "" */
};

void server_report_write(const struct server_report *r, struct buf *out);
MUST_USE enum rc server_report_read(struct slice json, struct arena *arena,
                                    struct server_report *out);

#endif
