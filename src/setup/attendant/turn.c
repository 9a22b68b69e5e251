/* turn - what every turn of an attendant needs: the CA directory, a connection, and the lock. */
#include "core/base/fd.h"
#include "core/base/mem.h"
#include "core/base/secret.h"
#include "core/base/text.h"
#include "core/os/atomic_file.h"
#include "core/os/lock.h"
#include "core/os/process.h"
#include "core/text/outbound.h"
#include "etcd/client/outbound_route.h"
#include "pki/ca/revoke.h"
#include "setup/attendant/inner.h"
#include "setup/authority/member_url.h"
#include "ssh/client/bastion.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#define DIAL_MS      1000u /* before the next endpoint is tried */
#define LOCAL_URL    "https://127.0.0.1:2379"
#define REVOKED      ": revoked certificate" /* from a TLS alert, or from sshd */
#define LOCK_WAIT_MS 60000u
#define LOCK_POLL_MS 10u
#define HISTORY_MAX  64u /* sentences that an invitation keeps */

enum rc turn_begin(struct turn *t, struct attendant *a, struct err *err)
{
    *t = (struct turn){.a = a,
                       .err = err,
                       .owner = ca_owner_enter(a->opt.dir),
                       .calls.retry = CALLS_RETRY_UNAVAILABLE,
                       .now_s = calls_now_s(),
                       .lock_fd = -1};
    /* A process that Ctrl-Z suspends while it holds the lock would stop all attendants. */
    process_mask_signal(SIG_BLOCK, SIGTSTP);
    return cluster_file_read(a->opt.dir, &t->calls.arena, &t->cluster, err);
}

enum rc turn_end(struct turn *t, enum rc rc)
{
    if (rc == RC_TIMEOUT) { /* the member may hang with its connection open */
        client_free(t->a->client);
        t->a->client = NULL;
        t->a->first_endpoint++;
    }
    if (t->lock_fd >= 0)
        close(t->lock_fd);
    invitations_fini(&t->list);
    arena_wipe(&t->calls.arena);
    calls_fini(&t->calls);
    ca_owner_leave(&t->owner);
    process_mask_signal(SIG_UNBLOCK, SIGTSTP);
    return rc;
}

/* ---- The CA directory ---- */

/* The directory may have been moved, or its disk removed. It must not be created again. */
static enum rc check_present(struct turn *t)
{
    const char *dir = t->a->opt.dir;
    if (access(dir, F_OK) == 0 || errno != ENOENT)
        return RC_OK;
    return err_set(t->err, RC_NOT_FOUND,
                   "there is no CA in %s any more: put the directory back, or run `moat pki "
                   "attend` where the CA is now",
                   dir);
}

static enum rc open_ca(struct turn *t, struct ca_dir *ca, enum chain_log_mode mode, int64_t now_s)
{
    struct err why = {0};
    enum rc rc = ca_open(ca, t->a->opt.dir, mode, now_s, &why);
    if (rc == RC_OK)
        return RC_OK;
    return check_present(t) == RC_OK ? err_set(t->err, rc, "%s", why.text) : RC_NOT_FOUND;
}

static bool use_decrypted_keys(const struct attendant *a, struct ca_dir *ca)
{
    bool all = a->keys_n == ca->cas_n;
    for (size_t i = 0; i < ca->cas_n && all; i++) {
        struct ca *one = &ca->cas[i];
        all = one->retired || one->last_crl ||
              (pki_key_read(buf_slice(&a->keys[i]), NULL, &one->key, NULL) == RC_OK &&
               pki_cert_matches_key(one->chain.v[0], one->key));
    }
    return all;
}

/* Decrypting a key is slow by design. Keeping the result reveals no more than keeping the
 * passphrase does. */
enum rc turn_unlock_ca(struct turn *t, struct ca_dir *ca)
{
    struct attendant *a = t->a;
    if (use_decrypted_keys(a, ca))
        return RC_OK;
    enum rc rc = ca_unlock(ca, a->opt.passphrase, t->err);
    if (rc != RC_OK || !a->opt.passphrase)
        return rc;
    while (a->keys_n > 0)
        secret_buf_fini(&a->keys[--a->keys_n]);
    a->keys = mem_realloc(a->keys, ca->cas_n * sizeof(*a->keys));
    for (; a->keys_n < ca->cas_n; a->keys_n++) {
        a->keys[a->keys_n] = (struct buf){0};
        if (ca->cas[a->keys_n].key)
            pki_key_write(ca->cas[a->keys_n].key, &a->keys[a->keys_n]);
    }
    return RC_OK;
}

