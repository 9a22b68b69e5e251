/* report - the message in which a moat member describes its part in the takeover.
 *
 * A report is a complete status that is sent repeatedly, so reports may be lost, duplicated and
 * reordered. */
#ifndef MOAT_SWITCH_ENGINE_REPORT_H
#define MOAT_SWITCH_ENGINE_REPORT_H

#include "core/base/buf.h"
#include "core/base/rc.h"

#define TAKEOVER_NO_MAJORITY UINT64_MAX /* in `differing`: any member may be the wrong one */

/* The first byte of a takeover message. */
enum takeover_message {
    TAKEOVER_REPORT = 1,
    TAKEOVER_ENTRIES /* committed entries, in a raftpb message */
};

/* Whether moat's protocol works from one member to another. A higher value is worse. */
enum takeover_link {
    LINK_WORKS,
    LINK_UNCHECKED,
    LINK_DISCONNECTED, /* not even etcd's protocol connects the two */
    LINK_UNHEARD,      /* the other member does not reach this member's peer URLs */
    LINK_FAILS,        /* this member does not reach the other member's peer URLs */
    LINK_PROXIED       /* another program than moat answers there */
};

struct takeover_report {
    bool holds;
    bool suspended;
    bool locked;
    unsigned level; /* the highest feature level that the sender supports */
    uint64_t applied;
    uint64_t marker;    /* the index at which the sender computes its digest, or 0 */
    uint64_t digest;    /* 0 until it is computed */
    uint64_t agreed;    /* from the leader: the marker at which all digests are equal, or 0 */
    uint64_t differing; /* from the leader: a member whose digest differs, or 0 */
    uint64_t end;       /* the index of the takeover entry, if it is known to be committed */
    uint64_t end_term;
    uint64_t wanted;  /* the first entry up to `end` that the sender lacks, or 0 */
    bool probes;      /* the sender sends and answers probes, and has the fields below (moat 0.5) */
    uint8_t link;     /* its worst link: enum takeover_link, or a value of a later release */
    uint64_t link_to; /* the member at the other end of that link */

    bool sorts_roles; /* the sender supports level_raise.sorts_roles, and has the fields below */
    uint64_t unordered_digest; /* like `digest`, but without the order of a role's permissions */
    uint8_t logins;            /* etcd_flags.logins: what the sender knows of etcd's release */
};

void takeover_report_encode(const struct takeover_report *r, struct buf *out);
/* Decode the bytes after the first one. Fields that a later release appends are ignored. */
MUST_USE enum rc takeover_report_decode(struct slice in, struct takeover_report *out);

#endif
