/* inner - the structs and functions shared by the files of the running hub. Private to this folder.
 *
 * A tenant is one key in one account, and a client_conn is one SSH connection of a tenant. An
 * endpoint is an address that a tenant owns, and a claim records that a client_conn currently
 * serves an endpoint. A forward is one forwarded connection, and has two sides.
 *
 * References keep objects alive in this direction: a side holds its client_conn; a client_conn and
 * an endpoint hold their tenant; a tenant holds its account.
 *
 * Each file listed below calls only the files listed before it. */
#ifndef MOAT_SSH_HUB_INNER_H
#define MOAT_SSH_HUB_INNER_H

#include "core/base/token_bucket.h"
#include "net/io/listener.h"
#include "net/io/resolve.h"
#include "net/stream/splice.h"
#include "ssh/enrol/request.h"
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

/* an account's background jobs yield to the event loop after running this long */
#define HUB_SLICE_US 100u
/* maximum number of audit lines that client_conn_audit_paced writes for one account in one event
 * loop iteration */
#define HUB_RECORDS_AT_ONCE 16u
/* limit on the bytes of certificates stored for one key's tunnel endpoints */
#define HUB_CREDENTIALS_MAX (8u << 20)
/* a session's copy of its authorized_keys options counts towards the key's memory limit only above
 * this size */
#define HUB_LOGIN_FREE (64u << 10)

#define HUB_ENROLMENTS_PER_S  4u   /* enrolment requests per second and key */
#define HUB_ENROLMENT_BUCKETS 251u /* number of rate limiters; keys are hashed to them */

struct hub_counts {
    uint64_t sessions, claims, channels;                                 /* current values */
    uint64_t connections, logins, unauthenticated, evictions, penalties; /* totals since startup */
    uint64_t forwards, failures, denials, takeovers, bytes, reloads, reloads_failed;
};

struct hub {
    const struct hub_options *opt;
    struct hub_log log;
    struct log_window ratelimit; /* limits log lines about unauthenticated clients */
    struct io_loop *loop;
    struct env *env;
    struct monitor *monitor;
    struct signer *signer;
    struct monitor_config config;
    /* the latest HostKeyAlgorithms value that matched a loaded host key */
    char *host_key_algorithms;
    struct permit_hub permit;
    struct audit *audit;
    struct penalties *penalties;
    /* the file that stores which key owns each tunnel endpoint; NULL if not stored */
    struct names *names;
    struct preauth preauth;
    /* event loop time budget shared by all sessions that have not logged in */
    struct ssh_share unauthenticated;
    struct list listeners;
    struct list unbound;   /* struct unbound: listen addresses that could not be bound */
    struct list clients;   /* client connections whose sessions have not closed */
    struct list endpoints; /* oldest first */
    /* ends of forwarded connections that still hold data to deliver after their session closed */
    struct list left_sides;
    /* during the periodic check of `clients`, the next entry to check; otherwise NULL */
    struct list *next_ticked;
    struct map accounts, tenants, by_name;
    /* supplies the Banner for accounts that do not exist; may be NULL */
    struct account *banner_account;
    bool serves_all; /* the hub serves all accounts, not only its own */
    bool stopping;
    struct list runnable; /* accounts whose next job is waiting to run on the loop */
    struct timer work;
    size_t busy_accounts;  /* number of accounts that have jobs */
    size_t stale_accounts; /* number of accounts that have not applied the latest configuration */
    /* number of reloads to log once every account has applied the new configuration */
    uint64_t reloads_due;
    uint64_t descriptors_max;
    uint64_t started_s;
    uint64_t endpoints_made;
    uint64_t rewrites;
    uint64_t rewritten_ns; /* when the file of tunnel endpoint names was last rewritten */
    /* the client whose `enrolment` the privileged helper is executing, or NULL */
    struct client_conn *enrolling;
    struct enrol_request enrolment;
    struct token_bucket enrolment_rates[HUB_ENROLMENT_BUCKETS];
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
    /* the parsed key files; NULL if the account does not exist or its files have not arrived yet */
    struct permit_keys *keys;
    uint64_t version; /* how often `keys` has been set */
    bool is_large;    /* the account's files are large, so they are parsed on a thread */
    bool is_stale;    /* the account has not applied the latest configuration yet */
    /* The account's connections and tunnel endpoints. While changed files are being applied, the
     * entries not yet rechecked are in the lists of struct update instead. */
    struct list clients, endpoints;
    struct ssh_share share; /* event loop time budget shared by the account's sessions */
    /* the I/O budget of the account's sessions, forwards and published ports */
    struct io_share *io;
    /* the event loop iteration for which `records` counts the audit lines written */
    uint64_t records_turn;
    unsigned records;
    struct list jobs;
    struct list in_runnable;
    /* the queued job that will apply the account's newest files; NULL once that job has started */
    struct update *update;
    struct lookup thread;
    struct hub_job *running; /* the job that is running on `thread` */
};

