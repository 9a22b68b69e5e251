/* Applies a change to an account's files: parses them, then rechecks each of the account's sessions
 * and endpoints. The old keys stay in effect until the new ones are parsed. */
#include "core/base/mem.h"
#include "ssh/hub/inner.h"
#include "ssh/proto/cert.h"

/* If the account's files change again during an update, the running update stops rechecking
 * endpoints after this long. The next update must start soon, because the new change may remove a
 * key. */
#define ENDPOINTS_MS 1000u

enum stage { TO_PARSE, TO_INSTALL, NOTES, SESSIONS, ENDPOINTS, FINISHED };

/* The result of authorizing an endpoint's owner while that owner is not connected. It is cached,
 * because consecutive endpoints usually have the same owner. */
struct absence {
    struct buf question; /* cache key: all inputs of the authorization */
    struct buf line;     /* the endpoint's saved record, in the format of names.h */
    struct buf blob;
    bool is_listed;
    enum rc rc;
    struct permit_login login;
};

struct update {
    struct hub_job job;
    struct account *account;
    enum stage stage;
    struct sshconf_server *server;
    struct permit_account entry; /* zero if the account no longer exists */
    struct sshconf_files files;
    struct permit_keys *keys; /* the new keys; after install(), the old keys */
    bool is_large;
    struct list clients, endpoints; /* entries not yet rechecked */
    uint64_t endpoints_ns;          /* when the recheck of the endpoints began */
    struct endpoint *absent;        /* the endpoint whose disconnected owner is being checked */
    struct absence absence;
    uint64_t now_s;
    const struct sshconf_note *note; /* the next warning or note from the parser to log */
};

static struct update *update_of(struct hub_job *job)
{
    return CONTAINER_OF(job, struct update, job);
}

/* ---- Parsing and installing keys ---- */

static void parse(struct hub_job *job)
{
    struct update *u = update_of(job);
    u->keys = u->entry.name ? permit_keys_new(u->server, &u->entry, &u->files) : NULL;
    sshconf_files_fini(&u->files);
}

static void free_old_keys(struct hub_job *job)
{
    permit_keys_free(update_of(job)->keys);
}

static void install(struct update *u)
{
    struct account *a = u->account;
    struct permit_keys *old_keys = a->keys;
    bool was_large = a->is_large;
    a->keys = u->keys;
    a->version++;
    a->is_large = u->is_large;
    u->keys = old_keys;
    u->is_large = was_large;
    permit_account_fini(&a->entry);
    a->entry = u->entry;
    u->note = a->keys ? permit_keys_notes(a->keys)->first : NULL;
    list_move_all(&u->clients, &a->clients);
    list_move_all(&u->endpoints, &a->endpoints);
}

/* Log the next warning or note that parsing the key files produced. Return false if none is
 * left. */
static bool log_note(struct update *u)
{
    if (!u->note)
        return false;
    struct sshconf_note one = *u->note;
    u->note = one.next;
    one.next = NULL;
    hub_log_notes(&u->account->hub->log, &(struct sshconf_notes){&one});
    return true;
}

/* ---- Sessions and endpoints ---- */

static void check_session(struct update *u)
{
    struct list *item = u->clients.next;
    list_remove(item);
    struct client_conn *cc = CONTAINER_OF(item, struct client_conn, in_account);
    list_add_tail(&u->account->clients, item);
    tenant_limit(cc->tenant);
    work_add_before(&u->job, login_review(cc));
}

static void ask_about(void *arg, const struct name *name, bool taken)
{
    struct update *u = arg;
    struct absence *absence = &u->absence;
    const struct permit_keys *keys = u->account->keys;
    struct permit_attempt attempt = {{.blob = buf_slice(&absence->blob)},
                                     name->address,
                                     name->local_address,
                                     name->local_port,
                                     u->now_s};
    struct ssh_cert cert;
    (void)taken;
    /* Check an expired certificate as of its last valid second, so that a device that renews late
     * keeps its published port. */
    if (ssh_cert_parse(attempt.key.blob, &cert, NULL) == RC_OK && u->now_s >= cert.until_s)
        attempt.now_s = cert.until_s - 1;
    permit_login_fini(&absence->login);
    absence->is_listed = keys && (permit_keys_have(keys, name->owner) ||
                                  (*name->ca && permit_keys_have(keys, name->ca)));
    absence->rc =
        account_authorize(u->account, attempt, &absence->login, &(struct permit_refusal){0});
}

static void authorize_absent(struct hub_job *job)
{
    (void)names_parse_line(buf_slice(&update_of(job)->absence.line), ask_about, update_of(job));
}

static void write_question(void *out, const struct name *name, bool taken)
{
    (void)taken;
    buf_printf(out, "%s\t%s\t%s\t%s\t%u\t", name->owner, name->ca, name->address,
               name->local_address, name->local_port);
    buf_append_slice(out, name->blob);
}

static void take_blob(void *out, const struct name *name, bool taken)
{
    (void)taken;
    buf_append_slice(out, name->blob);
}

