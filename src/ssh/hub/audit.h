/* audit - the hub's record of who came, what they reached and what they were refused: lines that
 * are chained by hashes (docs/internals/formats/audit.md).
 *
 * Writing never fails for the caller: lines that the disk does not take are counted, and told of in
 * the log and in the next line that it takes. Denials cost their sender nothing, so they are
 * rationed, and counted likewise. */
#ifndef MOAT_SSH_HUB_AUDIT_H
#define MOAT_SSH_HUB_AUDIT_H

#include "core/base/err.h"
#include "core/env/env.h"
#include "core/os/chain_log.h"

#include <stdio.h>

#define AUDIT_FILE            "audit.log" /* in the state directory */
#define AUDIT_TEXT_MAX        1024u       /* bytes; a longer one is cut */
#define AUDIT_LINE_MAX        (32u << 10)
#define AUDIT_BURST           1000u      /* denials of either kind in a row; after these … */
#define AUDIT_DENIED_MS       100u       /* … one in so long to clients that have logged in, */
#define AUDIT_LOGIN_DENIED_MS 10000u     /* and one to strangers, */
#define AUDIT_RESERVE         (1u << 30) /* who leave so many bytes of the disk free, or a tenth */
#define AUDIT_BUCKETS         61u /* that keys are spread over, so that a flood hides few others */

enum audit_kind {
    AUDIT_LOGIN,
    AUDIT_LOGOUT,       /* with totals */
    AUDIT_LISTEN,       /* a reverse tunnel begins */
    AUDIT_UNLISTEN,     /* with totals */
    AUDIT_FORWARD,      /* a connection is let through */
    AUDIT_CLOSE,        /* with totals */
    AUDIT_ALLOW,        /* an owner lets in the key that is the reason */
    AUDIT_RELEASE,      /* an administrator has freed a name */
    AUDIT_DENIED,       /* to a client that has logged in */
    AUDIT_LOGIN_DENIED, /* a login is denied */
};

struct audit_event { /* texts may be NULL, and may hold any bytes */
    enum audit_kind kind;
    uint64_t session; /* a number that its lines share; 0: none */
    const char *from; /* address and port */
    const char *account;
    const char *key;    /* fingerprint */
    const char *addr;   /* what is listened at, or opened */
    const char *reason; /* the rule that allowed it, the refusal, or why it ended */
    uint64_t bytes_in, bytes_out, duration_ms; /* totals; "in" is from the client */
};

struct audit;

/* Open or create the file, before privileges are dropped. RC_LOCKED: another hub writes to it. */
MUST_USE enum rc audit_open(struct env *env, const char *path, struct audit **out, struct err *err);
void audit_write(struct audit *a, const struct audit_event *e); /* a NULL: nothing is recorded */
void audit_close(struct audit *a);

struct audit_reading {
    const char *path;
    FILE *shown;      /* gets each event as a line for people; may be NULL */
    FILE *complaints; /* gets a sentence for each damaged line */
    size_t lines, damaged;
    char hash[CHAIN_LOG_HASH_LEN + 1]; /* of the last line */
};

/* Check a log's chain, one line at a time. False: it cannot be read, and errno says why. */
MUST_USE bool audit_read(struct audit_reading *r, FILE *file);

#endif
