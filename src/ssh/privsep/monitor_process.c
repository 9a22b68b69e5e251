#include "ssh/privsep/monitor_process.h"

#include "core/base/ip.h"
#include "core/base/mem.h"
#include "ssh/enrol/request.h"
#include "ssh/privsep/follow.h"
#include "ssh/privsep/message.h"
#include "ssh/privsep/sandbox.h"
#include "ssh/privsep/sockets.h"
#include "ssh/proto/wire.h"

#include <poll.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

struct server {
    int socket;
    struct follow follow;
    struct sockets sockets;
    uint64_t requests; /* number of requests received */
    /* An enrolment waits for a lock and for the disk, so it runs on a thread. */
    struct task enrolment;
    struct follow_request *enrolling;
};

static int64_t now_ms(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (int64_t)t.tv_sec * 1000 + t.tv_nsec / 1000000;
}

static const char *rd_address(struct rd *r)
{
    const char *text = message_rd_name(r);
    return ip_is_address(ip_without_zone(text, (char[IP_TEXT_MAX]){0})) ? text : NULL;
}

static void read_socket(struct follow_request *q, struct rd *r)
{
    struct monitor_socket *asked = &q->socket;
    asked->account = message_rd_name(r);
    asked->path = message_rd_name(r);
    asked->from.address = rd_address(r);
    asked->from.local_address = rd_address(r);
    asked->from.local_port = (uint16_t)rd_u32_big(r);
    if (q->message.kind == MESSAGE_BIND) {
        asked->mask = rd_u32_big(r);
        asked->unlink = rd_u8(r);
        q->serial = rd_u64_big(r);
    }
}

/* Authorize the request, then bind or connect the socket. Return its descriptor, or -1. */
static int open_socket(struct server *s, struct follow_request *q)
{
    bool binds = q->message.kind == MESSAGE_BIND;
    const struct permit_account *a = follow_account(
        &s->follow, &q->socket, binds ? SSHCONF_TO_LISTEN : SSHCONF_TO_OPEN, &q->err);
    if (!a)
        return -1;
    return binds ? sockets_bind(&s->sockets, a, &q->socket, q->serial, &q->err)
                 : sockets_connect(&s->sockets, a, q->socket.path, &q->err);
}

/* Send the response and free the request. */
static void answer(struct server *s, struct follow_request *q, enum message_kind kind)
{
    AUTO(buf_fini) struct buf body = {0};
    int fd = q->socket.path && q->err.rc == RC_OK ? open_socket(s, q) : -1;
    if (kind == MESSAGE_DEFERRED_ANSWER)
        buf_append_u64_big(&body, q->number);
    buf_append_u8(&body, (uint8_t)q->err.rc);
    buf_append_u8(&body, fd >= 0);
    message_wr_name(&body, q->err.text);
    message_send(s->socket, kind, buf_slice(&body), fd);
    if (fd >= 0)
        close(fd);
    follow_request_free(q);
}

static void run_enrolment(struct task *t)
{
    const struct server *s = CONTAINER_OF(t, struct server, enrolment);
    struct rd r = {.in = s->enrolling->message.body};
    char bare[IP_TEXT_MAX];
    const char *from = rd_address(&r);
    (void)!enrol_request_execute(r.in, s->follow.opt->args.enrolled,
                                 from ? ip_without_zone(from, bare) : "", time(NULL),
                                 &s->enrolling->err);
}

static void finish_enrolment(struct task *t)
{
    struct server *s = CONTAINER_OF(t, struct server, enrolment);
    answer(s, s->enrolling, MESSAGE_DEFERRED_ANSWER);
    s->enrolling = NULL;
}

/* Start handling a request. Return true if the response is deferred. */
static bool begin(struct server *s, struct follow_request *q)
{
    struct rd r = {.in = q->message.body};
    bool waits = false;
    switch (q->message.kind) {
    case MESSAGE_RELOAD:
        follow_reload(&s->follow);
        break;
    case MESSAGE_LOOK_UP: {
        const char *name = message_rd_name(&r);
        waits = !r.failed && follow_look_up(&s->follow, name, q);
        break;
    }
    case MESSAGE_FORGET:
        follow_forget(&s->follow, message_rd_name(&r));
        break;
    case MESSAGE_BIND:
    case MESSAGE_CONNECT:
        read_socket(q, &r);
        waits = !r.failed && follow_defers(&s->follow, q);
        break;
    case MESSAGE_UNBIND: {
        const char *path = message_rd_name(&r);
        uint64_t serial = rd_u64_big(&r);
        if (serial != 0)
            follow_cancel(&s->follow, serial);
        sockets_unbind(&s->sockets, path, serial);
        break;
    }
    case MESSAGE_ENROL:
        r.failed = s->enrolling || !s->follow.server->enrolled;
        waits = !r.failed;
        if (waits) {
            s->enrolling = q;
            tasks_start(&s->follow.tasks, &s->enrolment);
        }
        break;
    default:
        r.failed = true;
    }
    if (r.failed)
        err_set(&q->err, RC_MALFORMED, "the privileged helper received a malformed request");
    return waits;
}

/* Read and handle one request. Return false if the hub has closed the connection. */
static bool take_request(struct server *s)
{
    AUTO(message_fini) struct message m = MESSAGE_INIT;
    if (message_receive(s->socket, MESSAGE_REQUEST_MAX, &m) != RC_OK)
        return false;
    struct follow_request *q = mem_alloc(sizeof(*q));
    *q = (struct follow_request){.message = m, .number = ++s->requests};
    m = MESSAGE_INIT;
    if (begin(s, q))
        message_send(s->socket, MESSAGE_DEFERRED, (struct slice){0}, -1);
    else
        answer(s, q, MESSAGE_ANSWER);
    return true;
}

/* The monitor's main loop. Each iteration does at most one small unit of each kind of work. */
static void run(struct server *s)
{
    struct follow *f = &s->follow;
    for (int64_t due_ms = 0;;) {
        struct pollfd fds[] = {{s->socket, POLLIN, 0}, {f->tasks.finished[0], POLLIN, 0}};
        if (due_ms <= now_ms()) {
            follow_poll(f);
            due_ms = now_ms() + MONITOR_POLL_MS;
        }
        bool more = follow_step(f);
        struct follow_request *ready = follow_take_ready(f);
        if (ready)
            answer(s, ready, MESSAGE_DEFERRED_ANSWER);
        int64_t left_ms = more || ready ? 0 : due_ms - now_ms();
        if (poll(fds, ARRAY_LEN(fds), left_ms > 0 ? (int)left_ms : 0) <= 0)
            continue;
        if (fds[1].revents)
            tasks_complete(&f->tasks);
        if (fds[0].revents && !take_request(s))
            return;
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

void monitor_serve(int socket, const void *options)
{
    struct server s = {.socket = socket, .enrolment = {run_enrolment, finish_enrolment}};
    pid_t hub = getppid();
    sandbox_monitor(((const struct monitor_options *)options)->args.enrolled);
    follow_init(&s.follow, options, socket);
    if (!s.follow.server)
        return;
    struct sshconf_server *first = sshconf_server_share(s.follow.server);
    sockets_init(&s.sockets, options, hub);
    run(&s);
    sockets_fini(&s.sockets);
    remove_pid_file(first->pid_file.value, hub);
    sshconf_server_free(first);
    while (s.enrolling)
        tasks_complete(&s.follow.tasks);
    follow_fini(&s.follow);
}
