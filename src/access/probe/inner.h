/* inner - the state and the steps of the probe of an etcd server. Private to access/probe. */
#ifndef MOAT_ACCESS_PROBE_INNER_H
#define MOAT_ACCESS_PROBE_INNER_H

#include "access/probe/etcd.h"
#include "access/probe/link.h"

/* If the user's roles are unknown, the keys are also cut at the bounds of other users in the file,
 * until there are this many intervals. */
#define PROBE_FOREIGN_INTERVALS_MAX 1000
/* Room that must be left below the quota of an etcd that checks it for every transaction. */
#define PROBE_QUOTA_MARGIN (64u << 10)

/* Whom the server takes the credential for. */
enum probe_standing {
    STANDING_USER,      /* a user whose roles the probe has read */
    STANDING_ANONYMOUS, /* nobody */
    STANDING_NO_USER,   /* a certificate's name that is not a user */
    STANDING_AUTH_OFF,  /* authentication is disabled */
    STANDING_HIDDEN,    /* a user whose roles the probe cannot read, as behind a proxy */
};

struct probe_roles {
    const struct slice *names;
    size_t names_n;
    const struct access_grant *grants;
    size_t grants_n;
};

struct probe_run {
    const struct probe_etcd_options *opt;
    struct probe_report *report;
    struct probe_link link;
    struct arena arena;
    bool moat;             /* the server is moat, not etcd */
    bool quota_checks_all; /* the server may apply its quota to transactions without a put */
    bool alarmed;          /* the server is etcd 3.4 with an active alarm */
    enum probe_standing standing;
    struct slice name;        /* the user that the credential names; empty without a credential */
    struct probe_answer root; /* the answer to a request that only root may make */
    struct probe_roles roles;
    const struct access_user *stated; /* the file's entry for `name`, or NULL */
};

/* identity.c: log in, and set the fields from `standing` to `roles`. */
MUST_USE enum rc probe_identify(struct probe_run *p, struct err *err);
bool probe_has_role(const struct probe_run *p, const char *role);
/* Add an undecided finding if the user's roles are no longer those that probe_identify read. */
void probe_confirm_roles(struct probe_run *p);

/* keys.c: try to read and to write each cell of the key space. */
void probe_keys(struct probe_run *p);
struct probe_answer probe_try_read(struct probe_link *l, struct key_interval keys);
/* After a denial on the link, try all keys in a nested transaction. A second denial adds no
 * finding. */
void probe_nested(struct probe_run *p, struct probe_link *l, enum access_mode mode);

/* quota.c: return why a transaction could raise the NOSPACE alarm, or NULL if it cannot. */
const char *probe_quota_risk(struct probe_run *p);
/* Return true unless this version of etcd is known to exempt transactions without a put. */
bool probe_quota_checks_all(struct slice version);

/* admin.c: try the operations that do not name keys. */
void probe_admin(struct probe_run *p);
struct probe_answer probe_try_compact(struct probe_link *l);
/* Return the verdict for an operation that an access file does not control. */
enum probe_verdict probe_verdict_of(struct probe_answer a);

/* routes.c: try without the credential, and through the HTTP routes. The gRPC link is closed. */
void probe_routes(struct probe_run *p);

#endif
