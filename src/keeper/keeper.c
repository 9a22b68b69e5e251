/* The hub's end. The process itself is in serve.c. */
#include "keeper/keeper.h"

#include "base/mem.h"
#include "base/must.h"
#include "keeper/follow.h"
#include "keeper/helper.h"
#include "keeper/serve.h"
#include "ssh/wire.h"

#include <stdlib.h>

struct keeper {
    struct helper helper;
    struct keeper_options opt;
    struct keeper_events events;
    uint64_t binds;
};

static struct sshconf_files replay_of(struct slice record)
{
    struct sshconf_files files = {.replays = true};
    buf_append_slice(&files.record, record);
    return files;
}

static enum rc take_config(const struct keeper *k, struct rd *r, struct keeper_config *out,
                           struct err *err)
{
    AUTO(sshconf_files_fini) struct sshconf_files files = replay_of(ssh_rd_string(r));
    return follow_read_config(&k->opt, &files, out, err);
}

static void tell_account(const struct keeper *k, struct rd *r)
{
    const char *name = message_rd_name(r);
    struct slice encoded = ssh_rd_string(r);
    AUTO(sshconf_files_fini) struct sshconf_files files = replay_of(ssh_rd_string(r));
    AUTO(permit_account_fini) struct permit_account account = {0};
    must(!r->failed);
    bool exists = encoded.n > 0 && permit_account_decode(encoded, &account) == RC_OK;
    k->events.account(k->helper.arg, name, exists ? &account : NULL, &files);
}

static void on_news(struct helper *h, struct slice body)
{
    const struct keeper *k = CONTAINER_OF(h, struct keeper, helper);
    struct rd r = {.in = body};
    if (rd_u8(&r)) {
        struct keeper_config config;
        struct err err = {0};
        bool good = take_config(k, &r, &config, &err) == RC_OK;
        k->events.config(h->arg, good ? &config : NULL, &err);
    }
    while (r.in.n > 0)
        tell_account(k, &r);
    k->events.settled(h->arg);
}

enum rc keeper_open(const struct keeper_options *opt, struct keeper_config *config,
                    struct keeper **out, struct err *err)
{
    struct keeper *k = mem_zalloc(sizeof(*k));
    k->opt = *opt;
    enum rc rc = helper_open(&k->helper, "moat-keeper", keeper_serve, opt, err);
    if (rc == RC_OK)
        rc = take_config(k, &(struct rd){.in = slice_skip(k->helper.in.body, 1)}, config, err);
    if (rc == RC_OK)
        *out = k;
    else
        keeper_close(k);
    return rc;
}

void keeper_attach(struct keeper *k, struct io_loop *loop, const struct keeper_events *events,
                   void *arg)
{
    k->events = *events;
    k->helper.news = on_news;
    helper_attach(&k->helper, loop, events->lost, arg);
}

void keeper_close(struct keeper *k)
{
    if (k)
        helper_close(&k->helper);
    free(k);
}

void keeper_reload(struct keeper *k)
{
    helper_call(&k->helper, MESSAGE_RELOAD, (struct slice){0});
}

static void on_answer(struct keeper_call *call, struct message *m)
{
    struct rd r = {.in = m->body};
    struct err err = {0};
    enum rc rc = rd_u8(&r);
    bool had_fd = rd_u8(&r);
    int fd = m->fd;
    m->fd = -1;
    if (rc != RC_OK) {
        err_set(&err, rc, "%s", message_rd_name(&r));
    } else if (had_fd && fd < 0) {
        err_set(&err, RC_NO_FDS, "the hub has too many open files");
        keeper_cancel(call);
    }
    call->done.with_fd(call->arg, fd, &err);
}

static struct keeper_call *ask(struct keeper *k, enum message_kind kind, const struct buf *body,
                               keeper_done *done, void *arg)
{
    struct keeper_call *call = helper_call(&k->helper, kind, buf_slice(body));
    call->answered = done ? on_answer : NULL;
    call->done.with_fd = done;
    call->arg = arg;
    return call;
}

struct keeper_call *keeper_look_up(struct keeper *k, const char *name, keeper_done *done, void *arg)
{
    AUTO(buf_fini) struct buf body = {0};
    message_wr_name(&body, name);
    return ask(k, MESSAGE_LOOK_UP, &body, done, arg);
}

void keeper_forget(struct keeper *k, const char *name)
{
    AUTO(buf_fini) struct buf body = {0};
    message_wr_name(&body, name);
    ask(k, MESSAGE_FORGET, &body, NULL, NULL);
}

static struct buf opening(const struct keeper_socket *s)
{
    struct buf body = {0};
    message_wr_name(&body, s->account);
    message_wr_name(&body, s->path);
    message_wr_name(&body, s->from.address ? s->from.address : "");
    message_wr_name(&body, s->from.local_address ? s->from.local_address : "");
    buf_append_u32_big(&body, s->from.local_port);
    return body;
}

static struct buf unbinding(const char *path, uint64_t serial)
{
    struct buf body = {0};
    message_wr_name(&body, path);
    buf_append_u64_big(&body, serial);
    return body;
}

struct keeper_call *keeper_bind(struct keeper *k, const struct keeper_socket *s, keeper_done *done,
                                void *arg)
{
    AUTO(buf_fini) struct buf undo = unbinding(s->path, ++k->binds);
    AUTO(buf_fini) struct buf body = opening(s);
    buf_append_u32_big(&body, s->mask);
    buf_append_u8(&body, s->unlink);
    buf_append_u64_big(&body, k->binds);
    struct keeper_call *call = ask(k, MESSAGE_BIND, &body, done, arg);
    message_append(&call->undo, MESSAGE_UNBIND, buf_slice(&undo));
    return call;
}

void keeper_unbind(struct keeper *k, const char *path)
{
    AUTO(buf_fini) struct buf body = unbinding(path, 0);
    ask(k, MESSAGE_UNBIND, &body, NULL, NULL);
}

struct keeper_call *keeper_connect(struct keeper *k, const struct keeper_socket *s,
                                   keeper_done *done, void *arg)
{
    AUTO(buf_fini) struct buf body = opening(s);
    return ask(k, MESSAGE_CONNECT, &body, done, arg);
}
