/* audit - the hub's audit log: logins, forwards and denials, as hash-chained lines
 * (docs/internals/formats/audit.md).
 *
 * A write never fails for the caller. Lines that cannot be written are counted, and the count is
 * reported in the hub's log and in the next audit line. Denials cost a client nothing, so they are
 * rate-limited, and omitted ones are counted in the same way. */
#ifndef MOAT_SSH_HUB_AUDIT_H
#define MOAT_SSH_HUB_AUDIT_H

#include "core/base/err.h"
#include "core/env/env.h"
#include "core/os/chain_log.h"

#include <stdio.h>

#define AUDIT_FILE     "audit.log" /* file name in the state directory */
#define AUDIT_TEXT_MAX 1024u       /* longer text fields are truncated to this many bytes */
#define AUDIT_LINE_MAX (32u << 10)
/* number of denials of each kind that are written to the audit log before rate limiting starts */
#define AUDIT_BURST 1000u
/* once rate limiting has started, minimum interval between audit lines for denied requests */
#define AUDIT_DENIED_MS 100u
/* once rate limiting has started, minimum interval between audit lines for denied logins */
#define AUDIT_LOGIN_DENIED_MS 10000u
/* login denials are not logged if free disk space is below this or a tenth of the disk, whichever
 * is less */
#define AUDIT_RESERVE (1u << 30)
/* Number of rate limiters for denials. Each SSH key is hashed to one of them, so a flood of denials
 * from one key affects few other keys. */
#define AUDIT_BUCKETS 61u

enum audit_kind {
    AUDIT_LOGIN,
    AUDIT_LOGOUT,   /* a session ends; includes bytes and duration */
    AUDIT_LISTEN,   /* a remote forward starts */
    AUDIT_UNLISTEN, /* a remote forward ends; includes bytes and duration */
    AUDIT_FORWARD,  /* a forwarded connection is allowed */
    AUDIT_CLOSE,    /* a forwarded connection ends; includes bytes and duration */
    /* the owner of a tunnel endpoint grants access to the key given in `reason` */
    AUDIT_ALLOW,
    AUDIT_RELEASE, /* an administrator released a tunnel endpoint's name */
    AUDIT_INVITE,  /* a token was created; this event and the next two have the name in `comment` */
    AUDIT_ENROL,
    AUDIT_REVOKE,
    AUDIT_TRANSFER,     /* a tunnel endpoint passes to the client's key */
    AUDIT_DENIED,       /* a request of a logged-in client is denied */
    AUDIT_LOGIN_DENIED, /* a login is denied */
};

struct audit_event { /* Strings may be NULL, and may contain any bytes. */
    enum audit_kind kind;
    uint64_t session; /* the session's number, or 0 if there is no session */
    const char *from; /* the client's address and port */
    const char *account;
    const char *key;    /* fingerprint */
    const char *addr;   /* the address listened on or connected to */
    const char *reason; /* the rule that allowed the action, or the cause of a denial or close */
    uint64_t bytes_in, bytes_out, duration_ms; /* totals; "in" is from the client */
    const char *comment; /* the key's comment; only in events that have no `addr` */
};

struct audit;

/* Open or create the audit log. Call this before dropping privileges. Returns RC_LOCKED if another
 * hub is writing to the file. */
MUST_USE enum rc audit_open(struct env *env, const char *path, struct audit **out, struct err *err);
/* Append an event. Does nothing if `a` is NULL. */
void audit_write(struct audit *a, const struct audit_event *e);
void audit_close(struct audit *a);

/* The fields by which a reader can select events. A field that the event lacks is empty. */
struct audit_summary {
    struct slice time, key, comment;
};

struct audit_reading {
    const char *path;
    FILE *shown;      /* receives each event as a human-readable line; may be NULL */
    FILE *complaints; /* receives a message for each damaged line */
    /* Return true to show an event. NULL shows all. Every line is verified in either case. */
    bool (*selects)(void *arg, const struct audit_summary *event);
    void *arg;
    bool grows; /* leave an incomplete last line unread, for the next call of audit_read */
    size_t lines, damaged;
    char hash[CHAIN_LOG_HASH_LEN + 1]; /* hash of the last line */
};

/* Read an audit log line by line and verify its hash chain. Returns false, with errno set, if the
 * file cannot be read. */
MUST_USE bool audit_read(struct audit_reading *r, FILE *file);
/* Read and verify the log at r->path. If `follows` is set, continue with new events, which needs
 * r->shown. Reports an unreadable or damaged log in r->complaints, and returns false. */
MUST_USE bool audit_read_path(struct audit_reading *r, bool follows);

#endif
