#include "backup/writer/meta_fetch.h"

#include "core/base/mem.h"
#include "core/base/secret.h"

#include <stdlib.h>

struct meta_fetch {
    struct client *client;
    size_t bytes_max;
    uint8_t known[DIGEST_SHA256_LEN];
    bool has_known;
    uint64_t deadline_ns;
    struct timer timeout;
    struct client_call *call;
    struct client_status status;
    unsigned logins; /* client_logins when the call began */
    bool renewing;
    bool renewed;
    struct meta_fetch_result result; /* its revision is 0 until a message has arrived */
};

static void on_timeout(struct timer *t)
{
    client_changed(CONTAINER_OF(t, struct meta_fetch, timeout)->client);
}

struct meta_fetch *meta_fetch_begin(struct client *c, const uint8_t *known_digest, size_t bytes_max)
{
    struct meta_fetch *f = mem_zalloc(sizeof(*f));
    f->client = c;
    f->bytes_max = bytes_max;
    f->has_known = known_digest != NULL;
    if (known_digest)
        memcpy(f->known, known_digest, sizeof(f->known));
    f->deadline_ns = blocking_deadline(META_FETCH_TIMEOUT_MS);
    f->timeout.fire = on_timeout;
    timer_start(client_loop_of(c)->timers, &f->timeout, f->deadline_ns);
    return f;
}

void meta_fetch_free(struct meta_fetch *f)
{
    if (!f)
        return;
    timer_stop(client_loop_of(f->client)->timers, &f->timeout);
    client_call_free(f->call);
    client_status_fini(&f->status);
    secret_buf_fini(&f->result.snapshot);
    free(f);
}

static enum rc failed(const struct meta_fetch *f, struct err *err)
{
    AUTO(buf_fini) struct buf text = {0};
    const struct client_status *s = &f->status;
    enum rc rc = s->code == GRPC_UNIMPLEMENTED ? RC_UNSUPPORTED : RC_CLOSED;
    if (s->code == GRPC_PERMISSION_DENIED || client_status_is(s, ETCD_USER_EMPTY))
        rc = RC_PERMISSION;
    client_status_print(s, &text);
    buf_append_str(&text, s->explain.n > 0 ? "; " : "");
    buf_append_slice(&text, buf_slice(&s->explain));
    buf_append_u8(&text, 0);
    return err_set(err, rc, "%s", (const char *)text.p);
}

static enum rc start(struct meta_fetch *f, struct err *err)
{
    const struct pb_backup_meta_request request = {
        slice_of(f->known, f->has_known ? sizeof(f->known) : 0)};
    enum rc rc = f->renewing ? client_renew_next(f->client, f->logins, &f->status) : RC_OK;
    f->renewing = rc == RC_AGAIN;
    if (rc == RC_OK)
        rc = client_ready(f->client, METHOD_BACKUP_META);
    if (rc == RC_AGAIN)
        return rc;
    f->logins = client_logins(f->client);
    if (rc == RC_OK)
        f->call = client_start(
            f->client, &(struct client_request){METHOD_BACKUP_META, &request, f->deadline_ns},
            &f->status);
    return f->call ? RC_OK : failed(f, err);
}

static enum rc take_message(struct meta_fetch *f, struct slice message, struct err *err)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct meta_fetch_result *r = &f->result;
    struct pb_backup_meta_response part;
    if (wire_decode(&wire_backup_meta_response, message, &arena, &part) != RC_OK || !part.header ||
        part.revision < 1 || part.digest.n != sizeof(r->digest))
        return err_set(err, RC_PROTOCOL, "the server's response is malformed");
    if (part.remaining_bytes > f->bytes_max ||
        r->snapshot.n + part.blob.n > f->bytes_max - part.remaining_bytes)
        return err_set(err, RC_LIMIT,
                       "the users, roles, leases and v2 keys need more than %zu bytes",
                       f->bytes_max);
    /* Growing by doubling would need up to twice the memory. */
    size_t later = r->revision == 0 ? part.remaining_bytes + DIGEST_SHA256_LEN : 0;
    secret_buf_reserve(&r->snapshot, part.blob.n + later);
    r->cluster_id = part.header->cluster_id;
    r->revision = part.revision;
    memcpy(r->digest, part.digest.p, sizeof(r->digest));
    buf_append_slice(&r->snapshot, part.blob);
    return RC_OK;
}

static bool has_valid_trailer(struct slice snapshot)
{
    uint8_t sum[DIGEST_SHA256_LEN];
    if (snapshot.n <= sizeof(sum))
        return false;
    digest_sha256(slice_of(snapshot.p, snapshot.n - sizeof(sum)), sum);
    return slice_has_suffix(snapshot, slice_of(sum, sizeof(sum)));
}

static enum rc finish(struct meta_fetch *f, struct meta_fetch_result *out, struct err *err)
{
    struct meta_fetch_result *r = &f->result;
    r->unchanged =
        r->revision > 0 && f->has_known && memcmp(f->known, r->digest, sizeof(f->known)) == 0;
    if (r->unchanged)
        secret_buf_fini(&r->snapshot);
    else if (!has_valid_trailer(buf_slice(&r->snapshot)))
        return err_set(err, RC_CORRUPT, "the received snapshot does not match its SHA-256");
    *out = *r;
    r->snapshot = (struct buf){0};
    return RC_OK;
}

/* Returns RC_END when the call has ended, with its status in f->status. */
static enum rc receive(struct meta_fetch *f, struct err *err)
{
    AUTO(buf_fini) struct buf message = {0};
    enum rc rc = f->call ? RC_OK : start(f, err);
    while (rc == RC_OK && (rc = client_call_next(f->call, &message)) == RC_OK) {
        rc = take_message(f, buf_slice(&message), err);
        secret_wipe(message.p, message.n); /* the next message may move the buffer */
    }
    if (rc == RC_END)
        client_status_copy(&f->status, client_call_status(f->call));
    return rc;
}

enum rc meta_fetch_next(struct meta_fetch *f, struct meta_fetch_result *out, struct err *err)
{
    enum rc rc = receive(f, err);
    if (rc == RC_END && !f->renewed && f->result.revision == 0 &&
        client_status_is_stale(buf_slice(&f->status.text))) {
        client_call_free(f->call);
        f->call = NULL;
        f->renewing = f->renewed = true;
        rc = receive(f, err);
    }
    if (rc == RC_AGAIN && blocking_now_ns() >= f->deadline_ns)
        return err_set(err, RC_TIMEOUT, "no complete response within %u s",
                       META_FETCH_TIMEOUT_MS / 1000);
    if (rc != RC_END)
        return rc;
    return f->status.code == GRPC_OK ? finish(f, out, err) : failed(f, err);
}
