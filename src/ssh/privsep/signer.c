/* The hub's interface to the signer, the helper process that holds the private host keys. The
 * signer itself is in signer_process.c. */
#include "ssh/privsep/signer.h"

#include "core/base/mem.h"
#include "ssh/privsep/helper.h"
#include "ssh/privsep/signer_process.h"
#include "ssh/proto/wire.h"

#include <stdlib.h>

struct signer {
    struct helper helper;
    struct buf blobs; /* the public keys and certificates, as SSH strings */
};

static enum rc take_keys(struct signer *s, struct buf *warnings, struct err *err)
{
    struct rd r = {.in = s->helper.in.body};
    enum rc rc = rd_u8(&r);
    const char *why = message_rd_name(&r);
    buf_append_slice(warnings, ssh_rd_string(&r));
    buf_append_slice(&s->blobs, r.in);
    return rc == RC_OK ? RC_OK : err_set(err, rc, "%s", why);
}

enum rc signer_open(const struct signer_options *opt, struct buf *warnings, struct signer **out,
                    struct err *err)
{
    struct signer *s = mem_zalloc(sizeof(*s));
    enum rc rc = helper_open(&s->helper, "moat-signer", signer_serve, opt, err);
    if (rc == RC_OK)
        rc = take_keys(s, warnings, err);
    if (rc == RC_OK)
        *out = s;
    else
        signer_close(s);
    return rc;
}

void signer_attach(struct signer *s, struct io_loop *loop, void (*lost)(void *arg), void *arg)
{
    helper_attach(&s->helper, loop, lost, arg);
}

void signer_close(struct signer *s)
{
    if (!s)
        return;
    helper_close(&s->helper);
    buf_fini(&s->blobs);
    free(s);
}

struct slice signer_key(const struct signer *s, size_t number)
{
    struct rd r = {.in = buf_slice(&s->blobs)};
    for (size_t i = 0; i < number && !r.failed; i++)
        ssh_rd_string(&r);
    return ssh_rd_string(&r);
}

static void on_answer(struct monitor_call *call, struct message *m)
{
    call->done.with_bytes(call->arg, m->body);
}

static struct monitor_call *send_request(struct signer *s, enum message_kind kind,
                                         const struct buf *body, signer_done *done, void *arg)
{
    struct monitor_call *call = helper_call(&s->helper, kind, buf_slice(body));
    call->answered = on_answer;
    call->done.with_bytes = done;
    call->arg = arg;
    return call;
}

struct monitor_call *signer_sign(struct signer *s, size_t number, const char *algorithm,
                                 struct slice hash, signer_done *done, void *arg)
{
    AUTO(buf_fini) struct buf body = {0};
    message_wr_name(&body, algorithm);
    ssh_wr_string(&body, hash);
    buf_append_u32_big(&body, (uint32_t)number);
    return send_request(s, MESSAGE_SIGN, &body, done, arg);
}

struct monitor_call *signer_prove(struct signer *s, struct slice session_id, const char *algorithm,
                                  struct slice blobs, signer_done *done, void *arg)
{
    AUTO(buf_fini) struct buf body = {0};
    message_wr_name(&body, algorithm);
    ssh_wr_string(&body, session_id);
    buf_append_slice(&body, blobs);
    return send_request(s, MESSAGE_PROVE, &body, done, arg);
}