enum rc turn_open_ca(struct turn *t, struct ca_dir *ca)
{
    enum rc rc = open_ca(t, ca, CHAIN_LOG_WRITE, calls_now_s());
    return rc == RC_OK ? turn_unlock_ca(t, ca) : rc;
}

enum rc turn_close_ca(struct turn *t, struct ca_dir *ca, enum rc rc)
{
    if (rc == RC_OK)
        rc = ca_finish(ca, t->err);
    ca_close(ca);
    return rc;
}

enum rc turn_read_ca(struct turn *t, struct ca_dir *ca)
{
    return open_ca(t, ca, CHAIN_LOG_READ, calls_now_s());
}

enum rc turn_save_cluster(struct turn *t)
{
    struct ca_dir ca;
    struct cluster_file stored = {0};
    enum rc rc = open_ca(t, &ca, CHAIN_LOG_WRITE, t->now_s);
    if (rc == RC_OK)
        rc = cluster_file_read(t->a->opt.dir, &t->calls.arena, &stored, t->err);
    t->cluster.founded = t->cluster.founded || stored.founded;
    t->cluster.names = stored.names;
    if (rc == RC_OK)
        rc = cluster_file_write(&ca, &t->cluster, t->err);
    ca_close(&ca);
    return rc;
}

enum rc turn_lock(struct turn *t, bool wait)
{
    const char *path = turn_printf(t, "%s/invitations/lock", t->a->opt.dir);
    uint64_t deadline_ns = blocking_deadline(LOCK_WAIT_MS);
    /* If the CA was just moved, its path may be an empty directory in which a recovery begins. */
    AUTO(fd_close_at) int dir = open(t->a->opt.dir, O_PATH | O_CLOEXEC);
    struct stat st;
    bool made = dir >= 0 && fstatat(dir, CA_CLUSTER_FILE, &st, 0) == 0 &&
                (mkdirat(dir, "invitations", 0700) == 0 || errno == EEXIST);
    int fd = made ? openat(dir, "invitations/lock", O_RDWR | O_CREAT | O_CLOEXEC, 0600) : -1;
    enum rc rc = fd < 0 ? rc_of_errno(errno) : RC_OK;
    if (fd < 0)
        return check_present(t) != RC_OK
                   ? RC_NOT_FOUND
                   : err_set(t->err, rc, "cannot open %s: %s", path, rc_text(rc));
    /* The loop must run during the wait, for the connections and for a signal to stop. */
    while (rc == RC_OK &&
           (rc = lock_take(fd, path, LOCK_EXCLUSIVE, LOCK_NO_WAIT, t->err)) == RC_LOCKED && wait) {
        if (blocking_now_ns() >= deadline_ns)
            rc = err_set(t->err, RC_LOCKED,
                         "another process has locked %s for %u s: continue or end that process",
                         path, LOCK_WAIT_MS / 1000);
        else
            rc = calls_pause(&t->a->loop, blocking_deadline(LOCK_POLL_MS));
    }
    if (rc != RC_OK) {
        close(fd);
        return rc;
    }
    t->lock_fd = fd;
    t->now_s = calls_now_s();
    return invitations_load(t->a->opt.dir, &t->list, t->err);
}

/* ---- The connection ---- */

static void on_trouble(void *arg, const char *sentence)
{
    struct attendant *a = arg;
    a->connect_error = (struct err){0};
    err_set(&a->connect_error, RC_TIMEOUT, "%s", sentence);
}

static enum rc follow_route(struct turn *t, struct slice key, struct err *err)
{
    struct attendant *a = t->a;
    const struct route route = route_read(a->opt.dir, &t->calls.arena);
    if (!route.active)
        return RC_OK;
    AUTO(buf_fini) struct buf cert = {0};
    AUTO(ca_close) struct ca_dir ca;
    enum rc rc = turn_read_ca(t, &ca);
    if (rc == RC_OK)
        rc = turn_unlock_ca(t, &ca);
    if (rc == RC_OK && ca_find(&ca, AUTHORITY_USER))
        forwarding_certify(&ca, ca_find(&ca, AUTHORITY_USER), &cert);
    if (rc == RC_OK)
        rc = identity_set_ssh(&a->ssh_identity, buf_slice(&cert), key,
                              route_hosts_text(&route, &t->calls.arena), err);
    if (rc != RC_OK || a->has_route)
        return rc;
    /* The directory may be an older copy, which gets the current route from the cluster. */
    const struct bastion_options ssh = {
        .url = identity_member_url(&a->ssh_identity), .unattended = true, .accepts_unlisted = true};
    a->has_route = true;
    return bastion_open(a->loop.io, &ssh, err);
}