static enum job_next check_endpoint(struct update *u)
{
    struct absence *absence = &u->absence;
    struct list *item = u->endpoints.next;
    list_remove(item);
    struct endpoint *e = CONTAINER_OF(item, struct endpoint, in_account);
    AUTO(buf_fini) struct buf before = {0};
    list_add_tail(&u->account->endpoints, item);
    tenant_limit(e->owner);
    if (!listen_review(e))
        return JOB_AGAIN;
    u->absent = e;
    e->refs++;
    before = absence->question;
    absence->question = (struct buf){0};
    (void)names_parse_line(buf_slice(&e->line), write_question, &absence->question);
    if (slice_eq(buf_slice(&before), buf_slice(&absence->question)))
        return JOB_AGAIN;
    buf_clear(&absence->line);
    buf_append_slice(&absence->line, buf_slice(&e->line));
    buf_clear(&absence->blob);
    if (e->credential)
        buf_append_slice(&absence->blob, buf_slice(&e->credential->blob));
    else
        (void)names_parse_line(buf_slice(&e->line), take_blob, &absence->blob);
    u->now_s = hub_now_s(u->account->hub);
    u->job.run = authorize_absent;
    return account_authorize_where(u->account, buf_slice(&absence->blob));
}

static void apply_absent(struct update *u)
{
    struct endpoint *e = u->absent;
    const struct absence *absence = &u->absence;
    bool is_away = !list_empty(&e->link) && list_empty(&e->claims) && !e->hub->stopping;
    const struct permit_keys *keys = u->account->keys;
    e->until_s = absence->rc == RC_OK ? absence->login.until_s : 0;
    e->version = u->account->version;
    /* Release the endpoint if its owner's key was removed. Keep it if the key file has no keys at
     * all, because that file is probably being rewritten. */
    if (is_away && !absence->is_listed && !(keys && permit_keys_are_blank(keys, e->file)))
        listen_release(e, "the key that owned the tunnel endpoint is no longer authorized");
    else if (is_away && absence->rc == RC_OK)
        listen_review_absent(e, &absence->login);
    endpoint_drop(e);
    u->absent = NULL;
}

static bool has_endpoints(const struct update *u)
{
    const struct hub *hub = u->account->hub;
    return !list_empty(&u->endpoints) && !hub->stopping &&
           (!u->account->update || hub_ms_since(hub, u->endpoints_ns) < ENDPOINTS_MS);
}

/* Return the unchecked endpoints to the front of the account's list, so that the next update checks
 * them first. */
static void end_endpoints(struct update *u)
{
    list_move_all(&u->endpoints, &u->account->endpoints);
    list_move_all(&u->account->endpoints, &u->endpoints);
    buf_fini(&u->absence.question);
    buf_fini(&u->absence.line);
    buf_fini(&u->absence.blob);
    permit_login_fini(&u->absence.login);
}

/* ---- The job ---- */

static enum job_next step(struct hub_job *job)
{
    struct update *u = update_of(job);
    struct account *a = u->account;
    switch (u->stage) {
    case TO_PARSE:
        a->update = NULL;
        u->stage = TO_INSTALL;
        job->run = parse;
        return u->is_large ? JOB_RUN_ON_THREAD : JOB_RUN_HERE;
    case TO_INSTALL:
        install(u);
        u->stage = NOTES;
        return JOB_AGAIN;
    case NOTES:
        u->stage = log_note(u) ? NOTES : SESSIONS;
        return JOB_AGAIN;
    case SESSIONS:
        if (list_empty(&u->clients))
            u->stage = ENDPOINTS;
        else
            check_session(u);
        u->endpoints_ns = env_now_ns(a->hub->env);
        return JOB_AGAIN;
    case ENDPOINTS:
        if (u->absent)
            apply_absent(u);
        if (has_endpoints(u))
            return check_endpoint(u);
        end_endpoints(u);
        u->stage = FINISHED;
        job->run = free_old_keys;
        return u->is_large ? JOB_RUN_ON_THREAD : JOB_RUN_HERE;
    case FINISHED:
        break;
    }
    if (u->server == a->hub->config.server || !a->keys)
        account_reload_done(a);
    sshconf_server_free(u->server);
    return JOB_DONE;
}

void update_account(struct hub *hub, const char *name, struct permit_account *entry,
                    struct sshconf_files *files)
{
    struct account *a = account_find(hub, name);
    if (!a || hub->stopping)
        return;
    struct update *u = a->update;
    if (!u) {
        u = a->update = mem_alloc(sizeof(*u));
        *u = (struct update){.job.step = step, .account = a};
        list_init(&u->clients);
        list_init(&u->endpoints);
        work_add_urgent(a, &u->job);
    }
    /* Replace any files that are still waiting to be parsed, so that frequent changes do not build
     * up a queue. */
    sshconf_server_free(u->server);
    permit_account_fini(&u->entry);
    sshconf_files_fini(&u->files);
    u->server = sshconf_server_share(hub->config.server);
    u->files = *files;
    u->is_large = files->record.n > PERMIT_QUICK_BYTES;
    *files = (struct sshconf_files){0};
    if (entry) {
        u->entry = *entry;
        *entry = (struct permit_account){0};
    }
}
