/* step - what every turn of an attendant needs: the CA directory, a connection, and the lock. */
#include "core/base/fd.h"
#include "core/base/mem.h"
#include "core/base/secret.h"
#include "core/base/text.h"
#include "core/os/atomic_file.h"
#include "core/os/lock.h"
#include "core/os/process.h"
#include "pki/ca/revoke.h"
#include "setup/attendant/inner.h"
#include "ssh/client/bastion.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#define DIAL_MS      1000u /* before the next endpoint is tried */
#define LOCAL_URL    "https://127.0.0.1:2379"
#define REVOKED      "tls: revoked certificate"
#define LOCK_WAIT_MS 60000u
#define LOCK_POLL_MS 10u
#define HISTORY_MAX  64u /* sentences that an invitation keeps */

enum rc step_begin(struct step *s, struct attendant *a, struct err *err)
{
    *s = (struct step){.a = a,
                       .err = err,
                       .owner = ca_owner_enter(a->opt.dir),
                       .calls.retry = CALLS_RETRY_UNAVAILABLE,
                       .now_s = calls_now_s(),
                       .lock_fd = -1};
    /* A process that Ctrl-Z suspends while it holds the lock would stop all attendants. */
    process_mask_signal(SIG_BLOCK, SIGTSTP);
    return cluster_file_read(a->opt.dir, &s->calls.arena, &s->cluster, err);
}

enum rc step_end(struct step *s, enum rc rc)
{
    if (rc == RC_TIMEOUT) { /* the member may hang with its connection open */
        client_free(s->a->client);
        s->a->client = NULL;
        s->a->first_endpoint++;
    }
    if (s->lock_fd >= 0)
        close(s->lock_fd);
    invitations_fini(&s->list);
    arena_wipe(&s->calls.arena);
    calls_fini(&s->calls);
    ca_owner_leave(&s->owner);
    process_mask_signal(SIG_UNBLOCK, SIGTSTP);
    return rc;
}

/* ---- The CA directory ---- */

/* The directory may have been moved, or its disk removed. It must not be created again. */
static enum rc check_present(struct step *s)
{
    const char *dir = s->a->opt.dir;
    if (access(dir, F_OK) == 0 || errno != ENOENT)
        return RC_OK;
    return err_set(s->err, RC_NOT_FOUND,
                   "there is no CA in %s any more: put the directory back, or run `moat pki "
                   "attend` where the CA is now",
                   dir);
}

