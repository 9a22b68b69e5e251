/* event - one action of a CA, stored as one line of the file `record`
 * (docs/internals/formats/pki.md). */
#ifndef MOAT_PKI_CA_EVENT_H
#define MOAT_PKI_CA_EVENT_H

#include "core/base/arena.h"
#include "core/base/buf.h"
#include "core/base/err.h"

enum event_kind {
    /* The CA starts signing. Fields: ca, until; also cert, unless an EVENT_TRUST came first. */
    EVENT_CA,
    EVENT_TRUST,  /* The CA becomes trusted, but does not sign yet. Fields: ca, until, cert. */
    EVENT_RETIRE, /* The CA stops being trusted. Field: ca. */
    EVENT_ISSUE,  /* A certificate was issued. Fields: name, profile, ca, serial, until, cert. */
    /* A certificate was revoked. Fields: ca, serial; also until and name if it was issued here. */
    EVENT_REVOKE,
    /* A CRL was generated. Fields: ca, until, number; also cert, the last CRL, if the key is lost.
     */
    EVENT_CRL,
    EVENT_KINDS
};

struct event { /* fields that an event does not use are NULL or 0 */
    enum event_kind kind;
    int64_t at_s; /* time of the event; like until_s, in seconds since 1970 */
    const char *name;
    const char *profile;
    const char *ca;
    const char *serial; /* hexadecimal, as openssl prints it */
    int64_t until_s;
    uint64_t number;
    const char *cert;  /* the certificate as PEM */
    const char *trust; /* for EVENT_CA, what ca.pem contains: "self", or by default "chain" */
    /* An EVENT_CA with `key` is only a note about that key's machine (pki/ca/machines.h). */
    const char *key;
    const char *owner; /* for an issuer's key: the client key of the same machine */
    const char *member_id;
    const char *cluster_id;
    const char *from;
    const char *peer_url; /* for an issuer: where its member has asked to move */
    const char *inviter;
    const char *hub_key;
    uint64_t root;
    uint64_t adopted;
    uint64_t missed; /* the last rotation was forced to finish without its confirmation */
};

void event_write(const struct event *e, struct buf *out); /* appends the event as JSON */

/* Parse an event from JSON. The strings in out are allocated in the arena. Returns RC_VERSION for a
 * kind of event that this program does not know. */
MUST_USE enum rc event_read(struct slice json, struct arena *arena, struct event *out,
                            struct err *err);

/* Length of a time in RFC 3339 format, such as "2026-12-23T04:24:10Z". */
#define EVENT_TIME_LEN 20
void event_time(int64_t at_s, char out[EVENT_TIME_LEN + 1]);

/* Maximum length of a serial number in upper-case hexadecimal, as openssl prints it. A serial
 * number has up to 20 bytes (RFC 5280 4.1.2.2). */
#define EVENT_SERIAL_LEN 40
void event_serial(struct slice serial, char out[EVENT_SERIAL_LEN + 1]);

#endif
