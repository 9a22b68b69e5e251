#include "setup/import/import_v2.h"

#include "core/base/mem.h"
#include "core/base/text.h"
#include "core/cli/progress.h"
#include "etcd/client/client.h"
#include "etcd/client/v2_keys.h"
#include "etcd/conf/cluster.h"
#include "server/run/temp_server.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define POLL_MS         20u /* interval between polls of a starting server */
#define IN_ORDER_DIGITS 20u

/* The source or destination server, and the v2 nodes read from it. */
struct side {
    const char *urls;
    struct blocking_loop loop;
    struct tls *tls;
    struct client_v2 *client;
    struct client_v2_failure failure;
    struct arena arena;
    struct client_v2_node *nodes; /* sorted by key, without the root */
    size_t n;
    uint64_t index;
    uint64_t read_ns; /* when the nodes were read; their TTLs count from then */
};

struct copying {
    const struct import_v2_options *opt;
    struct side from;
    struct side to;
    struct conf *conf;
    struct temp_server server;
    size_t expired; /* number of keys that expired before they were written */
    struct progress progress;
    struct err *err;
};

/* ---- Reading ---- */

static enum rc open_side(struct copying *c, struct side *s, const struct import_v2_server *who,
                         const char *urls)
{
    struct tls_options tls = who->tls;
    tls.protocols = "http/1.1";
    const char *user = who->user ? who->user : "";
    size_t colon = strcspn(user, ":");
    bool files = tls.cacert || tls.cert || tls.key;
    AUTO(buf_fini) struct buf all = {0};
    s->urls = urls;
    if (blocking_loop_init(&s->loop, c->err) != RC_OK || !(s->tls = client_tls_new(&tls, c->err)))
        return c->err->rc;
    s->client = client_v2_new(
        &s->loop, &(struct client_v2_options){.user = slice_of(user, colon),
                                              .password = slice_str(user + colon + !!user[colon]),
                                              .tls = s->tls,
                                              .keeps_connections = s == &c->to});
    for (const char *at = urls; *at;) {
        size_t n = strcspn(at, ",");
        struct slice text = text_trim(slice_of(at, n));
        bool bare = files && !memmem(at, n, "://", 3);
        char *url = arena_printf(&s->arena, "%s%.*s", bare ? "https://" : "", (int)text.n, text.p);
        text = slice_str(url);
        buf_append(&all, &text, sizeof(text));
        at += n + (at[n] == ',');
    }
    client_v2_set_endpoints(s->client, (const void *)all.p, all.n / sizeof(struct slice));
    return RC_OK;
}

static void close_side(struct side *s)
{
    client_v2_free(s->client);
    blocking_loop_fini(&s->loop);
    tls_destroy(s->tls);
    client_v2_failure_fini(&s->failure);
    arena_fini(&s->arena);
    free(s->nodes);
}

static enum rc describe_failure(struct copying *c, const struct side *s, enum rc rc,
                                struct slice key)
{
    const struct client_v2_failure *f = &s->failure;
    bool ours = s == &c->to && c->server.url;
    const char *advice = "";
    char quoted[TEXT_QUOTED_MAX];
    AUTO(mem_free_at) char *explained = mem_printf("; %s", client_v2_explanation(s->client));
    if (*client_v2_explanation(s->client))
        advice = explained;
    else if (rc == RC_MALFORMED)
        advice = "; check that the server runs with --enable-v2";
    else if (f->code == CLIENT_V2_UNAUTHORIZED)
        advice =
            s == &c->to ? "; give --to-user root:PASSWORD" : "; give --from-user root:PASSWORD";
    return err_set(c->err, RC_PROTOCOL, "%s: %s: %s%s", ours ? c->conf->data_dir : s->urls,
                   text_quote(key, quoted), f->tried ? f->last.text : (const char *)f->text.p,
                   advice);
}

static enum rc get_key(struct side *s, const char *key, bool recursive, struct client_v2_event *out)
{
    const struct client_v2_op op = {.verb = CLIENT_V2_GET,
                                    .key = slice_str(key),
                                    .recursive = recursive,
                                    .quorum = true,
                                    .deadline_ns = blocking_deadline(IMPORT_V2_CALL_MS)};
    return client_v2_keys(s->client, &op, &s->arena, out, &s->failure);
}

/* NOLINTNEXTLINE(misc-no-recursion): CLIENT_V2_DEPTH_MAX limits the depth */
static void flatten(const struct client_v2_node *node, struct buf *out)
{
    if (node->key.n > 1)
        buf_append(out, node, sizeof(*node));
    for (size_t i = 0; i < node->nodes_n; i++)
        flatten(&node->nodes[i], out);
}

