/* event - what a CA did, as a line of its record has it (docs/internals/formats/pki.md). */
#ifndef MOAT_PKI_CA_EVENT_H
#define MOAT_PKI_CA_EVENT_H

#include "core/base/arena.h"
#include "core/base/buf.h"
#include "core/base/err.h"

enum event_kind {
    EVENT_CA,     /* ca, until, cert unless it was trusted before: signs from now on */
    EVENT_TRUST,  /* ca, until, cert: is trusted from now on, and does not sign yet */
    EVENT_RETIRE, /* ca: is not trusted any more */
    EVENT_ISSUE,  /* name, profile, ca, serial, until, cert */
    EVENT_REVOKE, /* ca, serial; until and name if it was issued here */
    EVENT_CRL,    /* ca, until, number */
    EVENT_KINDS
};

struct event { /* texts are NULL, and numbers 0, where it has none */
    enum event_kind kind;
    int64_t at_s; /* since 1970, as until_s */
    const char *name;
    const char *profile;
    const char *ca;
    const char *serial; /* hexadecimal, as openssl shows it */
    int64_t until_s;
    uint64_t number;
    const char *cert; /* PEM */
};

void event_write(const struct event *e, struct buf *out); /* appends JSON */

/* The texts of out are in the arena. RC_VERSION: this program does not know such events. */
MUST_USE enum rc event_read(struct slice json, struct arena *arena, struct event *out,
                            struct err *err);

/* "2026-12-23T04:24:10Z", as RFC 3339 has it. */
#define EVENT_TIME_LEN 20
void event_time(int64_t at_s, char out[EVENT_TIME_LEN + 1]);

/* A certificate's, in capitals, as openssl shows it. Up to 20 bytes (RFC 5280 4.1.2.2). */
#define EVENT_SERIAL_LEN 40
void event_serial(struct slice serial, char out[EVENT_SERIAL_LEN + 1]);

#endif
