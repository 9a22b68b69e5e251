#include "setup/node/first_store.h"

#include "setup/authority/accounts.h"
#include "setup/connect/connection.h"
#include "setup/node/data.h"
#include "setup/node/paths.h"
#include "setup/node/takeover.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#define CALL_MS  10000u
#define START_MS 10u /* between two looks for the server's socket */

struct session {
    struct node *n;
    struct slice url;
    struct connection link;
};

static const char *staging_dir(struct node *n)
{
    return setup_text(n->s, "%s/prepared-by-setup", n->places.data);
}

enum rc first_store_fork(struct first_store *f, struct node *n)
{
    struct setup *s = n->s;
    const struct plan *p = &n->plan;
    const char *peer_url = plan_url(s, p, p->peer_port);
    char *const argv[] = {
        setup_text(s, "--name=%s", p->name),
        setup_text(s, "--data-dir=%s", p->adopt ? n->places.data : staging_dir(n)),
        setup_text(s, "--advertise-client-urls=%s", plan_url(s, p, p->client_port)),
        setup_text(s, "--initial-advertise-peer-urls=%s", peer_url),
        setup_text(s, "--initial-cluster=%s=%s", p->name, peer_url),
        setup_text(s, "--quota-backend-bytes=%lld", (long long)p->quota_bytes),
        setup_text(s, "--initial-cluster-token=%s", p->cluster_token)};
    enum conf_action action;
    *f = (struct first_store){0};
    node_data_await_unlocked(n);
    enum rc rc = path_delete(n, staging_dir(n));
    if (rc == RC_OK)
        rc = conf_load(ARRAY_LEN(argv), argv, (char *const[]){NULL}, &f->conf, &action, &s->err);
    if (rc != RC_OK)
        return rc;
    account_enter(&n->account);
    rc = temp_server_open(&f->server, &f->conf, &s->err);
    account_leave(&n->account);
    return rc;
}

/* ---- Requests to the temporary server ---- */

static enum rc session_open(struct session *c, struct first_store *f, struct node *n)
{
    *c = (struct session){.n = n, .url = slice_str(f->server.url)};
    const struct connect_settings to = {
        .endpoints = &c->url, .endpoints_n = 1, .timeout_ms = CALL_MS};
    return connect_open(&c->link, &to, &n->s->err);
}

static void session_close(struct session *c)
{
    connect_close(&c->link);
}

static enum rc call(struct session *c, enum wire_method_id m, const void *request, void *response,
                    struct err *err)
{
    struct setup *s = c->n->s;
    AUTO(buf_fini) struct buf text = {0};
    if (calls_run_in(&c->link.calls, m, request, &s->arena, response) == RC_OK)
        return RC_OK;
    client_status_print(&c->link.calls.status, &text);
    return err_set(err, RC_IO, "cannot prepare the data in %s: %s", c->n->places.data,
                   arena_string(&s->arena, buf_slice(&text)));
}

static bool needs_login(const struct session *c)
{
    return client_status_is(&c->link.calls.status, ETCD_USER_EMPTY);
}

static enum rc refuse_cluster(struct node *n, size_t members)
{
    return err_set(&n->s->err, RC_UNSUPPORTED,
                   "cannot adopt %s: it belongs to a cluster of %zu members, and --adopt accepts "
                   "only a single server's data",
                   n->places.data, members);
}

static enum rc refuse_auth(struct node *n)
{
    setup_advise(n->s,
                 "Start the server as before, run this, and repeat the command. The users and "
                 "roles are kept.");
    setup_advise(n->s, "  moat ctl --user root auth disable");
    return err_set(&n->s->err, RC_UNSUPPORTED,
                   "cannot adopt %s while its authentication is enabled", n->places.data);
}

/* After a crash, only a server that has replayed the WAL knows the settings. */
static enum rc check_adoptable(struct session *c)
{
    struct pb_member_list_response list;
    struct pb_range_response keys;
    struct err why = {0};
    enum rc rc = call(c, METHOD_MEMBER_LIST, &(struct pb_member_list_request){0}, &list, &why);
    if (rc == RC_OK && list.members_n != 1)
        return refuse_cluster(c->n, list.members_n);
    if (rc == RC_OK)
        rc = call(c, METHOD_RANGE, &(struct pb_range_request){.key = SLICE_LIT("a")}, &keys, &why);
    if (rc == RC_OK)
        return RC_OK;
    return needs_login(c) ? refuse_auth(c->n) : err_set(&c->n->s->err, rc, "%s", why.text);
}

