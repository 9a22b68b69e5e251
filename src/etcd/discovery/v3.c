/* v3 discovery. The token's keys are /_etcd/registry/TOKEN/_config/size and, for each member,
 * /_etcd/registry/TOKEN/members/ID. */
#include "core/base/mem.h"
#include "etcd/client/v2.h"
#include "etcd/client/watch.h"
#include "etcd/discovery/registry.h"

#include <stdlib.h>

#define ENTRIES_MAX 1000 /* each read fetches at most this many entries, oldest first */

struct v3 {
    struct registry is;
    struct buf address;
    struct buf size_key;
    struct buf members; /* key prefix of the member entries */
    struct buf end;     /* range end for the `members` prefix */
    struct client *client;
    bool logged_in;
    struct client_status status;
    struct err trouble; /* the last connection error, which is more useful than a timeout */
};

static struct v3 *v3_of(struct registry *r)
{
    return CONTAINER_OF(r, struct v3, is);
}

static void on_trouble(void *arg, const char *sentence)
{
    struct v3 *v = arg;
    v->trouble = (struct err){0};
    err_set(&v->trouble, RC_AGAIN, "%s", sentence);
}

static enum rc classify_result(struct v3 *v, enum rc rc, struct err *err)
{
    AUTO(buf_fini) struct buf said = {0};
    enum grpc_code code = v->status.code;
    if (rc == RC_OK)
        v->trouble = (struct err){0};
    if (rc == RC_OK || rc == RC_CANCELED)
        return rc;
    client_status_print(&v->status, &said);
    buf_append_u8(&said, 0);
    if (code == GRPC_INVALID_ARGUMENT || code == GRPC_PERMISSION_DENIED)
        return err_set(err, RC_PERMISSION,
                       "discovery: %s rejected the request (see --discovery-user): %s",
                       v->is.address, (const char *)said.p);
    if (code == GRPC_UNIMPLEMENTED)
        return err_set(err, RC_INVALID,
                       "discovery: bad discovery endpoint: %s does not serve the v3 API: %s",
                       v->is.address, (const char *)said.p);
    return err_set(err, RC_AGAIN, "%s", *v->trouble.text ? v->trouble.text : (const char *)said.p);
}

static enum rc call(struct v3 *v, enum wire_method_id method, const void *request,
                    struct arena *arena, void *response)
{
    enum rc rc = v->logged_in ? RC_OK : client_login(v->client, &v->status);
    v->logged_in = rc == RC_OK;
    const struct client_request r = {method, request, search_deadline(v->is.search)};
    return rc == RC_OK ? client_unary(v->client, &r, arena, response, &v->status) : rc;
}

static enum rc read_registrants(struct registry *r, struct registrants *out, struct err *err)
{
    struct v3 *v = v3_of(r);
    const struct pb_range_request of_size = {.key = buf_slice(&v->size_key)};
    const struct pb_range_request of_members = {.key = buf_slice(&v->members),
                                                .range_end = buf_slice(&v->end),
                                                .limit = ENTRIES_MAX,
                                                .sort_order = PB_SORT_ORDER_ASCEND,
                                                .sort_target = PB_SORT_TARGET_CREATE};
    struct pb_range_response size = {0};
    struct pb_range_response all = {0};
    enum rc rc = call(v, METHOD_RANGE, &of_size, &out->arena, &size);
    if (rc == RC_OK)
        rc = call(v, METHOD_RANGE, &of_members, &out->arena, &all);
    rc = classify_result(v, rc, err);
    if (rc != RC_OK)
        return rc;
    if (size.kvs_n == 0)
        return err_set(err, RC_NOT_FOUND,
                       "discovery: size key not found: %s does not know --discovery-token; on that "
                       "server, set /_etcd/registry/TOKEN/_config/size to the number of members",
                       r->address);
    out->size = size.kvs[0].value;
    out->index = all.header ? (uint64_t)all.header->revision : 0;
    out->v = arena_alloc(&out->arena, all.kvs_n * sizeof(*out->v));
    for (size_t i = 0; i < all.kvs_n; i++) {
        const struct pb_key_value *kv = &all.kvs[i];
        /* Skip entries that are not of the form NAME=URL. etcd skips them too, and all members must
         * count the same entries. */
        if (kv->key.n > v->members.n && slice_has_byte(kv->value, '='))
            out->v[out->n++] = (struct registrant){slice_skip(kv->key, v->members.n), kv->value,
                                                   (uint64_t)kv->create_revision};
    }
    return RC_OK;
}