static int by_key(const void *a, const void *b)
{
    return slice_cmp(((const struct client_v2_node *)a)->key,
                     ((const struct client_v2_node *)b)->key);
}

/* Read all nodes below the root, plus the hidden nodes named in --v2-hidden. */
static enum rc read_side(struct copying *c, struct side *s)
{
    struct buf all = {0};
    enum rc rc = RC_OK;
    for (size_t i = 0; rc == RC_OK && i <= c->opt->hidden_n; i++) {
        const char *key = i ? c->opt->hidden[i - 1] : "/";
        struct client_v2_event e;
        rc = get_key(s, key, true, &e);
        if (rc == RC_OK)
            flatten(e.node, &all);
        else if (s == &c->to && s->failure.code == CLIENT_V2_KEY_NOT_FOUND)
            rc = RC_OK;
        else
            rc = describe_failure(c, s, rc, slice_str(key));
        if (rc == RC_OK && i == 0)
            s->read_ns = blocking_now_ns();
    }
    size_t n = all.n / sizeof(*s->nodes);
    s->nodes = (void *)all.p;
    s->n = 0;
    if (!s->nodes)
        return rc;
    qsort(s->nodes, n, sizeof(*s->nodes), by_key);
    for (size_t i = 0; i < n; i++) /* remove duplicates: --v2-hidden may name a visible node */
        if (s->n == 0 || by_key(&s->nodes[s->n - 1], &s->nodes[i]) != 0)
            s->nodes[s->n++] = s->nodes[i];
    return rc;
}

/* Read the store's index. It increases with every change, including changes to hidden keys. */
static enum rc read_index(struct copying *c, struct side *s, uint64_t *out)
{
    struct client_v2_event e;
    enum rc rc = get_key(s, "/", false, &e);
    if (rc != RC_OK)
        return describe_failure(c, s, rc, SLICE_LIT("/"));
    *out = e.index;
    return RC_OK;
}

static const struct client_v2_node *find_node(const struct side *s,
                                              const struct client_v2_node *like)
{
    return s->nodes ? bsearch(like, s->nodes, s->n, sizeof(*like), by_key) : NULL;
}

static enum rc check_destination(struct copying *c)
{
    char quoted[TEXT_QUOTED_MAX];
    for (size_t i = 0; i < c->to.n; i++) {
        const struct client_v2_node *there = &c->to.nodes[i];
        const struct client_v2_node *source = find_node(&c->from, there);
        if (!source || source->dir != there->dir || !slice_eq(source->value, there->value))
            return err_set(c->err, RC_EXISTS,
                           "%s already contains %s, which %s %s; nothing was copied: remove that "
                           "key, or import into an empty v2 store",
                           c->server.url ? c->conf->data_dir : c->to.urls,
                           text_quote(there->key, quoted), c->from.urls,
                           source ? "has with different content" : "does not have");
    }
    return RC_OK;
}

/* ---- Writing ---- */

/* Return the node's remaining TTL in seconds, rounded up, or 0 if the node has expired. */
static uint64_t ttl_left(const struct copying *c, const struct client_v2_node *node)
{
    uint64_t gone_s = (blocking_now_ns() - c->from.read_ns) / NS_PER_S;
    return node->ttl_s > gone_s ? node->ttl_s - gone_s : 0;
}

/* Report whether writing the directory's children will create it implicitly. Keys with a TTL do not
 * count, because they may expire before they are written. */
static bool is_implied(const struct client_v2_node *dir)
{
    for (size_t i = 0; i < dir->nodes_n; i++)
        if (dir->nodes[i].dir || dir->nodes[i].expiration.n == 0)
            return true;
    return false;
}

/* Start writing a key, or a directory that is not created implicitly. Return NULL if nothing needs
 * to be written. */
static struct client_v2_call *write_leaf(struct copying *c, const struct client_v2_node *node)
{
    const struct client_v2_op op = {.verb = CLIENT_V2_SET,
                                    .key = node->key,
                                    .value = node->value,
                                    .dir = node->dir,
                                    .ttl_s = node->dir ? 0 : ttl_left(c, node),
                                    .exists = CLIENT_V2_IF_MISSING,
                                    .deadline_ns = blocking_deadline(IMPORT_V2_CALL_MS)};
    if (is_implied(node) || find_node(&c->to, node))
        return NULL;
    if (!node->dir && node->expiration.n > 0 && op.ttl_s == 0) {
        c->expired++;
        return NULL;
    }
    return client_v2_keys_begin(c->to.client, &op);
}

/* Start setting a directory's TTL. This is done last. Otherwise the directory could expire during
 * the import, and writing its next key would recreate it without a TTL. */
