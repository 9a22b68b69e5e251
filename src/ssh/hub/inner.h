/* inner - what the files of the running hub share. Private to this folder.
 *
 *     account ── tenant ─┬─ guest ──── side ── forward
 *                        │    └─ claim
 *                        └─ endpoint ─┘
 *
 * A tenant is a key in an account, a guest is one of its connections. An endpoint is a name that a
 * tenant owns, and a claim says that a guest serves it now. A forward is one stream through the
 * hub. Whatever counts references is kept alive by what stands to the right of it.
 *
 * Each file below calls only those before it. */
#ifndef MOAT_SSH_HUB_INNER_H
#define MOAT_SSH_HUB_INNER_H

#include "net/io/listener.h"
#include "net/io/resolve.h"
#include "net/stream/splice.h"
#include "ssh/hub/audit.h"
#include "ssh/hub/hub.h"
#include "ssh/hub/log.h"
#include "ssh/hub/names.h"
#include "ssh/hub/preauth.h"
#include "ssh/policy/login.h"
#include "ssh/policy/reach.h"
#include "ssh/privsep/monitor.h"
#include "ssh/proto/channel.h"
#include "ssh/proto/share.h"

#define HUB_SLICE_US        100u        /* after so much work for accounts, the loop takes a turn */
#define HUB_RECORDS_AT_ONCE 16u         /* of an account's ended streams in one turn */
#define HUB_CREDENTIALS_MAX (8u << 20)  /* bytes of certificates that one key's endpoints keep */
#define HUB_LOGIN_FREE      (64u << 10) /* bytes of a login that are not charged to its key */

struct hub_counts {
    uint64_t sessions, claims, channels;                                 /* now */
    uint64_t connections, logins, unauthenticated, evictions, penalties; /* since the start */
    uint64_t forwards, denials, takeovers, bytes, reloads, reloads_failed;
};

struct hub {
    const struct hub_options *opt;
    struct hub_log log;
    struct log_window ratelimit; /* of strangers */
    struct io_loop *loop;
    struct env *env;
    struct monitor *monitor;
    struct signer *signer;
    struct monitor_config config;
    char *host_key_algorithms; /* the latest setting that fits the signer's keys */
    struct permit_hub permit;
    struct audit *audit;
    struct penalties *penalties;
    struct names *names; /* NULL: they are not kept */
    struct preauth preauth;
    struct ssh_share unauthenticated; /* of all that have not logged in */
    struct list listeners;
    struct list clients;      /* whose sessions have not closed */
    struct list endpoints;    /* the oldest first */
    struct list left_sides;   /* of streams that still send the rest of a closed session's data */
    struct list *next_ticked; /* in `guests`, while a tick is under way; else NULL */
    struct map accounts, tenants, by_name;
    struct account *banner_account; /* has the Banner for accounts that do not exist; may be NULL */
    bool serves_all;                /* accounts */
    bool stopping;
    struct list runnable; /* accounts whose next job waits for the loop */
    struct timer work;
    size_t busy_accounts;  /* that have jobs */
    size_t stale_accounts; /* that do not follow the last configuration yet */
    uint64_t reloads_due;  /* reported when no account is stale any more */
    uint64_t descriptors_max;
    uint64_t endpoints_made;
    uint64_t rewrites;
    uint64_t rewritten_ns; /* when all names were last written */
    struct hub_counts counts;
};

static inline uint64_t hub_now_s(const struct hub *hub)
{
    return hub->env->clock->wall_ns(hub->env->clock) / NS_PER_S;
}

static inline uint64_t hub_ms_since(const struct hub *hub, uint64_t then_ns)
{
    return (env_now_ns(hub->env) - then_ns) / NS_PER_MS;
}

static inline int hub_family(const struct hub *hub)
{
    uint32_t family = hub->config.server->address_family.value;
    return family == SSHCONF_IP_4 ? AF_INET : family == SSHCONF_IP_6 ? AF_INET6 : AF_UNSPEC;
}

/* ---- tenant.c ---- */