enum job_next {
    JOB_DONE,          /* the job is finished and can be freed */
    JOB_AGAIN,         /* call `step` again */
    JOB_RUN_HERE,      /* call `run`, and then `step` again */
    JOB_RUN_ON_THREAD, /* call `run` on a thread, and then `step` again */
};

struct hub_job { /* Must be the first member of a heap-allocated struct. */
    struct list link;
    /* Runs on the event loop, and must take only microseconds. */
    enum job_next (*step)(struct hub_job *job);
    void (*run)(struct hub_job *job); /* May access only the job and the account's keys. */
    bool has_begun, is_urgent;        /* set by work.c */
};

struct tenant {
    struct map_node node;
    struct account *account;
    size_t refs;
    char key[SSH_FINGERPRINT_MAX];
    char *comment;   /* permit_login.comment from the key's latest authorization, or NULL */
    char *duplicate; /* this key's line for duplicates_list, or NULL; set at time duplicate_s */
    uint64_t duplicate_s;
    struct permit_limits limits;
    uint32_t sessions, channels, names, sockets, withdrawn;
    /* bytes buffered for this key's forwarded connections, as of the last periodic check */
    uint64_t held;
    uint64_t kept; /* bytes of the certificates stored for this key's tunnel endpoints */
    /* memory charged for the sessions' copies of authorized_keys options (login_weight) */
    uint64_t lines;
    struct list credentials;
    /* this key's tunnel endpoints whose port the hub allocated and that no session serves */
    struct list spare;
    struct splice_rate rate;
    struct log_window ratelimit;
};

/* Returns NULL if the account is not loaded. */
struct account *account_find(const struct hub *hub, const char *name);
struct account *account_hold(struct hub *hub, const char *name);
void account_drop(struct account *a); /* Release a reference. Accepts NULL. */
/* Decide where a job runs account_authorize for this key: on the event loop or on a thread. */
enum job_next account_authorize_where(const struct account *a, struct slice blob);
/* Call permit_login_authorize with the account's keys. Use this only in a job's `run`. */
MUST_USE enum rc account_authorize(const struct account *a, struct permit_attempt attempt,
                                   struct permit_login *out, struct permit_refusal *refusal);
/* Mark all accounts as stale after a configuration change. The reload is logged once every account
 * has applied it. */
void accounts_reload(struct hub *hub);
/* Record that the account's sessions and tunnel endpoints now conform to the new configuration. */
void account_reload_done(struct account *a);
/* Return true if a permitlisten option in the login's account names this tunnel endpoint (the
 * permit_hub.expects callback). */
bool accounts_expect(void *hub, const struct permit_login *login, const struct address *name);
bool accounts_reserve(void *hub, const struct permit_login *login, const struct address *name);
void accounts_close(struct hub *hub);

struct tenant *tenant_hold(struct hub *hub, const char *account, const char *key);
void tenant_drop(struct tenant *t);  /* Release a reference. Accepts NULL. */
void tenant_limit(struct tenant *t); /* Load this key's limits from the current policy. */
void tenant_set_comment(struct tenant *t, const struct permit_login *login);
enum tenant_resource { TENANT_SESSION, TENANT_CHANNEL, TENANT_NAME };
/* Return RC_LIMIT if this key has reached its limit of sessions, channels or tunnel endpoints. */
MUST_USE enum rc tenant_has_room(const struct tenant *t, enum tenant_resource pending_listen,
                                 struct err *err);

/* ---- work.c ---- */

void work_init(struct hub *hub);
/* Queue a job for the account and take ownership of the job. The job's `step` is first called
 * later, after the account's earlier jobs. */
void work_add(struct account *a, struct hub_job *job);
/* Like work_add, but ahead of the waiting jobs, because unauthenticated clients can queue any
 * number of login attempts. */
void work_add_urgent(struct account *a, struct hub_job *job);
/* Queue `job` ahead of `later`. Call this only from a step of `later`. */
void work_add_before(struct hub_job *later, struct hub_job *job);
bool work_is_done(void *hub);

/* ---- credential.c ---- */

struct credential {
    struct list link;
    struct tenant *owner;
    size_t refs;
    struct buf blob;
    /* a short identifier that is written to the names file instead of the whole certificate */
    struct buf reference;
    /* value of hub.rewrites when the certificate was last written to the names file; 0 if never */
    uint64_t written;
};

