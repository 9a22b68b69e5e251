#include "server/run/etcd_peers.h"

#include "net/fetch/request.h"
#include "net/io/blocking.h"
#include "server/datadir/restore.h"
#include "server/run/remote_members.h"

#define ASK_MS            3000
#define VERSION_BYTES_MAX 4096

/* Report whether etcd is listening at a peer URL. `moat import` has no peer certificate, so the
 * request always uses plain HTTP. That also works for a TLS port: etcd closes the connection,
 * whereas moat responds with an error. */
static bool is_etcd(struct blocking_loop *loop, struct slice url)
{
    const struct fetch_request_options opt = {"GET", SLICE_INIT("/version"),
                                              .response_max = VERSION_BYTES_MAX};
    AUTO(fetch_endpoint_fini) struct fetch_endpoint at = {0};
    fetch_endpoint_parse(url, &at);
    at.tls = false;
    struct fetch_request *x = fetch_request_new(loop->io, &at, &opt);
    for (uint64_t end = blocking_deadline(ASK_MS); x->rc == RC_AGAIN && blocking_now_ns() < end;)
        (void)blocking_loop_wait(loop, end, -1);
    buf_append_u8(&x->body, 0);
    const char *body = (const char *)x->body.p;
    bool is = x->status ? strstr(body, "etcdserver") && !strstr(body, "moat_cluster") : x->sent;
    fetch_request_free(x);
    return is;
}

static bool append_member(void *arg, struct slice id, struct slice json)
{
    struct buf *list = arg;
    (void)id;
    buf_append_u8(list, list->n ? ',' : '[');
    buf_append_slice(list, json);
    return true;
}

enum rc etcd_peers_check_stopped(const char *db, struct err *err)
{
    AUTO(restore_close) struct restore_file file = {0};
    AUTO(remote_members_fini) struct remote_members members = {0};
    AUTO(buf_fini) struct buf list = {0};
    struct bbolt_bucket bucket;
    struct blocking_loop loop = {0};
    if (restore_open(db, false, &file, &(struct err){0}) != RC_OK ||
        bbolt_find(&file.bbolt, SLICE_LIT("members"), &bucket) != RC_OK ||
        bbolt_rows(&file.bbolt, &bucket, append_member, &list) != RC_OK)
        return RC_OK; /* the import itself will report the damaged data */
    buf_append_u8(&list, ']');
    if (!remote_members_parse(buf_slice(&list), &members) || members.n < 2)
        return RC_OK;
    enum rc rc = blocking_loop_init(&loop, err);
    for (const struct pb_member *m = members.v; m < members.v + members.n; m++)
        for (size_t i = 0; i < m->peer_urls_n && rc == RC_OK; i++)
            if (is_etcd(&loop, m->peer_urls[i]))
                rc = err_set(
                    err, RC_FOREIGN,
                    "cannot convert %s: etcd is running at %.*s, so the cluster would split. "
                    "Stop etcd on all members first. For a separate copy, import into another "
                    "--data-dir",
                    db, (int)m->peer_urls[i].n, (const char *)m->peer_urls[i].p);
    blocking_loop_fini(&loop);
    return rc;
}