static struct client_v2_call *write_time(struct copying *c, const struct client_v2_node *node)
{
    uint64_t left_s = ttl_left(c, node);
    const struct client_v2_op op = {.verb = CLIENT_V2_SET,
                                    .key = node->key,
                                    .dir = true,
                                    .ttl_s = left_s ? left_s : 1,
                                    .exists = CLIENT_V2_IF_THERE,
                                    .deadline_ns = blocking_deadline(IMPORT_V2_CALL_MS)};
    return node->dir && node->expiration.n > 0 ? client_v2_keys_begin(c->to.client, &op) : NULL;
}

struct slot {
    struct client_v2_call *call;
    const struct client_v2_node *node;
};

/* Collect the result of the slot's write. RC_OK means that the slot is free, and RC_AGAIN that the
 * write is still running. */
static enum rc finish_write(struct copying *c, struct slot *slot)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct client_v2_event e;
    enum rc rc = slot->call ? client_v2_keys_next(slot->call, &arena, &e, &c->to.failure) : RC_OK;
    if (rc == RC_AGAIN)
        return rc;
    client_v2_call_free(slot->call);
    slot->call = NULL;
    /* Ignore two errors for a directory: writing a key has already created it, or it has expired
     * together with its parent. */
    unsigned code = rc == RC_INVALID && slot->node->dir ? c->to.failure.code : 0;
    if (rc == RC_OK || code == CLIENT_V2_NODE_EXISTS || code == CLIENT_V2_KEY_NOT_FOUND)
        return RC_OK;
    return describe_failure(c, &c->to, rc, slot->node->key);
}

/* Call `write` for every node. Many writes run concurrently, so that they share the server's disk
 * syncs. */
static enum rc write_all(struct copying *c,
                         struct client_v2_call *(*write)(struct copying *c,
                                                         const struct client_v2_node *node))
{
    struct slot slots[IMPORT_V2_WRITES_MAX] = {0};
    size_t next = 0;
    enum rc rc = RC_OK;
    for (bool busy = true; busy && rc == RC_OK;) {
        busy = false;
        for (struct slot *s = slots; s < slots + ARRAY_LEN(slots) && rc == RC_OK; s++) {
            rc = finish_write(c, s);
            while (rc == RC_OK && !s->call && next < c->from.n) {
                s->node = &c->from.nodes[next++];
                s->call = write(c, s->node);
            }
            rc = rc == RC_AGAIN ? RC_OK : rc;
            busy |= s->call != NULL;
        }
        if (busy && rc == RC_OK) {
            progress_set(&c->progress, next);
            (void)blocking_loop_wait(&c->to.loop, BLOCKING_FOREVER, -1);
        }
    }
    for (size_t i = 0; i < ARRAY_LEN(slots); i++)
        client_v2_call_free(slots[i].call);
    return rc;
}

/* ---- The data directory ---- */

static enum rc prepare_server(struct copying *c)
{
    if (c->conf->member_count > 1 || c->conf->seeds.n > 0 || *c->conf->members_file ||
        conf_discovers(c->conf) || c->conf->initial_cluster_state == CONF_CLUSTER_EXISTING)
        return err_set(c->err, RC_INVALID,
                       "cannot import v2 keys into the data directory of one member of a "
                       "multi-member cluster: start the cluster, and use --to URL");
    return temp_server_open(&c->server, c->conf, c->err);
}

/* Start the temporary server and wait until it responds. The timeout starts only once the server
 * listens, because loading its data can take any time. */
static enum rc await_server(struct copying *c)
{
    uint64_t deadline_ns = blocking_deadline(IMPORT_V2_START_MS);
    struct client_v2_event e;
    temp_server_start(&c->server);
    while (get_key(&c->to, "/", false, &e) == RC_CLOSED) {
        if (!temp_server_is_alive(&c->server))
            return err_set(c->err, RC_IO,
                           "cannot start a temporary server on %s; if a server is already running "
                           "there, use --to URL",
                           c->conf->data_dir);
        if (c->to.failure.unreachable)
            deadline_ns = blocking_deadline(IMPORT_V2_START_MS);
        if (blocking_now_ns() >= deadline_ns)
            return err_set(c->err, RC_TIMEOUT,
                           "%s belongs to one member of a multi-member cluster: start the cluster, "
                           "and use --to URL",
                           c->conf->data_dir);
        for (uint64_t until = blocking_deadline(POLL_MS); blocking_now_ns() < until;)
            (void)blocking_loop_wait(&c->to.loop, until, -1);
    }
    return RC_OK;
}

/* ---- The report ---- */

/* Report whether this is a v2 in-order key (named by a 20-digit index) whose number is higher than
 * `index`, the destination's current index. */
