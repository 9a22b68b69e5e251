/* settings - everything that a client needs to reach a cluster and to log in. */
#ifndef MOAT_SETUP_CONNECT_SETTINGS_H
#define MOAT_SETUP_CONNECT_SETTINGS_H

#include "etcd/client/client.h"
#include "ssh/client/bastion.h"

/* On an SSH route, the next member is tried after this long, as by default in `moat ctl`. */
#define CONNECT_FAILOVER_MS 2000u

struct connect_settings { /* owns nothing, and may be copied */
    const struct slice *endpoints;
    size_t endpoints_n;
    struct tls_options tls;
    bool secure;       /* use TLS also for endpoints without a scheme */
    struct slice user; /* empty means no login */
    struct slice password;
    struct slice token;
    struct bastion_options ssh;
    bool direct;         /* bypass the SSH route of the loop */
    uint64_t timeout_ms; /* of the login and of each request; 0 if the user has not set it */
    uint64_t keepalive_ms;
    uint64_t keepalive_timeout_ms;
    size_t send_max; /* maximum request size; 0 selects the client's default */
    /* The URLs that a client tries instead: the local member or a local port, and then the
     * endpoints. They do not apply to a copy of the settings that has other endpoints. */
    struct connect_dial_order {
        const struct slice *urls;
        size_t n;
        const struct slice *endpoints;
        size_t endpoints_n;
    } dial_order;
};

/* Return settings with NAME:PASSWORD and TLS files, each of which may be NULL. */
struct connect_settings connect_settings_of(const char *user, struct tls_options tls);

/* If there is neither a password nor a token, split the user's NAME:PASSWORD. Returns false if the
 * caller has to ask for the password. */
bool connect_split_user(struct connect_settings *s);

bool connect_has_dial_order(const struct connect_settings *s);

/* Fill in the options for one call of client_new, which takes over out->tls. Returns RC_INVALID if
 * the TLS files are unusable. Any thread may call this. */
MUST_USE enum rc connect_client_options(const struct connect_settings *s,
                                        struct client_options *out, struct err *err);

#endif