struct account {
    struct map_node node;
    struct hub *hub;
    size_t refs;
    char *name;
    struct permit_account entry;
    struct permit_keys *keys; /* NULL: there is no such account, or the keeper has not said yet */
    bool is_large;            /* its files are not parsed on the loop */
    bool is_stale;            /* a reload waits for it */
    struct list clients, endpoints; /* those that `update` has still to check are in its lists */
    struct ssh_share share;         /* of its sessions */
    struct io_share *io;            /* of its sessions' sockets, streams and published ports */
    uint64_t records_turn; /* of the loop, in which client_conn_audit_paced has written `records` */
    unsigned records;
    struct list jobs;
    struct list in_runnable;
    struct update *update; /* the job for its newest files, until that begins */
    struct lookup thread;
    struct hub_job *running; /* on that thread */
};

enum job_next {
    JOB_DONE,          /* free it */
    JOB_AGAIN,         /* call `step` again */
    JOB_RUN_HERE,      /* call `run`, and then `step` again */
    JOB_RUN_ON_THREAD, /* the same, but `run` may take long */
};

struct hub_job { /* the first member of a struct on the heap */
    struct list link;
    enum job_next (*step)(struct hub_job *job); /* on the loop; takes microseconds */
    void (*run)(struct hub_job *job);           /* uses only the job and the account's keys */
    bool has_begun, is_urgent;                  /* set by work.c */
};

struct tenant {
    struct map_node node;
    struct account *account;
    size_t refs;
    char key[SSH_FINGERPRINT_MAX];
    struct permit_limits limits;
    uint32_t sessions, channels, names, sockets;
    uint64_t held;  /* bytes that wait in its streams, as of the last tick */
    uint64_t kept;  /* bytes of its credentials */
    uint64_t lines; /* bytes of its sessions' login_weight */
    struct list credentials;
    struct list spare; /* its endpoints on picked ports that nobody serves */
    struct splice_rate rate;
    struct log_window ratelimit;
};

struct account *account_find(const struct hub *hub, const char *name); /* NULL: none */
struct account *account_hold(struct hub *hub, const char *name);
void account_drop(struct account *a); /* takes NULL */
/* How a job is to run account_authorize for this key. */
enum job_next account_authorize_where(const struct account *a, struct slice blob);
/* permit_login_authorize, within a job's `run`. */
MUST_USE enum rc account_authorize(const struct account *a, struct permit_attempt attempt,
                                   struct permit_login *out, struct permit_refusal *refusal);
/* The configuration has changed. The reload is reported once all accounts have settled. */
void accounts_reload(struct hub *hub);
void account_reload_done(
    struct account *a); /* its sessions and endpoints follow the configuration */
/* As permit_hub.expects. */
bool accounts_expect(void *hub, const struct permit_login *login, const struct address *name);
void accounts_close(struct hub *hub);

struct tenant *tenant_hold(struct hub *hub, const char *account, const char *key);
void tenant_drop(struct tenant *t);  /* takes NULL */
void tenant_limit(struct tenant *t); /* as the policy has it now */
enum tenant_resource { TENANT_SESSION, TENANT_CHANNEL, TENANT_NAME };
/* May it have one more? RC_LIMIT. */
MUST_USE enum rc tenant_has_room(const struct tenant *t, enum tenant_resource pending_listen,
                                 struct err *err);

/* ---- work.c ---- */

void work_init(struct hub *hub);
/* Take the job over. Its first step comes later, after the account's earlier jobs. */
void work_add(struct account *a, struct hub_job *job);
/* The same, but ahead of the jobs that wait: strangers can queue any number of login attempts. */
void work_add_urgent(struct account *a, struct hub_job *job);
void work_add_before(struct hub_job *later, struct hub_job *job); /* within a step of `later` */
bool work_is_done(void *hub);

/* ---- credential.c ---- */

struct credential {
    struct list link;
    struct tenant *owner;
    size_t refs;
    struct buf blob;
    struct buf reference; /* stands for it in the file of names */
    uint64_t written;     /* hub.rewrites when it was last written there; 0: never */
};

/* May the key claim an endpoint with this key or certificate? RC_LIMIT. */
MUST_USE enum rc credential_has_room(const struct tenant *t, struct slice blob, struct err *err);
/* blob may be a reference. NULL: it is a plain key, or refers to nothing. */
struct credential *credential_hold(struct tenant *t, struct slice blob);
void credential_drop(struct credential *c); /* takes NULL */

/* ---- guest.c ---- */

