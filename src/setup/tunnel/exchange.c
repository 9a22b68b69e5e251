#include "setup/tunnel/exchange.h"

#include "core/base/fd.h"
#include "core/base/secret.h"
#include "core/base/wr.h"
#include "net/io/blocking.h"
#include "net/io/loop.h"
#include "setup/tunnel/hub_path.h"
#include "ssh/client/keyring.h"
#include "ssh/client/link.h"
#include "ssh/client/url.h"
#include "ssh/proto/private.h"
#include "ssh/proto/request.h"

#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>

#define ANSWER_MS 60000u /* for the hub to execute the request, including its repetitions */
#define BUSY_MS   100u   /* pause before repeating a request */

struct call {
    struct setup *s;
    struct blocking_loop loop;
    struct link *link; /* NULL once it has closed */
    bool has_news, has_proxy;
    enum rc closed_rc;
    const char *text; /* of the reply, or why the link has closed */
    int reply;        /* an enum enrol_reply, or -1 */
};

static void on_ready(void *arg)
{
    ((struct call *)arg)->has_news = true;
}

static void on_closed(void *arg, enum rc rc, const char *why)
{
    struct call *c = arg;
    c->link = NULL;
    c->closed_rc = rc;
    c->text = arena_string(&c->s->arena, slice_before(slice_str(why), '\n'));
}

static void on_reply(void *arg, enum rc rc, struct slice body)
{
    struct call *c = arg;
    c->has_news = true;
    if (rc == RC_OK && body.n > 0) {
        c->reply = body.p[0];
        c->text = arena_string(&c->s->arena, slice_skip(body, 1));
    }
}

static bool has_news(void *arg)
{
    const struct call *c = arg;
    return c->has_news || !c->link;
}

static void await(struct call *c, uint32_t ms)
{
    c->has_news = false;
    io_loop_run_until(c->loop.io, ms, has_news, c);
}

/* The SSH client reads files, and a token must not reach the disk. Returns the path, or NULL. */
static const char *memory_file(struct setup *s, struct slice text, int *fd)
{
    *fd = memfd_create("enrolment", MFD_CLOEXEC);
    if (*fd >= 0 && fchmod(*fd, 0600) == 0 && fd_write_all(*fd, text) == RC_OK)
        return setup_text(s, "/proc/self/fd/%d", *fd);
    err_set(&s->err, RC_IO, "cannot create a file in memory for the SSH client");
    return NULL;
}

static enum rc resolve(struct setup *s, const struct exchange *x, struct sshconf_host **out)
{
    AUTO(fd_close_at) int fd = -1;
    const char *options[] = {"BatchMode=yes",           "IdentityAgent=none",
                             "ClearAllForwardings=yes", "StrictHostKeyChecking=yes",
                             "UpdateHostKeys=no",       "ControlPath=none"};
    const struct sshconf_query query = {x->jump ? "inner" : HUB_PATH_HOST,
                                        .file = memory_file(s, slice_str(x->config), &fd),
                                        .options = {options, ARRAY_LEN(options)}};
    return query.file ? sshconf_host_resolve(&query, &s->arena, out, &s->err) : RC_IO;
}

static enum rc use_keys(struct setup *s, struct sshconf_host *host, const struct token_hub *hub,
                        const struct pki_key *key, int *fd)
{
    AUTO(secret_buf_fini) struct buf text = {0};
    ssh_private_write(key, "", &text);
    const char *path = memory_file(s, buf_slice(&text), fd);
    if (!path)
        return RC_IO;
    tunnel_use_identity(host, path, &s->arena);
    host->pinned_host_key = hub->key;
    return RC_OK;
}