static enum rc open_client(struct turn *t, const struct texts *urls, struct slice cert,
                           struct slice servers, struct err *err)
{
    struct attendant *a = t->a;
    AUTO(secret_buf_fini) struct buf key = {0};
    struct slice *endpoints = arena_alloc(&t->calls.arena, urls->n * sizeof(*endpoints));
    for (size_t i = 0; i < urls->n; i++)
        endpoints[i] = slice_str(urls->v[(a->first_endpoint + i) % urls->n]);
    client_free(a->client);
    a->client = NULL;
    a->connect_error = (struct err){0};
    identity_close(&a->identity);
    enum rc rc = atomic_file_read(
        turn_printf(t, "%s/issued/" AUTHORITY_USER "/key.pem", a->opt.dir), &key, err);
    if (rc == RC_OK)
        rc = identity_open(&a->identity, (struct slice[]){cert, buf_slice(&key), servers}, err);
    if (rc == RC_OK)
        rc = follow_route(t, buf_slice(&key), err);
    if (rc != RC_OK)
        return rc;
    const struct tls_options files = identity_options(&a->identity);
    const struct client_options opt = {.endpoints = endpoints,
                                       .endpoints_n = urls->n,
                                       .tls = client_tls_new(&files, err),
                                       .dial_timeout_ms = DIAL_MS,
                                       .trouble = on_trouble,
                                       .arg = a};
    if (!opt.tls)
        return RC_INVALID;
    a->client = client_new(ssh_url_cluster_loop(t), &opt);
    const struct outbound_route_options through = {endpoints, urls->n, files};
    outbound_route_open(a->loop.io, &through);
    if (a->ssh.io)
        outbound_route_open(a->ssh.io, &through);
    return RC_OK;
}

/* The client is made again when the certificate, the trusted CAs, the endpoints or the route have
 * changed. */
static enum rc load_client(struct turn *t, const struct texts *urls, struct err *err)
{
    struct attendant *a = t->a;
    AUTO(buf_fini) struct buf basis = {0};
    enum rc rc = atomic_file_read(
        turn_printf(t, "%s/issued/" AUTHORITY_USER "/cert.pem", a->opt.dir), &basis, err);
    size_t cert_n = basis.n;
    if (rc == RC_OK)
        rc = atomic_file_read(turn_printf(t, "%s/servers.pem", a->opt.dir), &basis, err);
    size_t servers_n = basis.n - cert_n;
    for (size_t i = 0; i < urls->n; i++)
        buf_append_str(&basis, urls->v[i]);
    (void)!atomic_file_read(turn_printf(t, "%s/" ROUTE_FILE, a->opt.dir), &basis, NULL);
    if (rc == RC_OK && (!a->client || !slice_eq(buf_slice(&basis), buf_slice(&a->client_basis)))) {
        rc = open_client(t, urls, slice_of(basis.p, cert_n), slice_of(basis.p + cert_n, servers_n),
                         err);
        buf_clear(&a->client_basis);
        buf_append_slice(&a->client_basis, buf_slice(&basis));
    }
    t->calls.client = a->client;
    return rc;
}

static bool has_own_key(const struct ca_dir *ca)
{
    AUTO(secret_buf_fini) struct buf pem = {0};
    struct pki_key *key = NULL;
    bool usable = ca_read_issued_key(ca, AUTHORITY_USER, &pem, NULL) == RC_OK &&
                  pki_key_read(buf_slice(&pem), NULL, &key, NULL) == RC_OK;
    pki_key_free(key);
    return usable;
}

/* A renewal replaces the key and the certificate one after the other. Opening the CA for writing
 * waits for a renewal in another process, and completes one that was interrupted. */
