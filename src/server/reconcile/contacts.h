/* contacts - asks other servers for their reports at intervals, and keeps the latest answers. The
 * transport is the caller's: HTTP in the server, and messages in the simulator. */
#ifndef MOAT_SERVER_RECONCILE_CONTACTS_H
#define MOAT_SERVER_RECONCILE_CONTACTS_H

#include "core/base/err.h"
#include "core/base/list.h"
#include "core/env/env.h"
#include "server/reconcile/report.h"

#define CONTACTS_ASK_MS     200u  /* pause after a report */
#define CONTACTS_RETRY_MS   500u  /* pause after a failure */
#define CONTACTS_TIMEOUT_MS 4000u /* for one request, which also limits the age of a report */

struct server_contact {
    struct list link;
    struct contacts *all;
    char *url;
    bool seed;     /* the question is only whether a cluster answers there */
    bool used;     /* since the last contacts_sweep */
    void *request; /* the transport's request in progress, or NULL */
    void *route;   /* what the transport keeps between requests, or NULL */
    uint64_t since_ns;
    uint64_t heard_ns; /* the last answer of any kind */
    uint64_t due_ns;   /* the next request, or the timeout of the current one */
    /* RC_OK: `report` is set. RC_AGAIN: no request has ended yet. RC_CLOSED: the server cannot be
     * reached. RC_NOT_FOUND: it has answered with an HTTP error. Others: the exchange failed. */
    struct err outcome;
    struct server_report report;
    struct arena arena;
};

struct contacts {
    struct env *env;
    /* Start a request, and return it. Call contacts_answer later, unless it is released first. */
    void *(*ask)(struct server_contact *c);
    void (*release)(void *request);
    void (*free_route)(void *route);
    struct list v;
};

/* Return the contact for a URL, and ask it if that is due. */
const struct server_contact *contacts_poll(struct contacts *all, const char *url, bool seed);
/* Record the outcome of c's request, and release it. With RC_OK, text is the response; otherwise it
 * is the reason. */
void contacts_answer(struct server_contact *c, enum rc rc, struct slice text);
/* Forget the contacts that were not polled since the last call. */
void contacts_sweep(struct contacts *all);
void contacts_clear(struct contacts *all);

#endif