/* Return RC_LIMIT if storing this certificate for a tunnel endpoint would exceed the key's
 * limit. */
MUST_USE enum rc credential_has_room(const struct tenant *t, struct slice blob, struct err *err);
/* Find or store a certificate, and take a reference to it. `blob` may also be a credential's
 * `reference`. Returns NULL for a plain key or an unknown reference. */
struct credential *credential_hold(struct tenant *t, struct slice blob);
void credential_drop(struct credential *c); /* Release a reference. Accepts NULL. */

/* ---- client_conn.c ---- */

struct client_conn {
    /* the protocol layer between the socket and the SSH session; outlives the session */
    struct layer layer;
    struct list link;
    struct hub *hub;
    size_t refs;
    uint64_t number;
    struct io_conn *conn;
    struct ssh_session *session;
    bool ready;   /* the client has logged in */
    bool ending;  /* the connection is being closed or is already closed */
    bool revoked; /* the client's key has lost its authorization */
    struct address from;
    char local_address[IO_PEER_TEXT_MAX];
    uint16_t local_port;
    struct preauth_slot slot;
    struct monitor_call *signing; /* the pending request to sign a key exchange */
    /* the pending request to a helper: an account lookup or, after the login, a host key proof */
    struct monitor_call *call;
    struct timer delay; /* delays the denial of a login attempt */
    struct timer linger;
    /* active from sending a keepalive probe until the client sends anything */
    struct timer probe_timer;
    struct ssh_mark probe_mark; /* position of the keepalive probe in the outgoing byte stream */

    struct account *account; /* NULL until the client has sent a user name */
    struct ssh_login key;    /* the key that the client tried last */
    struct buf blob;
    uint32_t refused; /* number of denied keys */
    /* the last denied key that is not in authorized_keys, or "" */
    char unlisted[SSH_FINGERPRINT_MAX];
    struct permit_login login;
    struct tenant *tenant;
    struct list in_account; /* entry in the account's list of clients, once `tenant` is set */
    /* number of queued or running jobs that recheck this client's authorization */
    unsigned reviews;

    uint64_t rival; /* `number` of a newer session with the same key from another address, or 0 */
    bool is_probed; /* a duplicate_check probe is still unanswered */

    struct list claims, sides, programs, withdrawn;
    /* the remote forward request that is awaiting its reply */
    struct pending_listen *pending_listen;
    const struct permit_allowed *allowed; /* the keys listed in the session's allow= command */
    uint64_t since_ns;
    uint64_t used_ns;   /* when the connection last had a channel */
    uint64_t active_ns; /* when a channel last carried data */
};

void client_conn_unref(struct client_conn *cc);
/* Return the bytes that a session's copy of its authorized_keys options counts towards the key's
 * memory limit. The result is 0 unless the copy is unusually large. */
static inline uint64_t login_weight(const struct permit_login *l)
{
    return l->arena.total > HUB_LOGIN_FREE ? l->arena.total : 0;
}
struct sshconf_connection
/* Return the client address, local address and local port, for Match. */
client_conn_addresses(const struct client_conn *cc);
void client_conn_disconnect(struct client_conn *cc, enum ssh_reason reason, const char *fmt, ...)
    PRINTF(3, 4);
/* Send the client a keepalive probe, and disconnect the client unless it responds within
 * HUB_PROBE_MS (longer on a slow link). Used when another session with the same key could take over
 * the client's remote forward. */
void client_conn_probe(struct client_conn *cc);
/* Write an audit event, filling in the fields that identify the client. */
void client_conn_audit(const struct client_conn *cc, struct audit_event event);
/* Like client_conn_audit, for events that may occur by the thousand. After HUB_RECORDS_AT_ONCE
 * events in one event loop iteration, further events are queued and written later. `from`, `addr`
 * and `reason` must be set, and are copied. */
void client_conn_audit_paced(struct client_conn *cc, struct audit_event event);
/* Log and audit a denied request. `headline` is sshd's message for it. `addr` may be NULL. */
void client_conn_denied(struct client_conn *cc, const char *headline, const struct address *addr,
                        const char *text);
/* Return true if ChannelTimeout has expired for a channel of this type that was last active at
 * active_ns. */
bool client_conn_is_idle(const struct client_conn *cc, const char *type, uint64_t active_ns);

/* ---- duplicate.c ---- */

/* Record that the key of a live session is also in use at another address. */
void duplicate_note(const struct client_conn *holder, const struct address *other);
/* After a login, find out whether another machine is connected with the same enrolled key. */
void duplicate_check(const struct client_conn *cc);
/* Append a line for each enrolled key that two machines use: the key's name, a tab, and both
 * addresses. */
