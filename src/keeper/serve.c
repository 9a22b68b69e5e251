#include "keeper/serve.h"

#include "base/ip.h"
#include "base/mem.h"
#include "keeper/follow.h"
#include "keeper/message.h"
#include "keeper/sandbox.h"
#include "keeper/sockets.h"
#include "ssh/wire.h"

#include <poll.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

struct server {
    int socket;
    struct follow follow;
    struct sockets sockets;
};

static int64_t now_ms(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (int64_t)t.tv_sec * 1000 + t.tv_nsec / 1000000;
}

static void send_news(struct server *s)
{
    if (s->follow.news.n > 0)
        message_send(s->socket, MESSAGE_NEWS, buf_slice(&s->follow.news), -1);
    buf_fini(&s->follow.news);
}

static const char *rd_address(struct rd *r)
{
    const char *text = message_rd_name(r);
    return ip_is_address(text) ? text : NULL;
}

/* The socket, or -1. */
static int open_socket(struct server *s, bool binds, struct rd *r, struct err *err)
{
    struct keeper_socket asked = {.account = message_rd_name(r)};
    uint64_t serial = 0;
    asked.path = message_rd_name(r);
    asked.from.address = rd_address(r);
    asked.from.local_address = rd_address(r);
    asked.from.local_port = (uint16_t)rd_u32_big(r);
    if (binds) {
        asked.mask = rd_u32_big(r);
        asked.unlink = rd_u8(r);
        serial = rd_u64_big(r);
    }
    const struct permit_account *a = follow_account(&s->follow, &asked, err);
    if (!a || r->failed)
        return -1;
    return binds ? sockets_bind(&s->sockets, a, &asked, serial, err)
                 : sockets_connect(&s->sockets, a, asked.path, err);
}

static void answer(struct server *s, const struct message *m)
{
    AUTO(buf_fini) struct buf body = {0};
    struct rd r = {.in = m->body};
    struct err err = {0};
    int fd = -1;
    switch (m->kind) {
    case MESSAGE_RELOAD:
        follow_reload(&s->follow);
        break;
    case MESSAGE_LOOK_UP:
        follow_look_up(&s->follow, message_rd_name(&r), &err);
        break;
    case MESSAGE_FORGET:
        follow_forget(&s->follow, message_rd_name(&r));
        break;
    case MESSAGE_BIND:
    case MESSAGE_CONNECT:
        fd = open_socket(s, m->kind == MESSAGE_BIND, &r, &err);
        break;
    case MESSAGE_UNBIND: {
        const char *path = message_rd_name(&r);
        sockets_unbind(&s->sockets, path, rd_u64_big(&r));
        break;
    }
    default:
        r.failed = true;
    }
    if (r.failed)
        err_set(&err, RC_MALFORMED, "the keeper does not understand the request");
    buf_append_u8(&body, (uint8_t)err.rc);
    buf_append_u8(&body, fd >= 0);
    message_wr_name(&body, err.text);
    send_news(s);
    message_send(s->socket, MESSAGE_ANSWER, buf_slice(&body), fd);
    if (fd >= 0)
        close(fd);
}

static void run(struct server *s)
{
    for (int64_t due_ms = 0;;) {
        AUTO(message_fini) struct message m = MESSAGE_INIT;
        int64_t left_ms = due_ms - now_ms();
        if (left_ms <= 0) {
            follow_look(&s->follow);
            send_news(s);
            due_ms = now_ms() + KEEPER_LOOK_MS;
        } else if (poll(&(struct pollfd){s->socket, POLLIN, 0}, 1, (int)left_ms) > 0) {
            if (message_receive(s->socket, MESSAGE_REQUEST_MAX, &m) != RC_OK)
                return;
            answer(s, &m);
        }
    }
}

static void remove_pid_file(const char *path, pid_t hub)
{
    AUTO(sshconf_files_fini) struct sshconf_files files = {0};
    AUTO(buf_fini) struct buf text = {0};
    AUTO(mem_free_at) char *ours = mem_printf("%d\n", hub);
    if (path && sshconf_files_read(&files, path, NULL, &text, NULL) == RC_OK &&
        slice_eq(buf_slice(&text), slice_str(ours)))
        unlink(path);
}

void keeper_serve(int socket, const void *options)
{
    struct server s = {.socket = socket};
    pid_t hub = getppid();
    sandbox_keeper();
    follow_init(&s.follow, options);
    send_news(&s);
    if (!s.follow.server)
        return;
    struct sshconf_server *first = sshconf_server_share(s.follow.server);
    sockets_init(&s.sockets, options, hub);
    run(&s);
    sockets_fini(&s.sockets);
    remove_pid_file(first->pid_file.value, hub);
    sshconf_server_free(first);
    follow_fini(&s.follow);
}