static enum rc enter(struct registry *r, const struct registrant *self, struct err *err)
{
    struct v3 *v = v3_of(r);
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(buf_fini) struct buf key = {0};
    struct pb_txn_response done;
    buf_append_slice(&key, buf_slice(&v->members));
    buf_append_slice(&key, self->id);
    struct pb_compare missing = {.target_union_case = PB_TARGET_CREATE_REVISION,
                                 .target = PB_COMPARE_TARGET_CREATE,
                                 .key = buf_slice(&key)};
    struct pb_put_request put = {.key = buf_slice(&key), .value = self->value};
    struct pb_request_op op = {.request_case = PB_OP_PUT, .request_put = &put};
    const struct pb_txn_request txn = {
        .compare = &missing, .compare_n = 1, .success = &op, .success_n = 1};
    return classify_result(v, call(v, METHOD_TXN, &txn, &arena, &done), err);
}

static enum rc await_change(struct registry *r, uint64_t index, uint64_t deadline_ns,
                            struct err *err)
{
    struct v3 *v = v3_of(r);
    struct blocking_loop *loop = &r->search->loop;
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(buf_fini) struct buf reason = {0};
    struct pb_watch_response news = {0};
    struct client_watch *watch = client_watch_new(
        v->client, &(struct client_watch_options){.key = buf_slice(&v->members),
                                                  .range_end = buf_slice(&v->end),
                                                  .revision = (int64_t)(index % INT64_MAX) + 1});
    enum rc rc = RC_AGAIN;
    while (rc == RC_AGAIN && blocking_now_ns() < deadline_ns && !*v->trouble.text) {
        rc = client_watch_next(watch, &arena, &news);
        if (rc == RC_AGAIN && blocking_loop_wait(loop, deadline_ns, loop->stop_fd))
            rc = RC_CANCELED;
    }
    if (rc == RC_OK && news.canceled)
        client_watch_reason(&news, &reason);
    else if (rc != RC_OK)
        buf_append_str(&reason, rc == RC_AGAIN ? v->trouble.text : rc_text(rc));
    client_watch_free(watch);
    if (rc == RC_CANCELED || reason.n == 0)
        return rc == RC_CANCELED ? rc : RC_OK;
    return err_set(err, RC_AGAIN, "waiting for other nodes: %.*s", (int)reason.n,
                   (const char *)reason.p);
}

static void free_v3(struct registry *r)
{
    struct v3 *v = v3_of(r);
    client_free(v->client);
    client_status_fini(&v->status);
    buf_fini(&v->address);
    buf_fini(&v->size_key);
    buf_fini(&v->members);
    buf_fini(&v->end);
    free(v);
}

/* Append the key /_etcd/registry/TOKEN/NAME, normalized as by Go's path.Join. */
static void append_key(const char *token, const char *name, struct buf *out)
{
    AUTO(mem_free_at) char *path = mem_printf("/_etcd/registry/%s/%s", token, name);
    client_v2_clean_path(slice_str(path), out);
}

struct registry *registry_v3_new(struct search *s, struct err *err)
{
    static const struct registry_ops ops = {read_registrants, enter, await_change, free_v3};
    const struct conf_discovery *d = &s->conf->discovery;
    struct tls *tls = search_tls(s, "h2", err);
    if (!tls)
        return NULL;
    struct v3 *v = mem_zalloc(sizeof(*v));
    AUTO(mem_free_at) struct slice *endpoints = mem_calloc(d->endpoints.n, sizeof(*endpoints));
    for (size_t i = 0; i < d->endpoints.n; i++) {
        endpoints[i] = slice_str(d->endpoints.v[i]);
        buf_printf(&v->address, "%s%s", i ? "," : "", d->endpoints.v[i]);
    }
    buf_append_u8(&v->address, 0);
    append_key(d->token, "_config/size", &v->size_key);
    append_key(d->token, "members/", &v->members);
    buf_append_slice(&v->end, buf_slice(&v->members));
    v->end.p[v->end.n - 1]++;
    struct client_options opt = {.endpoints = endpoints,
                                 .endpoints_n = d->endpoints.n,
                                 .tls = tls,
                                 .secure = !d->plaintext || d->skip_verify || *d->ca || *d->cert ||
                                           *d->key,
                                 .dial_timeout_ms = search_ms(d->dial_ns),
                                 .keepalive_ms = search_ms(d->keepalive_ns),
                                 .keepalive_timeout_ms = search_ms(d->keepalive_timeout_ns),
                                 .recv_max = REGISTRY_ANSWER_MAX,
                                 .trouble = on_trouble,
                                 .arg = v};
    search_login(s, &opt.user, &opt.password);
    v->is = (struct registry){.ops = &ops, .search = s, .address = (const char *)v->address.p};
    v->client = client_new(&s->loop, &opt);
    return &v->is;
}