void duplicates_list(const struct hub *hub, struct buf *out);

/* ---- endpoint.c ---- */

struct endpoint {
    struct permit_endpoint is;
    struct map_node node;
    struct list link; /* entry in hub.endpoints; unlinked once the tunnel endpoint is removed */
    struct list same_name; /* circular list of tunnel endpoints with the same name, oldest first */
    struct list in_spare, in_account;
    struct hub *hub;
    size_t refs;
    uint64_t number;
    struct tenant *owner;
    /* the owner's certificate; NULL if `line` contains the key itself */
    struct credential *credential;
    struct buf line; /* the tunnel endpoint's line in the names file (a formatted struct name) */
    char *file;      /* the allocated string that is.at.file points to */
    /* Used while no session serves the endpoint. until_s is when the owner's authorization expires,
     * or 0 if the owner is already refused. `version` is the account.version for which until_s was
     * computed. */
    uint64_t until_s, version;
    bool picked;
    /* the sessions that serve this tunnel endpoint; the first gets the next connection */
    struct list claims;
    struct publication *publication;
    char *publish_failure; /* why the endpoint is not published as configured, or NULL */
    struct timer republish;
    char *failure; /* error of the latest connection (at failed_s); NULL if it succeeded */
    uint64_t failed_s;
    /* when a session last stopped serving the endpoint; 0 if not since startup */
    uint64_t unserved_s;
    uint32_t withdrawn;           /* number of struct withdrawn that refer to this endpoint */
    uint64_t bytes_in, bytes_out; /* bytes from and to the tunnel endpoint's owner */
};

struct claim {
    struct list in_endpoint, in_client;
    struct endpoint *endpoint;
    struct client_conn *client_conn;
    /* the listen address as the client wrote it; forwarded channels must use the same text */
    struct address asked;
    char binds[2][ADDRESS_NAME_MAX]; /* the addresses on which the port is published, or "" */
    uint64_t since_ns;
    /* the tunnel endpoint's byte counters at since_ns; after claim_withdraw, the bytes that this
     * session carried */
    uint64_t bytes_in, bytes_out;
};

/* Load the tunnel endpoints from the names file and rewrite the file. The endpoints are not yet
 * checked against the configuration. */
MUST_USE enum rc endpoints_open(struct hub *hub, int dir, struct err *err);
/* Iterate over the tunnel endpoints with this name (the permit_hub.next callback). */
const struct permit_endpoint *endpoints_next(void *hub, const struct address *name,
                                             const struct permit_endpoint *after);
struct endpoint *endpoint_of(const struct permit_endpoint *is); /* Accepts NULL. */

struct endpoint *endpoint_new(struct tenant *owner, const struct address *name);
void endpoint_apply_verdict(struct endpoint *e, const struct permit_listening *listening,
                            struct sshconf_at at); /* `at` is the authorized_keys line of the key
                                                      that owns the tunnel endpoint */
/* Remove a tunnel endpoint. No session may be serving it, and it must have no real port or
 * socket. */
void endpoint_remove(struct endpoint *e);
void endpoint_drop(struct endpoint *e); /* Release a reference. Accepts NULL. */

struct claim *claim_add(struct endpoint *e, struct client_conn *cc, const struct address *asked,
                        bool picked);
void claim_remove(struct claim *c, const char *why);
/* The two steps of claim_remove: claim_withdraw stops routing the tunnel endpoint's connections to
 * the session, and claim_record_end writes the audit event and frees the claim. */
void claim_withdraw(struct claim *c);
void claim_record_end(struct claim *c, const char *why);
void claim_apply_verdict(struct claim *c, const struct permit_listening *listening);
bool claim_binds(const struct claim *c, const char *address);
void claims_allow(struct client_conn *cc, const struct permit_allowed *allowed);

/* ---- transfer.c ---- */

/* Return true, and write an audit event, if the client may replace the owner of l->contested. */
bool transfer_approve(const struct client_conn *cc, const struct permit_listening *l);

/* ---- forward.c ---- */

void forward_open(struct client_conn *cc, struct ssh_channel *c, const struct ssh_open *open);
/* Return the protocol layer for a socket connection to a tunnel endpoint. `from` is NULL for an
 * administrator's connection, which first receives the control socket's response line. `bound` is
 * the listener's address, or "". */