struct client_conn {
    struct layer layer; /* below the session's, which it outlives */
    struct list link;
    struct hub *hub;
    size_t refs;
    uint64_t number;
    struct io_conn *conn;
    struct ssh_session *session;
    bool ready;   /* it has logged in */
    bool ending;  /* it was told to go, or has gone */
    bool revoked; /* its key is no longer authorized */
    struct address from;
    char local_address[IO_PEER_TEXT_MAX];
    uint16_t local_port;
    struct preauth_slot slot;
    struct monitor_call *signing; /* of an exchange */
    struct monitor_call *call;    /* for its login; later for a proof of the host's keys */
    struct timer delay;           /* of a refusal */
    struct timer linger;
    struct timer probe_timer;   /* runs until it is heard again */
    struct ssh_mark probe_mark; /* of the probe */

    struct account *account; /* NULL: it has not named one */
    struct ssh_login key;    /* the one that it has tried last */
    struct buf blob;
    uint32_t refused;                   /* keys */
    char unlisted[SSH_FINGERPRINT_MAX]; /* the last of them that no line names; "": none */
    struct permit_login login;
    struct tenant *tenant;
    struct list in_account; /* once it has a tenant */
    unsigned reviews;       /* of its login, that wait or run */

    struct list claims, sides, programs;
    struct pending_listen *pending_listen; /* its request to listen, until that is answered */
    const struct permit_allowed *allowed;  /* a program's */
    uint64_t since_ns;
    uint64_t used_ns;   /* when it last had a channel, … */
    uint64_t active_ns; /* … and when one last carried something */
};

void client_conn_unref(struct client_conn *cc);
/* What a login is charged for its copy of the key's lines: nothing, unless they are unusually
 * large. */
static inline uint64_t login_weight(const struct permit_login *l)
{
    return l->arena.total > HUB_LOGIN_FREE ? l->arena.total : 0;
}
struct sshconf_connection
client_conn_addresses(const struct client_conn *cc); /* its addresses and port */
void client_conn_disconnect(struct client_conn *cc, enum ssh_reason reason, const char *fmt, ...)
    PRINTF(3, 4);
/* End it unless it is heard within HUB_PROBE_MS, or later on a slow link: its key has another
 * session that could serve. */
void client_conn_probe(struct client_conn *cc);
void client_conn_audit(const struct client_conn *cc,
                       struct audit_event event); /* fills in who it is */
/* The same for events that may come in thousands: beyond HUB_RECORDS_AT_ONCE in one turn, they are
 * written by the account's jobs. `from`, `place` and `reason` must be set, and are copied. */
void client_conn_audit_paced(struct client_conn *cc, struct audit_event event);
/* Record a refusal. headline: sshd's words for it. place may be NULL. */
void client_conn_denied(struct client_conn *cc, const char *headline, const struct address *addr,
                        const char *text);
/* Is ChannelTimeout over, for a channel of this type that was last active then? */
bool client_conn_is_idle(const struct client_conn *cc, const char *type, uint64_t active_ns);

/* ---- endpoint.c ---- */

struct endpoint {
    struct permit_endpoint is;
    struct map_node node;
    struct list link;      /* empty: it was removed */
    struct list same_name; /* a ring without a head, by number */
    struct list in_spare, in_account;
    struct hub *hub;
    size_t refs;
    uint64_t number;
    struct tenant *owner;
    struct credential *credential; /* NULL: `line` has the key itself */
    struct buf line;               /* its struct name, as the file has it */
    char *file;                    /* of is.at */
    bool picked;
    struct list claims; /* the next to be asked first */
    struct publication *publication;
    uint64_t bytes_in, bytes_out; /* from and to its owner */
};

struct claim {
    struct list in_endpoint, in_client;
    struct endpoint *endpoint;
    struct client_conn *client_conn;
    struct address asked;            /* as the guest spelled it, which is how it knows it again */
    char binds[2][ADDRESS_NAME_MAX]; /* the addresses on which its port is published, or "" */
    uint64_t since_ns;
    uint64_t bytes_in, bytes_out; /* the endpoint's, at that time; once withdrawn, its own */
};

/* Read the names, and write them anew. The endpoints are not judged yet. */
MUST_USE enum rc endpoints_open(struct hub *hub, int dir, struct err *err);
/* As permit_hub.next. */
const struct permit_endpoint *endpoints_next(void *hub, const struct address *name,
                                             const struct permit_endpoint *after);
struct endpoint *endpoint_of(const struct permit_endpoint *is); /* takes NULL */

