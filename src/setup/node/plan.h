/* plan - what `moat init` or `moat join` has decided for a member, and how far it has come.
 *
 * The plan is stored as setup.json beside moat.yaml (docs/internals/formats/setup.md), so that the
 * same command can continue after an interruption. It contains no secret. */
#ifndef MOAT_SETUP_NODE_PLAN_H
#define MOAT_SETUP_NODE_PLAN_H

#include "core/base/arena.h"
#include "core/base/err.h"
#include "setup/decide/dir.h"

struct setup;

#define PLAN_CLIENT_PORT 2379
#define PLAN_PEER_PORT   2380

struct plan {               /* no string of a loaded plan is NULL */
    unsigned progress;      /* enum plan_progress */
    const char *operation;  /* the unfinished operation (steps.h), or "" */
    const char *finished;   /* its last finished step */
    const char *invitation; /* the token's ID; "" for `moat init` */
    const char *cluster;    /* as in a token; "" until init has created the CA */
    const char *name;
    const char *address; /* of an outbound member: its LAN address, which may be outdated */
    int64_t client_port;
    int64_t peer_port;
    bool behind_nat;
    bool outbound; /* see core/text/outbound.h */
    /* While an outbound member is becoming reachable: the LAN address to which it returns if the
     * other members cannot connect. Otherwise NULL or "". */
    const char *returns_to;
    bool ssh;         /* this machine's sshd forwards to the member */
    int64_t ssh_port; /* 0 unless it was given */
    const char *ssh_url;
    const char *ssh_id;
    const char *ssh_hostkey;
    const char *leader_priority; /* in decimal; NULL or "" for the default */
    uint64_t member_id;          /* for join: the ID that the data belongs to */
    /* For init: */
    const char *cluster_token;
    const char *ca_dir;
    int64_t members;
    bool adopt;
    const char *restores;     /* as in struct init_options */
    int64_t quota_bytes;      /* 0 for the default */
    const char *recovery_key; /* the path of the file, which the operator may have moved */
    bool ends_cluster;        /* for leave: no other voter remains, or the files are a copy */
};

/* Read the plan in a directory. A missing file gives PLAN_NONE. */
MUST_USE enum rc plan_load(struct setup *s, const char *dir, struct plan *out, struct err *err);
/* Fail if no release writes the plan that was loaded from dir. No command may act on it. */
MUST_USE enum rc plan_check_possible(struct setup *s, const char *dir, const struct plan *p);
/* Store the plan durably. */
MUST_USE enum rc plan_save(struct setup *s, const char *dir, const struct plan *p);

/* Return the facts that the plan alone provides; has_data and has_ca stay false. */
struct dir_facts plan_facts(const struct plan *p);

/* For the steps of a running command. Decisions about a directory use setup/decide/dir.h. */
bool plan_exists(const struct plan *p);
bool plan_is_preparing_data(const struct plan *p);
bool plan_has_prepared_data(const struct plan *p);
bool plan_has_joined(const struct plan *p);
bool plan_is_done(const struct plan *p);

/* Apply the flags that init and join share. Missing flags leave p unchanged. */
MUST_USE enum rc plan_apply_flags(struct setup *s, struct plan *p);
/* Fail if a given flag contradicts a plan that has been carried out. */
MUST_USE enum rc plan_check_flags(struct setup *s, const char *config, const struct plan *p);

/* Return true if the member's server has been configured, so that it starts without a token. */
bool plan_is_startable(const struct plan *p);
/* Return the command that starts the member in dir, which is NULL for root's default location. */
const char *plan_start_command(struct setup *s, const struct plan *p, const char *dir);
/* Return true if the member's IP address no longer belongs to this machine. */
bool plan_has_lost_address(const struct plan *p);
/* Advise the command that starts the member in dir, or that moves it if its address changes. */
void plan_advise_start(struct setup *s, const struct plan *p, const char *dir);
/* Advise how to give the member another address. */
void plan_advise_move(struct setup *s, const struct plan *p);

/* Return the host of the member's peer URL: its address, or the name of an outbound member. */
const char *plan_peer_host(struct setup *s, const struct plan *p);
/* Return the member's advertised URL for one of its ports. For the client port of an outbound
 * member, return the loopback URL instead, which works on this machine at any LAN address. */
const char *plan_url(struct setup *s, const struct plan *p, int64_t port);
/* Return the client URL with the member's address, also for an outbound member. */
const char *plan_address_url(struct setup *s, const struct plan *p);
/* Return the member's advertised client URLs, comma-separated. */
const char *plan_client_urls(struct setup *s, const struct plan *p);
/* Return the number of hosts on which the member listens, and store them in out. */
size_t plan_listen_hosts(const struct plan *p, const char *out[2]);

#endif