static bool is_ahead(struct slice key, uint64_t index)
{
    char digits[IN_ORDER_DIGITS + 2];
    if (key.n <= IN_ORDER_DIGITS)
        return false;
    const char *name = (const char *)key.p + key.n - IN_ORDER_DIGITS - 1;
    snprintf(digits, sizeof(digits), "/%020" PRIu64, index);
    return name[0] == '/' && strspn(name + 1, "0123456789") == IN_ORDER_DIGITS &&
           strcmp(name, digits) > 0;
}

static void warn(size_t count, struct slice example, const char *what)
{
    char quoted[TEXT_QUOTED_MAX];
    if (count > 0)
        fprintf(stderr, "warning: %zu keys, such as %s, %s\n", count, text_quote(example, quoted),
                what);
}

static void report(const struct copying *c, uint64_t index_now)
{
    size_t dirs = 0;
    size_t timed = 0;
    size_t counts[2] = {0};
    struct slice examples[2] = {0};
    for (size_t i = 0; i < c->from.n; i++) {
        const struct client_v2_node *n = &c->from.nodes[i];
        const bool is[] = {is_ahead(n->key, c->to.index),
                           memmem(n->value.p, n->value.n, "\xef\xbf\xbd", 3) ||
                               memmem(n->key.p, n->key.n, "\xef\xbf\xbd", 3)};
        dirs += n->dir;
        timed += n->expiration.n > 0;
        for (size_t k = 0; k < ARRAY_LEN(is); k++)
            if (is[k] && counts[k]++ == 0)
                examples[k] = n->key;
    }
    printf("imported the v2 store of %s at index %" PRIu64
           ": %zu keys, %zu directories; %zu with a TTL\n"
           "not copied, because the v2 API does not expose them: names that begin with _ (unless "
           "listed in --v2-hidden), users and roles, indexes, history, v3 data\n",
           c->from.urls, c->from.index, c->from.n - dirs - c->expired, dirs, timed - c->expired);
    fflush(stdout);
    warn(counts[0], examples[0],
         "are in-order (queue) keys: in-order keys created after the import will sort before the "
         "imported keys and may collide with them; empty these queues before you add to them");
    warn(counts[1], examples[1],
         "contain U+FFFD, which the v2 API substitutes for bytes that are not valid UTF-8");
    if (index_now != c->from.index)
        fprintf(stderr,
                "warning: %s changed during the import (now at index %" PRIu64
                "), and the copy lacks those changes: unless the only changes were expired keys, "
                "stop all writes to that server and import again\n",
                c->from.urls, index_now);
}

static enum rc read_source(struct copying *c)
{
    enum rc rc = open_side(c, &c->from, &c->opt->from, c->opt->from.urls);
    if (rc == RC_OK)
        rc = bastion_open(c->from.loop.io, &c->opt->ssh, c->err);
    if (rc == RC_OK)
        rc = read_index(c, &c->from, &c->from.index);
    return rc == RC_OK ? read_side(c, &c->from) : rc;
}

static enum rc write_copy(struct copying *c, const char *urls)
{
    enum rc rc = open_side(c, &c->to, &c->opt->to, urls);
    if (rc == RC_OK && c->server.url)
        rc = await_server(c);
    if (rc == RC_OK)
        rc = read_side(c, &c->to);
    if (rc == RC_OK)
        rc = check_destination(c);
    if (rc != RC_OK)
        return rc;
    progress_begin(&c->progress, "Writing", "keys and directories", c->from.n);
    rc = write_all(c, write_leaf);
    progress_begin(&c->progress, "Setting the TTLs", "keys and directories", c->from.n);
    if (rc == RC_OK)
        rc = write_all(c, write_time);
    progress_clear();
    if (rc != RC_OK)
        fprintf(stderr,
                "moat: the import is incomplete; run the same command again to resume it\n");
    return rc == RC_OK ? read_index(c, &c->to, &c->to.index) : rc;
}

enum rc import_v2(struct conf *conf, const struct import_v2_options *opt, struct err *err)
{
    const char *to = opt->to.urls;
    struct copying c = {.opt = opt, .conf = conf, .err = err};
    uint64_t index_now = 0;
    enum rc rc = to ? RC_OK : prepare_server(&c);
    if (rc == RC_OK)
        rc = read_source(&c);
    if (rc == RC_OK)
        rc = write_copy(&c, to ? to : c.server.url);
    if (rc == RC_OK)
        rc = read_index(&c, &c.from, &index_now);
    enum rc stopped = temp_server_close(&c.server, err);
    rc = rc == RC_OK ? stopped : rc;
    if (rc == RC_OK)
        report(&c, index_now);
    close_side(&c.from);
    close_side(&c.to);
    return rc;
}