struct endpoint *endpoint_new(struct tenant *owner, const struct address *name);
void endpoint_apply_verdict(struct endpoint *e, const struct permit_listening *listening,
                            struct sshconf_at at); /* the owner's line */
void endpoint_remove(struct endpoint *e);          /* one without claims and publication */
void endpoint_drop(struct endpoint *e);            /* takes NULL */

struct claim *claim_add(struct endpoint *e, struct client_conn *cc, const struct address *asked,
                        bool picked);
void claim_remove(struct claim *c, const char *why);
/* The same in two parts: nobody is led to it any more; then it is recorded, and freed. */
void claim_withdraw(struct claim *c);
void claim_record_end(struct claim *c, const char *why);
void claim_apply_verdict(struct claim *c, const struct permit_listening *listening);
bool claim_binds(const struct claim *c, const char *address);
void claims_allow(struct client_conn *cc, const struct permit_allowed *allowed);

/* ---- forward.c ---- */

void forward_open(struct client_conn *cc, struct ssh_channel *c, const struct ssh_open *open);
/* The layer for a socket that has come to an endpoint. from NULL: it is an administrator's, who
 * gets the control socket's line first. bound: the listener's address, or "". */
struct layer *forward_accept(struct endpoint *e, const struct address *from, const char *bound);
void forwards_tick(struct client_conn *cc);
void forwards_tick_left(struct hub *hub); /* the streams of sessions that have closed */
void forwards_leave(struct client_conn *cc);

/* ---- publish.c ---- */

/* Bind, rebind or unbind, as the judgement says; the addresses of the endpoint's claims stay bound.
 * RC_AGAIN: the keeper is at it; ask again. */
MUST_USE enum rc publish(struct endpoint *e, const struct permit_listening *listening,
                         const struct sshconf_rules *rules, struct sshconf_connection from,
                         struct err *err);
void unpublish(struct endpoint *e);
void publish_trim(
    struct endpoint *e); /* unbind the addresses that no claim has, if there are claims */

/* ---- listen.c ---- */

void listen_request(struct client_conn *cc, const struct address *asked);
void listen_cancel(struct client_conn *cc, const struct address *asked);
void listen_leave(struct client_conn *cc, const char *why);
/* Check its claims again. True: its owner is away, and has still to be checked. */
bool listen_review(struct endpoint *e);
void listen_review_absent(struct endpoint *e, const struct permit_login *login);
void listen_release(struct endpoint *e, const char *why); /* it is gone afterwards */

/* ---- program.c ---- */

void program_open(struct client_conn *cc, struct ssh_channel *c);
void programs_tick(struct client_conn *cc);

/* ---- login.c ---- */

void login_begin(struct client_conn *cc, const char *user);
void login_try(struct client_conn *cc, const struct ssh_login *key);
void login_failed(struct client_conn *cc, enum rc rc, const char *why); /* its session has closed */
struct hub_job *
login_review(struct client_conn *cc); /* a job that ends it if its key is refused now */

/* ---- update.c ---- */

/* As monitor_events.account. */
void update_account(struct hub *hub, const char *name, struct permit_account *entry,
                    struct sshconf_files *files);

/* ---- session.c ---- */

struct layer *session_accept(void *hub, struct io_conn *conn, struct slice peer);
void session_evicted(struct preauth_slot *slot, const char *limit);
void session_tick(struct client_conn *cc);

/* ---- doors.c ---- */

/* Bind what the configuration names, and close the rest. It fails if none can be bound, and then
 * closes none. */
MUST_USE enum rc hub_listeners_bind(struct hub *hub, struct err *err);
MUST_USE enum rc hub_listeners_start(struct hub *hub, struct err *err);
void hub_listeners_close(struct hub *hub);

/* ---- control.c, metrics.c: on_accept of their listeners ---- */

struct layer *control_accept(void *hub, struct io_conn *conn, struct slice peer);

struct exporter *exporter_new(struct hub *hub); /* for free() */
struct layer *exporter_accept(void *exporter, struct io_conn *conn, struct slice peer);

/* ---- daemon.c ---- */

/* Go into the background. The process that was started shows what is written to *starter, and ends
 * with the status that background_report gives it. */
MUST_USE enum rc background_begin(bool keep_stderr, int *starter, struct err *err);
void background_report(int starter, int status);

#endif