struct layer *forward_accept(struct endpoint *e, const struct address *from, const char *bound);
void forwards_tick(struct client_conn *cc);
/* Run the periodic checks for forwards whose sessions have closed. */
void forwards_tick_left(struct hub *hub);
void forwards_leave(struct client_conn *cc);

/* ---- publish.c ---- */

/* Bind, rebind or unbind the tunnel endpoint's real port or socket, as `listening` specifies.
 * Addresses that a session serving the endpoint uses stay bound. Returns RC_AGAIN while the
 * privileged helper is still binding; call this function again later. */
MUST_USE enum rc publish(struct endpoint *e, const struct permit_listening *listening,
                         const struct sshconf_rules *rules, struct sshconf_connection from,
                         struct err *err);
void unpublish(struct endpoint *e);
/* Set e->publish_failure, and log it if it is new. */
void publish_report(struct endpoint *e, const char *failure);
/* If any sessions serve the tunnel endpoint, unbind the addresses that none of these sessions
 * uses. */
void publish_trim(struct endpoint *e);

/* ---- listen.c ---- */

/* A granted remote forward that the hub has stopped. Clients do not repeat a granted request, so
 * the hub retries it for as long as the session lasts. */
struct withdrawn {
    struct list in_client;
    struct endpoint *from; /* the tunnel endpoint; it may have been removed in the meantime */
    char *why;
};

void listen_request(struct client_conn *cc, const struct address *asked);
void listen_cancel(struct client_conn *cc, const struct address *asked);
void listen_leave(struct client_conn *cc, const char *why);
/* Check the sessions that serve a tunnel endpoint against the current configuration. Returns true
 * if the key that owns the endpoint is not connected; the caller must then check that key with
 * listen_review_absent. */
bool listen_review(struct endpoint *e);
void listen_review_absent(struct endpoint *e, const struct permit_login *login);
/* Remove the tunnel endpoint and free its name. */
void listen_release(struct endpoint *e, const char *why);

/* ---- rights.c: each function answers the session's current global request ---- */

void rights_check(struct client_conn *cc, struct slice body);
void rights_list(struct client_conn *cc, struct slice body);

/* ---- enrolment.c ---- */

void enrolment_request(struct client_conn *cc, struct slice body);
/* Audit and apply a change that an administrator's command has made to the enrolment records. */
void enrolment_changed(struct hub *hub, char *line);

/* ---- program.c ---- */

void program_open(struct client_conn *cc, struct ssh_channel *c);
void programs_tick(struct client_conn *cc);

/* ---- login.c ---- */

void login_begin(struct client_conn *cc, const char *user);
void login_try(struct client_conn *cc, const struct ssh_login *key);
/* Log and count a session that closed without logging in. */
void login_failed(struct client_conn *cc, enum rc rc, const char *why);
struct hub_job *
/* Return a job that disconnects the client if its key is not authorized any more. */
login_review(struct client_conn *cc);

/* ---- update.c ---- */

/* Apply an account's new or changed files from the privileged helper (the monitor_events.account
 * callback). */
void update_account(struct hub *hub, const char *name, struct permit_account *entry,
                    struct sshconf_files *files);

/* ---- session.c ---- */

struct layer *session_accept(void *hub, struct io_conn *conn, struct slice peer);
void session_evicted(struct preauth_slot *slot, const char *limit);
enum preauth_wait session_waits(struct preauth_slot *slot);
void session_tick(struct client_conn *cc);

/* ---- listeners.c ---- */

struct unbound { /* a configured listen address that could not be bound */
    struct list link;
    struct io_address address;
    struct err why;
};

/* Bind the configured listen addresses and close all other listeners. If no address can be bound,
 * this fails and closes nothing. */
MUST_USE enum rc hub_listeners_bind(struct hub *hub, struct err *err);
MUST_USE enum rc hub_listeners_start(struct hub *hub, struct err *err);
void hub_listeners_retry(struct hub *hub);
void hub_listeners_close(struct hub *hub);

/* ---- status.c ---- */

void status_text(const struct hub *hub, struct buf *out);
void status_json(const struct hub *hub, struct buf *out);

/* ---- control.c, metrics.c: the on_accept callbacks of their listeners ---- */

struct layer *control_accept(void *hub, struct io_conn *conn, struct slice peer);

struct exporter *exporter_new(struct hub *hub); /* Release the result with free(). */
struct layer *exporter_accept(void *exporter, struct io_conn *conn, struct slice peer);

/* ---- background.c ---- */

/* Fork into the background. The parent process prints whatever is written to *starter, and exits
 * with the status that is passed to background_report. */
MUST_USE enum rc background_begin(bool keep_stderr, int *starter, struct err *err);
void background_report(int starter, int status);

#endif
