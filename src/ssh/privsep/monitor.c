/* The hub's interface to the monitor, its privileged helper process. The monitor itself is in
 * monitor_process.c. */
#include "ssh/privsep/monitor.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "ssh/privsep/follow.h"
#include "ssh/privsep/helper.h"
#include "ssh/privsep/monitor_process.h"
#include "ssh/proto/wire.h"

#include <stdlib.h>

/* Name of the request queue for account lookups. Each account's connect requests also have their
 * own queue. */
#define ACCOUNTS_QUEUE ":accounts"

struct monitor {
    struct helper helper;
    struct monitor_options opt;
    struct monitor_events events;
    struct list arriving;
    uint64_t binds;
};

/* The contents of an account's files, which the monitor sends in several messages. */
struct arrival {
    struct list link;
    char *name;
    struct sshconf_files files;
};

static enum rc take_config(const struct monitor *k, struct slice record, struct monitor_config *out,
                           struct err *err)
{
    AUTO(sshconf_files_fini) struct sshconf_files files = {.replays = true};
    buf_append_slice(&files.record, record);
    return follow_read_config(&k->opt, &files, out, err);
}

static struct arrival *arrival_for(struct monitor *k, const char *name)
{
    list_each (link, &k->arriving)
        if (strcmp(CONTAINER_OF(link, struct arrival, link)->name, name) == 0)
            return CONTAINER_OF(link, struct arrival, link);
    struct arrival *a = mem_alloc(sizeof(*a));
    *a = (struct arrival){.name = mem_strdup(name), .files.replays = true};
    list_add_tail(&k->arriving, &a->link);
    return a;
}

static void arrival_free(struct arrival *a)
{
    list_remove(&a->link);
    sshconf_files_fini(&a->files);
    free(a->name);
    free(a);
}

static void take_piece(struct monitor *k, struct rd r)
{
    AUTO(permit_account_fini) struct permit_account account = {0};
    struct arrival *a = arrival_for(k, message_rd_name(&r));
    enum message_piece kind = rd_u8(&r);
    buf_append_slice(&a->files.record, ssh_rd_string(&r));
    struct slice encoded = ssh_rd_string(&r);
    must(!r.failed);
    if (kind == MESSAGE_PIECE_LAST) {
        bool exists = encoded.n > 0 && permit_account_decode(encoded, &account) == RC_OK;
        k->events.account(k->helper.arg, a->name, exists ? &account : NULL, &a->files);
    }
    if (kind != MESSAGE_PIECE_MORE)
        arrival_free(a);
}

static void on_monitor_event(struct helper *h, const struct message *m)
{
    struct monitor *k = CONTAINER_OF(h, struct monitor, helper);
    struct monitor_config config;
    struct err err = {0};
    if (m->kind == MESSAGE_ACCOUNT)
        take_piece(k, (struct rd){.in = m->body});
    else if (m->kind == MESSAGE_LOCKOUT)
        k->events.lockout(h->arg, m->body);
    else
        k->events.config(h->arg, take_config(k, m->body, &config, &err) == RC_OK ? &config : NULL,
                         &err);
}

enum rc monitor_open(const struct monitor_options *opt, struct monitor_config *config,
                     struct monitor **out, struct err *err)
{
    struct monitor *k = mem_zalloc(sizeof(*k));
    k->opt = *opt;
    list_init(&k->arriving);
    enum rc rc = helper_open(&k->helper, "moat-keeper", monitor_serve, opt, err);
    if (rc == RC_OK)
        rc = take_config(k, k->helper.in.body, config, err);
    if (rc == RC_OK)
        *out = k;
    else
        monitor_close(k);
    return rc;
}

void monitor_attach(struct monitor *k, struct io_loop *loop, const struct monitor_events *events,
                    void *arg)
{
    k->events = *events;
    k->helper.on_event = on_monitor_event;
    helper_attach(&k->helper, loop, events->lost, arg);
}

void monitor_close(struct monitor *k)
{
    if (!k)
        return;
    helper_close(&k->helper);
    list_each (link, &k->arriving)
        arrival_free(CONTAINER_OF(link, struct arrival, link));
    free(k);
}

void monitor_reload(struct monitor *k)
{
    helper_call_in(&k->helper, ACCOUNTS_QUEUE, MESSAGE_RELOAD, (struct slice){0});
}

static void on_answer(struct monitor_call *call, struct message *m)
{
    struct rd r = {.in = m->body};
    struct err err = {0};
    enum rc rc = rd_u8(&r);
    bool had_fd = rd_u8(&r);
    int fd = m->fd;
    m->fd = -1;
    err_set(&err, rc, "%s", message_rd_name(&r));
    if (had_fd && fd < 0) {
        err_set(&err, RC_NO_FDS, "the hub has too many open files");
        monitor_cancel(call);
    }
    call->done.with_fd(call->arg, fd, &err);
}

static struct monitor_call *send_request(struct monitor *k, enum message_kind kind,
                                         const struct buf *body, monitor_done *done, void *arg)
{
    const char *queue = ""; /* one shared queue keeps binds and unbinds in order */
    if (kind == MESSAGE_LOOK_UP || kind == MESSAGE_FORGET)
        queue = ACCOUNTS_QUEUE;
    else if (kind == MESSAGE_CONNECT)
        queue = message_rd_name(&(struct rd){.in = buf_slice(body)});
    struct monitor_call *call = helper_call_in(&k->helper, queue, kind, buf_slice(body));
    call->answered = done ? on_answer : NULL;
    call->done.with_fd = done;
    call->arg = arg;
    return call;
}

struct monitor_call *monitor_look_up(struct monitor *k, const char *name, monitor_done *done,
                                     void *arg)
{
    AUTO(buf_fini) struct buf body = {0};
    message_wr_name(&body, name);
    return send_request(k, MESSAGE_LOOK_UP, &body, done, arg);
}

void monitor_forget(struct monitor *k, const char *name)
{
    AUTO(buf_fini) struct buf body = {0};
    message_wr_name(&body, name);
    send_request(k, MESSAGE_FORGET, &body, NULL, NULL);
}

void monitor_enrol(struct monitor *k, const char *from, struct slice request, monitor_done *done,
                   void *arg)
{
    AUTO(buf_fini) struct buf body = {0};
    message_wr_name(&body, from);
    buf_append_slice(&body, request);
    send_request(k, MESSAGE_ENROL, &body, done, arg);
}

static struct buf opening(const struct monitor_socket *s)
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

struct monitor_call *monitor_bind(struct monitor *k, const struct monitor_socket *s,
                                  monitor_done *done, void *arg)
{
    AUTO(buf_fini) struct buf undo = unbinding(s->path, ++k->binds);
    AUTO(buf_fini) struct buf body = opening(s);
    buf_append_u32_big(&body, s->mask);
    buf_append_u8(&body, s->unlink);
    buf_append_u64_big(&body, k->binds);
    struct monitor_call *call = send_request(k, MESSAGE_BIND, &body, done, arg);
    message_append(&call->undo, MESSAGE_UNBIND, buf_slice(&undo));
    return call;
}

void monitor_unbind(struct monitor *k, const char *path)
{
    AUTO(buf_fini) struct buf body = unbinding(path, 0);
    send_request(k, MESSAGE_UNBIND, &body, NULL, NULL);
}

struct monitor_call *monitor_connect(struct monitor *k, const struct monitor_socket *s,
                                     monitor_done *done, void *arg)
{
    AUTO(buf_fini) struct buf body = opening(s);
    return send_request(k, MESSAGE_CONNECT, &body, done, arg);
}