static enum rc open_ca(struct step *s, struct ca_dir *ca, enum chain_log_mode mode, int64_t now_s)
{
    struct err why = {0};
    enum rc rc = ca_open(ca, s->a->opt.dir, mode, now_s, &why);
    if (rc == RC_OK)
        return RC_OK;
    return check_present(s) == RC_OK ? err_set(s->err, rc, "%s", why.text) : RC_NOT_FOUND;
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
enum rc step_unlock_ca(struct step *s, struct ca_dir *ca)
{
    struct attendant *a = s->a;
    if (use_decrypted_keys(a, ca))
        return RC_OK;
    enum rc rc = ca_unlock(ca, a->opt.passphrase, s->err);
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

enum rc step_open_ca(struct step *s, struct ca_dir *ca)
{
    enum rc rc = open_ca(s, ca, CHAIN_LOG_WRITE, calls_now_s());
    return rc == RC_OK ? step_unlock_ca(s, ca) : rc;
}

enum rc step_close_ca(struct step *s, struct ca_dir *ca, enum rc rc)
{
    if (rc == RC_OK)
        rc = ca_finish(ca, s->err);
    ca_close(ca);
    return rc;
}

enum rc step_read_ca(struct step *s, struct ca_dir *ca)
{
    return open_ca(s, ca, CHAIN_LOG_READ, calls_now_s());
}

enum rc step_save_cluster(struct step *s)
{
    struct ca_dir ca;
    struct cluster_file stored = {0};
    enum rc rc = open_ca(s, &ca, CHAIN_LOG_WRITE, s->now_s);
    if (rc == RC_OK)
        rc = cluster_file_read(s->a->opt.dir, &s->calls.arena, &stored, s->err);
    s->cluster.founded = s->cluster.founded || stored.founded;
    s->cluster.names = stored.names;
    if (rc == RC_OK)
        rc = cluster_file_write(&ca, &s->cluster, s->err);
    ca_close(&ca);
    return rc;
}

enum rc step_lock(struct step *s, bool wait)
{
    const char *path = step_printf(s, "%s/invitations/lock", s->a->opt.dir);
    uint64_t deadline_ns = blocking_deadline(LOCK_WAIT_MS);
    /* If the CA was just moved, its path may be an empty directory in which a recovery begins. */
    AUTO(fd_close_at) int dir = open(s->a->opt.dir, O_PATH | O_CLOEXEC);
    struct stat st;
    bool made = dir >= 0 && fstatat(dir, CA_CLUSTER_FILE, &st, 0) == 0 &&
                (mkdirat(dir, "invitations", 0700) == 0 || errno == EEXIST);
    int fd = made ? openat(dir, "invitations/lock", O_RDWR | O_CREAT | O_CLOEXEC, 0600) : -1;
    enum rc rc = fd < 0 ? rc_of_errno(errno) : RC_OK;
    if (fd < 0)
        return check_present(s) != RC_OK
                   ? RC_NOT_FOUND
                   : err_set(s->err, rc, "cannot open %s: %s", path, rc_text(rc));
    /* The loop must run during the wait, for the connections and for a signal to stop. */
    while (rc == RC_OK &&
           (rc = lock_take(fd, path, LOCK_EXCLUSIVE, LOCK_NO_WAIT, s->err)) == RC_LOCKED && wait) {
        if (blocking_now_ns() >= deadline_ns)
            rc = err_set(s->err, RC_LOCKED,
                         "another process has locked %s for %u s: continue or end that process",
                         path, LOCK_WAIT_MS / 1000);
        else
            rc = calls_pause(&s->a->loop, blocking_deadline(LOCK_POLL_MS));
    }
    if (rc != RC_OK) {
        close(fd);
        return rc;
    }
    s->lock_fd = fd;
    s->now_s = calls_now_s();
    return invitations_load(s->a->opt.dir, &s->list, s->err);
}

/* ---- The connection ---- */

static void on_trouble(void *arg, const char *sentence)
{
    struct attendant *a = arg;
    a->connect_error = (struct err){0};
    err_set(&a->connect_error, RC_TIMEOUT, "%s", sentence);
}

static enum rc follow_route(struct step *s, struct slice key, struct err *err)
{
    struct attendant *a = s->a;
    const struct route route = route_read(a->opt.dir, &s->calls.arena);
    if (!route.active)
        return RC_OK;
    AUTO(buf_fini) struct buf cert = {0};
    AUTO(ca_close) struct ca_dir ca;
    enum rc rc = step_read_ca(s, &ca);
    if (rc == RC_OK)
        rc = step_unlock_ca(s, &ca);
    if (rc == RC_OK && ca_find(&ca, AUTHORITY_USER))
        forwarding_certify(&ca, ca_find(&ca, AUTHORITY_USER), &cert);
    if (rc == RC_OK)
        rc = identity_set_ssh(&a->ssh_identity, buf_slice(&cert), key,
                              route_hosts_text(&route, &s->calls.arena), err);
    if (rc != RC_OK || a->has_route)
        return rc;
    /* The directory may be an older copy, which gets the current route from the cluster. */
    const struct bastion_options ssh = {
        .url = identity_member_url(&a->ssh_identity), .unattended = true, .accepts_unlisted = true};
    a->has_route = true;
    return bastion_open(a->loop.io, &ssh, err);
}

static enum rc open_client(struct step *s, const struct texts *urls, struct slice cert,
                           struct slice servers, struct err *err)
{
    struct attendant *a = s->a;
    AUTO(secret_buf_fini) struct buf key = {0};
    struct slice *endpoints = arena_alloc(&s->calls.arena, urls->n * sizeof(*endpoints));
    for (size_t i = 0; i < urls->n; i++)
        endpoints[i] = slice_str(urls->v[(a->first_endpoint + i) % urls->n]);
    client_free(a->client);
    a->client = NULL;
    a->connect_error = (struct err){0};
    identity_close(&a->identity);
    enum rc rc = atomic_file_read(
        step_printf(s, "%s/issued/" AUTHORITY_USER "/key.pem", a->opt.dir), &key, err);
    if (rc == RC_OK)
        rc = identity_open(&a->identity, (struct slice[]){cert, buf_slice(&key), servers}, err);
    if (rc == RC_OK)
        rc = follow_route(s, buf_slice(&key), err);
    if (rc != RC_OK)
        return rc;
    const struct tls_options files = identity_options(&a->identity);
    const struct client_options opt = {.endpoints = endpoints,
                                       .endpoints_n = urls->n,
                                       .tls = client_tls_new(&files, err),
                                       .dial_timeout_ms = DIAL_MS,
                                       .trouble = on_trouble,
                                       .arg = a};
    if (opt.tls)
        a->client = client_new(route_cluster_loop(s), &opt);
    return opt.tls ? RC_OK : RC_INVALID;
}

/* The client is made again when the certificate, the trusted CAs, the endpoints or the route have
 * changed. */
static enum rc load_client(struct step *s, const struct texts *urls, struct err *err)
{
    struct attendant *a = s->a;
    AUTO(buf_fini) struct buf basis = {0};
    enum rc rc = atomic_file_read(
        step_printf(s, "%s/issued/" AUTHORITY_USER "/cert.pem", a->opt.dir), &basis, err);
    size_t cert_n = basis.n;
    if (rc == RC_OK)
        rc = atomic_file_read(step_printf(s, "%s/servers.pem", a->opt.dir), &basis, err);
    size_t servers_n = basis.n - cert_n;
    for (size_t i = 0; i < urls->n; i++)
        buf_append_str(&basis, urls->v[i]);
    (void)!atomic_file_read(step_printf(s, "%s/" ROUTE_FILE, a->opt.dir), &basis, NULL);
    if (rc == RC_OK && (!a->client || !slice_eq(buf_slice(&basis), buf_slice(&a->client_basis)))) {
        rc = open_client(s, urls, slice_of(basis.p, cert_n), slice_of(basis.p + cert_n, servers_n),
                         err);
        buf_clear(&a->client_basis);
        buf_append_slice(&a->client_basis, buf_slice(&basis));
    }
    s->calls.client = a->client;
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
static enum rc update_client(struct step *s, const struct texts *urls)
{
    const char *dir = s->a->opt.dir;
    bool renewing = access(step_printf(s, "%s/" CA_NEXT_KEY_PATH, dir, AUTHORITY_USER), F_OK) == 0;
    if (!renewing && load_client(s, urls, &(struct err){0}) == RC_OK)
        return RC_OK;
    AUTO(ca_close) struct ca_dir ca;
    struct err why = {0};
    enum rc rc = open_ca(s, &ca, CHAIN_LOG_WRITE, s->now_s);
    if (rc != RC_OK || (rc = load_client(s, urls, &why)) == RC_OK)
        return rc;
    s->a->renewed_bytes = 0;                        /* the next turn replaces a deleted key */
    enum rc updated = ca_update_files(&ca, s->err); /* ca_open does not report a full disk */
    if (updated != RC_OK)
        return updated;
    if (!has_own_key(&ca))
        return err_set(s->err, rc,
                       "%s/issued/" AUTHORITY_USER "/key.pem is unreadable, or does not match the "
                       "attendant's certificate: delete that file to get a new key",
                       dir);
    return err_set(s->err, rc, "%s", why.text);
}

static enum rc explain_unreachable(struct step *s)
{
    const struct err *why = &s->a->connect_error;
    const struct texts *urls = &s->cluster.endpoints;
    if (!*why->text)
        return err_set(s->err, RC_TIMEOUT,
                       "the cluster at %s does not serve requests, probably because it has no "
                       "quorum: start the members that are down, or run `moat doctor`",
                       urls->v[s->a->first_endpoint % urls->n]);
    return err_set(s->err, RC_TIMEOUT,
                   "cannot reach the cluster (%.250s): start its members, or correct their URLs in "
                   "%s/" CA_CLUSTER_FILE,
                   why->text, s->a->opt.dir);
}

/* Learners do not serve the attendant. The URLs that are known keep their order, so the first
 * member, which is usually on this machine, is tried first. */
static enum rc update_endpoints(struct step *s)
{
    const struct texts old = s->cluster.endpoints;
    struct arena *arena = &s->calls.arena;
    struct texts current = {0};
    struct texts ordered = {0};
    struct address address;
    for (size_t i = 0; i < s->members.members_n; i++) {
        const struct pb_member *m = &s->members.members[i];
        for (size_t k = 0; k < m->client_urls_n && !m->is_learner && current.n < TEXTS_MAX; k++) {
            const char *url = arena_string(arena, m->client_urls[k]);
            if (grant_parse_url(url, &address, NULL) == RC_OK && !texts_contain(current, url))
                texts_add(&current, arena, url);
        }
    }
    for (size_t i = 0; i < old.n; i++)
        if (texts_contain(current, old.v[i]) && !texts_contain(ordered, old.v[i]))
            texts_add(&ordered, arena, old.v[i]);
    if (current.n == 0 || (ordered.n == old.n && ordered.n == current.n))
        return RC_OK;
    for (size_t i = 0; i < current.n; i++)
        if (!texts_contain(ordered, current.v[i]))
            texts_add(&ordered, arena, current.v[i]);
    s->cluster.endpoints = ordered;
    return step_save_cluster(s);
}

enum rc step_list_members(struct step *s)
{
    struct pb_member_list_response list = {0};
    enum rc rc =
        calls_run(&s->calls, METHOD_MEMBER_LIST, &(struct pb_member_list_request){true}, &list);
    if (rc == RC_TIMEOUT)
        return explain_unreachable(s);
    if (rc != RC_OK)
        return calls_explain(&s->calls, rc, "list the cluster's members", s->err);
    s->members = list;
    s->a->connect_error = (struct err){0};
    s->a->learners = 0;
    for (size_t i = 0; i < list.members_n; i++)
        s->a->learners += list.members[i].is_learner;
    s->a->voters = list.members_n - s->a->learners;
    return update_endpoints(s);
}

/* `moat pki revoke moat-ca` in this directory only replaces the attendant's certificate. */
static bool is_refused(struct step *s)
{
    struct ca_dir ca;
    if (!strstr(s->a->connect_error.text, REVOKED))
        return false;
    const struct issued *own = step_read_ca(s, &ca) == RC_OK ? ca_find(&ca, AUTHORITY_USER) : NULL;
    bool refused = own && ca_is_valid(&ca, own) &&
                   slice_has_prefix(buf_slice(&s->a->client_basis), slice_str(own->cert));
    ca_close(&ca);
    return refused;
}

/* A client with several endpoints reports a refusal only if all fail, so a removed member that
 * still runs on this machine would hide it. The loopback address is tried last, because a copy of
 * the directory may be on a member that it does not know of. */
static enum rc try_each_alone(struct step *s)
{
    /* Another process may have just revoked and replaced the certificate. */
    bool again = s->cluster.endpoints.n > 1 || strstr(s->a->connect_error.text, REVOKED);
    struct texts urls = again ? s->cluster.endpoints : (struct texts){0};
    enum rc rc = RC_TIMEOUT;
    if (!texts_contain(s->cluster.endpoints, LOCAL_URL))
        texts_add(&urls, &s->calls.arena, LOCAL_URL);
    /* No sshd accepts a new CA until the attendant has published it through the local member. */
    for (size_t i = 0; s->a->has_route && i < s->cluster.endpoints.n; i++) {
        const char *url =
            step_printf(s, "https://127.0.0.1%s", strrchr(s->cluster.endpoints.v[i], ':'));
        if (!texts_contain(urls, url))
            texts_add(&urls, &s->calls.arena, url);
    }
    s->calls.timeout_ms = DIAL_MS;
    for (size_t i = 0; i < urls.n && rc == RC_TIMEOUT && !is_refused(s); i++) {
        rc = update_client(s, &(struct texts){&urls.v[i], 1});
        if (rc == RC_OK)
            rc = step_list_members(s);
    }
    s->calls.timeout_ms = 0;
    return rc;
}

enum rc step_connect(struct step *s)
{
    struct err *err = s->err;
    struct err why = {0};
    s->err = &why;
    enum rc rc = publish_renew(s);
    if (rc == RC_OK)
        rc = update_client(s, &s->cluster.endpoints);
    if (rc == RC_OK)
        rc = step_list_members(s);
    if (rc == RC_TIMEOUT)
        rc = try_each_alone(s);
    if (rc != RC_OK && rc != RC_CANCELED && is_refused(s)) {
        why = (struct err){0};
        rc = seal_superseded(s, "the cluster refuses its certificate as revoked, as it does after "
                                "a recovery elsewhere");
    }
    if (rc == RC_OK)
        rc = seal_check_holder(s);
    if (rc == RC_OK && !s->a->admitted) {
        s->a->admitted = true;
        s->a->renewed_bytes = 0;
        rc = publish_renew(s);
    }
    s->err = err;
    if (rc == RC_PERMISSION && s->calls.status.code == GRPC_PERMISSION_DENIED)
        return err_set(err, rc,
                       "the CA's user %s was deleted, or lacks the role root. To restore it, run: "
                       "moat ctl user add --no-password %s; moat ctl user grant-role %s root",
                       AUTHORITY_USER, AUTHORITY_USER, AUTHORITY_USER);
    return rc == RC_OK ? rc : err_set(err, rc, "%s", why.text);
}

/* ---- Sentences ---- */

/* A sentence may quote a newcomer, so control characters are escaped. */
static const char *keep_sentence(struct step *s, const char *fmt, va_list args) PRINTF(2, 0);
static const char *keep_sentence(struct step *s, const char *fmt, va_list args)
{
    AUTO(mem_free_at) char *text = mem_vprintf(fmt, args);
    char shown[2 * ERR_TEXT_MAX];
    text_show(slice_str(text), shown, sizeof(shown));
    return arena_string(&s->calls.arena, slice_str(shown));
}

const char *step_printf(struct step *s, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    AUTO(mem_free_at) char *text = mem_vprintf(fmt, args);
    va_end(args);
    return arena_string(&s->calls.arena, slice_str(text));
}

enum rc step_note(struct step *s, struct invitation *i, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    const char *text = keep_sentence(s, fmt, args);
    va_end(args);
    if (i->history.n >= HISTORY_MAX) {
        i->history = (struct texts){i->history.v + 1, i->history.n - 1};
        i->history_dropped++;
    }
    texts_add(&i->history, &s->calls.arena, text);
    return invitation_save(s->a->opt.dir, i, s->err);
}

void step_report(const struct step *s, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    AUTO(mem_free_at) char *text = mem_vprintf(fmt, args);
    va_end(args);
    if (s->a->opt.report)
        s->a->opt.report(s->a->opt.arg, &(struct attendant_event){ATTENDANT_PUBLISHED, "", text});
}