static enum rc explain_closing(const struct call *c, const struct exchange *x, const char *who)
{
    struct err *err = &c->s->err;
    if (c->closed_rc == RC_FOREIGN)
        return err_set(err, RC_FOREIGN,
                       "the host key of %s differs from the invitation's (%s), so no login was "
                       "tried. Another machine has this address, or the host key has changed",
                       who, enrol_fingerprint(x->hub->key, &c->s->arena));
    if (c->closed_rc == RC_PERMISSION && strstr(c->text, "Permission denied")) /* not the proxy */
        return err_set(
            err, RC_PERMISSION,
            "%s denied the login: the invitation has expired, or was revoked or replaced", who);
    if (x->jump)
        return err_set(err, RC_CLOSED, "%s is offline: %s", who, c->text);
    setup_advise(c->s, "If this machine reaches the hub by another address, give it to `moat join` "
                       "with --address HOST[:PORT].");
    setup_advise(c->s, c->has_proxy ? "To connect without the proxy, set NO_PROXY='*'."
                                    : "To connect through a proxy, set HTTPS_PROXY.");
    return err_set(err, RC_CLOSED, "cannot reach %s: %s", who, c->text);
}

static enum rc send_request(struct call *c, struct exchange *x, const char *who)
{
    const struct ssh_request request = {SSH_REQUEST_ENROL,
                                        .body = slice_of(x->request, sizeof(*x->request))};
    const char *host = enrol_fingerprint(x->hub->key, &c->s->arena);
    uint64_t deadline_ns = blocking_deadline(ANSWER_MS);
    struct err *err = &c->s->err;
    do {
        c->reply = -1;
        enrol_request_sign(x->request, host, x->signer, x->key);
        ssh_request_send(link_session(c->link), &request, on_reply, c);
        await(c, ANSWER_MS);
        if (c->reply == ENROL_COUNTER)
            store_u32_big(x->request->counter, (uint32_t)strtoul(c->text, NULL, 10));
        else if (c->reply == ENROL_BUSY)
            await(c, BUSY_MS);
        else
            break;
    } while (c->link && blocking_now_ns() < deadline_ns);
    x->may_be_done |= c->reply != ENROL_REFUSED;
    if (c->reply == ENROL_DONE)
        return x->request->kind == ENROL_REVOKE_GUEST && !*c->text ? RC_NOT_FOUND : RC_OK;
    if (c->reply == ENROL_REFUSED)
        return err_set(err, RC_INVALID, "%s", c->text);
    if (c->reply < 0)
        return err_set(err, RC_CLOSED, "%s did not answer the request", who);
    return err_set(err, RC_IO, "%s cannot record the request: %s", who, c->text);
}

enum rc exchange_run(struct setup *s, struct exchange *x)
{
    static const struct ssh_session_ops ops = {on_ready, on_closed};
    AUTO(fd_close_at) int signer_fd = -1;
    AUTO(fd_close_at) int key_fd = -1;
    const char *who =
        x->jump ? "the sharing machine" : setup_text(s, "the hub at %s", x->hub->address);
    struct sshconf_host *host = NULL;
    struct sshconf_host jump = {0};
    struct call c = {s};
    if (resolve(s, x, &host) != RC_OK)
        return s->err.rc;
    if (x->jump) {
        jump = *host->jump;
        host->jump = &jump;
    }
    if (use_keys(s, host, x->hub, x->signer, &signer_fd) != RC_OK ||
        (x->jump && use_keys(s, &jump, x->jump, x->key, &key_fd) != RC_OK) ||
        blocking_loop_init(&c.loop, &s->err) != RC_OK)
        return s->err.rc;
    c.has_proxy = host->proxy_url;
    struct keyring *keyring = keyring_new();
    c.link = link_open(&(struct link_options){c.loop.io, host, keyring, &ops, &c});
    while (!has_news(&c)) /* the link has its own timeouts */
        await(&c, ANSWER_MS);
    enum rc rc = !c.link      ? explain_closing(&c, x, who)
                 : x->request ? send_request(&c, x, who)
                              : RC_OK;
    if (c.link)
        link_close(c.link);
    while (c.link)
        await(&c, ANSWER_MS);
    keyring_free(keyring);
    blocking_loop_fini(&c.loop);
    return rc;
}