static enum rc update_client(struct turn *t, const struct texts *urls)
{
    const char *dir = t->a->opt.dir;
    bool renewing = access(turn_printf(t, "%s/" CA_NEXT_KEY_PATH, dir, AUTHORITY_USER), F_OK) == 0;
    if (!renewing && load_client(t, urls, &(struct err){0}) == RC_OK)
        return RC_OK;
    AUTO(ca_close) struct ca_dir ca;
    struct err why = {0};
    enum rc rc = open_ca(t, &ca, CHAIN_LOG_WRITE, t->now_s);
    if (rc != RC_OK || (rc = load_client(t, urls, &why)) == RC_OK)
        return rc;
    t->a->renewed_bytes = 0;                        /* the next turn replaces a deleted key */
    enum rc updated = ca_update_files(&ca, t->err); /* ca_open does not report a full disk */
    if (updated != RC_OK)
        return updated;
    if (!has_own_key(&ca))
        return err_set(t->err, rc,
                       "%s/issued/" AUTHORITY_USER "/key.pem is unreadable, or does not match the "
                       "attendant's certificate: delete that file to get a new key",
                       dir);
    return err_set(t->err, rc, "%s", why.text);
}

static enum rc explain_unreachable(struct turn *t)
{
    const struct err *why = &t->a->connect_error;
    const struct texts *urls = &t->cluster.endpoints;
    if (!*why->text)
        return err_set(t->err, RC_TIMEOUT,
                       "the cluster at %s does not serve requests, probably because it has no "
                       "quorum: start the members that are down, or run `moat doctor`",
                       urls->v[t->a->first_endpoint % urls->n]);
    return err_set(t->err, RC_TIMEOUT,
                   "cannot reach the cluster (%.250s): start its members, or correct their URLs in "
                   "%s/" CA_CLUSTER_FILE,
                   why->text, t->a->opt.dir);
}

/* Learners do not serve the attendant. */
static struct texts list_voter_urls(struct turn *t, bool outbound)
{
    struct arena *arena = &t->calls.arena;
    struct texts urls = {0};
    struct address address;
    for (size_t i = 0; i < t->members.members_n; i++) {
        const struct pb_member *m = &t->members.members[i];
        if (m->is_learner || outbound_in_urls(m->peer_urls, m->peer_urls_n) != outbound)
            continue;
        for (size_t k = 0; k < m->client_urls_n && urls.n < TEXTS_MAX; k++) {
            const char *url = arena_string(arena, m->client_urls[k]);
            if (member_url_parse(url, &address, NULL) == RC_OK && !texts_contain(urls, url) &&
                !outbound_is_url(m->client_urls[k]))
                texts_add(&urls, arena, url);
        }
    }
    return urls;
}

/* The URLs that are known keep their order, so the first member, which is usually on this machine,
 * is tried first. Tokens get these URLs, so the LAN addresses of outbound members are used only if
 * no voter is reachable. */
static enum rc update_endpoints(struct turn *t)
{
    const struct texts old = t->cluster.endpoints;
    struct arena *arena = &t->calls.arena;
    struct texts current = list_voter_urls(t, false);
    struct texts ordered = {0};
    if (current.n == 0)
        current = list_voter_urls(t, true);
    for (size_t i = 0; i < old.n; i++)
        if (texts_contain(current, old.v[i]) && !texts_contain(ordered, old.v[i]))
            texts_add(&ordered, arena, old.v[i]);
    if (current.n == 0 || (ordered.n == old.n && ordered.n == current.n))
        return RC_OK;
    for (size_t i = 0; i < current.n; i++)
        if (!texts_contain(ordered, current.v[i]))
            texts_add(&ordered, arena, current.v[i]);
    t->cluster.endpoints = ordered;
    return turn_save_cluster(t);
}

enum rc turn_list_members(struct turn *t)
{
    struct pb_member_list_response list = {0};
    enum rc rc =
        calls_run(&t->calls, METHOD_MEMBER_LIST, &(struct pb_member_list_request){true}, &list);
    if (rc == RC_TIMEOUT)
        return explain_unreachable(t);
    if (rc != RC_OK)
        return calls_explain(&t->calls, rc, "list the cluster's members", t->err);
    t->members = list;
    t->a->connect_error = (struct err){0};
    t->a->learners = 0;
    for (size_t i = 0; i < list.members_n; i++)
        t->a->learners += list.members[i].is_learner;
    t->a->voters = list.members_n - t->a->learners;
    return update_endpoints(t);
}

/* `moat pki revoke moat-ca` in this directory only replaces the attendant's certificate. */
static bool is_refused(struct turn *t)
{
    struct ca_dir ca;
    if (!strstr(t->a->connect_error.text, REVOKED))
        return false;
    const struct issued *own = turn_read_ca(t, &ca) == RC_OK ? ca_find(&ca, AUTHORITY_USER) : NULL;
    bool refused = own && ca_is_valid(&ca, own) &&
                   slice_has_prefix(buf_slice(&t->a->client_basis), slice_str(own->cert));
    ca_close(&ca);
    return refused;
}