enum rc first_store_check_adoption(struct node *n)
{
    const struct inspect_summary found = node_data_summarize(n);
    if (found.members > 1)
        return refuse_cluster(n, found.members);
    return found.auth_enabled ? refuse_auth(n) : RC_OK;
}

/* A server that root has run leaves files that the service's account cannot open. */
static enum rc check_owner(struct node *n)
{
    struct setup *s = n->s;
    const char *home = node_data_path(n);
    const char *const paths[] = {n->places.data, home, setup_text(s, "%s/db", home),
                                 setup_text(s, "%s/wal", home)};
    const char *denied = NULL;
    account_enter(&n->account);
    for (size_t i = 0; i < ARRAY_LEN(paths) && !denied; i++)
        if (faccessat(AT_FDCWD, paths[i], R_OK | W_OK, AT_EACCESS) != 0 && errno == EACCES)
            denied = paths[i];
    account_leave(&n->account);
    if (!denied)
        return RC_OK;
    setup_advise(s, "Give the data to that account, and repeat the command:");
    setup_advise(s, "  chown -R %s: %s", n->account.name, setup_word(s, n->places.data));
    return err_set(&s->err, RC_PERMISSION, "the server's account %s cannot write to %s",
                   n->account.name, denied);
}

enum rc first_store_open(struct first_store *f, struct node *n)
{
    enum rc rc = n->plan.adopt && n->account.name ? check_owner(n) : RC_OK;
    if (rc == RC_OK)
        rc = first_store_fork(f, n);
    return rc == RC_OK ? first_store_start(f, n) : rc;
}

enum rc first_store_start(struct first_store *f, struct node *n)
{
    const char *socket_path = f->server.url + strlen("unix://");
    temp_server_start(&f->server);
    while (access(socket_path, F_OK) != 0) {
        if (!temp_server_is_alive(&f->server))
            return err_set(&n->s->err, RC_IO,
                           "cannot prepare the data in %s; fix the cause that is printed above, "
                           "and repeat this command",
                           n->places.data);
        setup_sleep_ms(START_MS);
    }
    if (!n->plan.adopt || plan_is_preparing_data(&n->plan))
        return RC_OK;
    AUTO(session_close) struct session c = {0};
    enum rc rc = session_open(&c, f, n);
    return rc == RC_OK ? check_adoptable(&c) : rc;
}

void first_store_close(struct first_store *f)
{
    (void)!temp_server_close(&f->server, NULL);
    conf_fini(&f->conf);
    *f = (struct first_store){0};
}

/* Authentication is enabled last, so if it is on, an interrupted command has done everything. */
static enum rc adopt(struct session *c)
{
    struct setup *s = c->n->s;
    struct slice url = slice_str(plan_url(s, &c->n->plan, c->n->plan.peer_port));
    struct pb_member_list_response list;
    struct pb_member_update_response updated;
    struct err why = {0};
    enum rc rc = call(c, METHOD_MEMBER_LIST, &(struct pb_member_list_request){0}, &list, &why);
    if (rc == RC_OK && list.members_n == 1)
        rc = call(c, METHOD_MEMBER_UPDATE,
                  &(struct pb_member_update_request){
                      .id = list.members[0].id, .peer_urls = &url, .peer_urls_n = 1},
                  &updated, &why);
    if (rc == RC_OK)
        return accounts_enable_auth(c->link.calls.client, &s->err);
    return needs_login(c) ? RC_OK : err_set(&s->err, rc, "%s", why.text);
}

static enum rc secure(struct first_store *f, struct node *n)
{
    AUTO(session_close) struct session c = {0};
    enum rc rc = session_open(&c, f, n);
    if (rc != RC_OK)
        return rc;
    return n->plan.adopt ? adopt(&c) : accounts_enable_auth(c.link.calls.client, &n->s->err);
}

enum rc first_store_prepare(struct first_store *f, struct node *n)
{
    enum rc rc = secure(f, n);
    return rc == RC_OK ? temp_server_close(&f->server, &n->s->err) : rc;
}

enum rc first_store_install(struct node *n)
{
    const char *prepared = setup_text(n->s, "%s/moat", staging_dir(n));
    bool pending = access(prepared, F_OK) == 0;
    enum rc rc = pending ? takeover_clear_data(n) : RC_OK;
    if (rc == RC_OK && pending)
        rc = path_rename(n, prepared, node_data_path(n));
    return rc == RC_OK ? path_delete(n, staging_dir(n)) : rc;
}
