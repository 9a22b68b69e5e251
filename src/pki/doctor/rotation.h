/* rotation - performs the next step of a CA rotation once all servers are ready for it. */
#ifndef MOAT_PKI_DOCTOR_ROTATION_H
#define MOAT_PKI_DOCTOR_ROTATION_H

#include "pki/ca/rotate.h"

/* The state of an endpoint or a member during a rotation. */
struct server_state {
    const char *json; /* the value of "state" in JSON output, which scripts may match */
    const char *text; /* follows the URL or the name in simple output */
};

struct rotation_server {
    const char *kind; /* "endpoint" or "member" */
    const char *name;
    const struct server_state *state;
    bool ready;
};

struct rotation_check {
    enum ca_role role;
    struct rotation r; /* from rotation_status */
    char *const *urls; /* the client and peer URLs of all servers */
    size_t urls_n;
    bool again; /* begin a rotation even if one has finished recently */
    /* The results of rotation_check_servers: */
    struct rotation_server *servers;
    size_t servers_n;
    struct pki_list ready, missing; /* names of members */
    size_t plain;                   /* number of URLs that are served without TLS */
    size_t behind;                  /* number of servers that are not ready */
};

/* Connect to each URL. This blocks, and may be called once. */
MUST_USE enum rc rotation_check_servers(const struct ca_dir *a, struct rotation_check *w,
                                        struct err *err);
/* Every step but the first needs rotation_check_servers. Call ca_finish afterwards. */
MUST_USE enum rc rotation_run_next_step(struct ca_dir *a, const struct rotation_check *w,
                                        const char *passphrase, struct err *err);
void rotation_check_fini(struct rotation_check *w);

#endif