/* A client with several endpoints reports a refusal only if all fail, so a removed member that
 * still runs on this machine would hide it. The loopback address is tried last, because a copy of
 * the directory may be on a member that it does not know of. */
static enum rc try_each_alone(struct turn *t)
{
    /* Another process may have just revoked and replaced the certificate. */
    bool again = t->cluster.endpoints.n > 1 || strstr(t->a->connect_error.text, REVOKED);
    struct texts urls = again ? t->cluster.endpoints : (struct texts){0};
    enum rc rc = RC_TIMEOUT;
    if (!texts_contain(t->cluster.endpoints, LOCAL_URL))
        texts_add(&urls, &t->calls.arena, LOCAL_URL);
    /* No sshd accepts a new CA until the attendant has published it through the local member. */
    for (size_t i = 0; t->a->has_route && i < t->cluster.endpoints.n; i++) {
        const char *url =
            turn_printf(t, "https://127.0.0.1%s", strrchr(t->cluster.endpoints.v[i], ':'));
        if (!texts_contain(urls, url))
            texts_add(&urls, &t->calls.arena, url);
    }
    t->calls.timeout_ms = DIAL_MS;
    for (size_t i = 0; i < urls.n && rc == RC_TIMEOUT && !is_refused(t); i++) {
        rc = update_client(t, &(struct texts){&urls.v[i], 1});
        if (rc == RC_OK)
            rc = turn_list_members(t);
    }
    t->calls.timeout_ms = 0;
    return rc;
}

enum rc turn_connect(struct turn *t)
{
    struct err *err = t->err;
    struct err why = {0};
    t->err = &why;
    enum rc rc = publish_renew(t);
    if (rc == RC_OK)
        rc = update_client(t, &t->cluster.endpoints);
    if (rc == RC_OK)
        rc = turn_list_members(t);
    if (rc == RC_TIMEOUT)
        rc = try_each_alone(t);
    if (rc != RC_OK && rc != RC_CANCELED && is_refused(t)) {
        why = (struct err){0};
        rc = seal_superseded(t, "the cluster refuses its certificate as revoked, as it does after "
                                "a recovery elsewhere");
    }
    if (rc == RC_OK)
        rc = seal_check_holder(t);
    if (rc == RC_OK && !t->a->admitted) {
        t->a->admitted = true;
        t->a->renewed_bytes = 0;
        rc = publish_renew(t);
    }
    t->err = err;
    if (rc == RC_PERMISSION && t->calls.status.code == GRPC_PERMISSION_DENIED)
        return err_set(err, rc,
                       "the CA's user %s was deleted, or lacks the role root. To restore it, run: "
                       "moat ctl user add --no-password %s; moat ctl user grant-role %s root",
                       AUTHORITY_USER, AUTHORITY_USER, AUTHORITY_USER);
    return rc == RC_OK ? rc : err_set(err, rc, "%s", why.text);
}

/* ---- Sentences ---- */

/* A sentence may quote a newcomer, so control characters are escaped. */
static const char *keep_sentence(struct turn *t, const char *fmt, va_list args) PRINTF(2, 0);
static const char *keep_sentence(struct turn *t, const char *fmt, va_list args)
{
    AUTO(mem_free_at) char *text = mem_vprintf(fmt, args);
    char shown[2 * ERR_TEXT_MAX];
    text_show(slice_str(text), shown, sizeof(shown));
    return arena_string(&t->calls.arena, slice_str(shown));
}

const char *turn_printf(struct turn *t, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    AUTO(mem_free_at) char *text = mem_vprintf(fmt, args);
    va_end(args);
    return arena_string(&t->calls.arena, slice_str(text));
}

enum rc turn_note(struct turn *t, struct invitation *i, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    const char *text = keep_sentence(t, fmt, args);
    va_end(args);
    if (i->history.n >= HISTORY_MAX) {
        i->history = (struct texts){i->history.v + 1, i->history.n - 1};
        i->history_dropped++;
    }
    texts_add(&i->history, &t->calls.arena, text);
    return invitation_save(t->a->opt.dir, i, t->err);
}

void turn_report(const struct turn *t, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    AUTO(mem_free_at) char *text = mem_vprintf(fmt, args);
    va_end(args);
    if (t->a->opt.report)
        t->a->opt.report(t->a->opt.arg, &(struct attendant_event){ATTENDANT_PUBLISHED, "", text});
}
