#include "ssh/privsep/helper.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/rd.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#define CHILD_SOCKET 3

struct queue {
    struct list link;
    struct list calls;
    char *name;
};

static void part_from_hub(const char *name, int socket)
{
    static const int ignored[] = {SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGPIPE, SIGUSR1, SIGUSR2};
    for (size_t i = 0; i < ARRAY_LEN(ignored); i++)
        (void)signal(ignored[i], SIG_IGN);
    prctl(PR_SET_NAME, name);
    must(prctl(PR_SET_DUMPABLE, 0L) == 0 && dup2(socket, CHILD_SOCKET) == CHILD_SOCKET);
    int null = open("/dev/null", O_RDWR | O_CLOEXEC);
    for (int fd = 0; null >= 0 && fd < CHILD_SOCKET; fd++)
        dup2(null, fd);
    closefrom(CHILD_SOCKET + 1);
}

static enum rc cannot_start(const char *name, struct err *err)
{
    return err_set(err, RC_LIMIT, "cannot start the process %s: %s", name, strerrordesc_np(errno));
}

enum rc helper_open(struct helper *h, const char *name, void (*serve)(int socket, const void *arg),
                    const void *arg, struct err *err)
{
    int pair[2];
    *h = (struct helper){.socket = -1, .in = MESSAGE_INIT};
    list_init(&h->queues);
    list_init(&h->deferred);
    list_init(&h->sent);
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) != 0)
        return cannot_start(name, err);
    h->socket = pair[0];
    h->pid = fork();
    if (h->pid == 0) {
        part_from_hub(name, pair[1]);
        serve(CHILD_SOCKET, arg);
        _exit(0);
    }
    enum rc rc = h->pid < 0 ? cannot_start(name, err) : RC_OK;
    close(pair[1]);
    if (rc == RC_OK && message_receive(h->socket, PTRDIFF_MAX, &h->in) != RC_OK)
        return err_set(err, RC_CLOSED, "the process %s exited during startup", name);
    return rc;
}

static struct monitor_call *take_first(struct list *calls)
{
    must(!list_empty(calls));
    return CONTAINER_OF(list_pop(calls), struct monitor_call, link);
}

static void call_free(struct monitor_call *call)
{
    buf_fini(&call->request);
    buf_fini(&call->undo);
    free(call);
}

/* Dequeue the next call, serving the queues round-robin. Return NULL if no call is waiting. */
static struct monitor_call *take_waiting(struct helper *h)
{
    struct list *call = NULL;
    while (!call && !list_empty(&h->queues)) {
        struct queue *q = CONTAINER_OF(list_pop(&h->queues), struct queue, link);
        call = list_pop(&q->calls);
        if (list_empty(&q->calls)) {
            free(q->name);
            free(q);
        } else {
            list_add_tail(&h->queues, &q->link);
        }
    }
    return call ? CONTAINER_OF(call, struct monitor_call, link) : NULL;
}

static void send_calls(struct helper *h)
{
    for (struct monitor_call *call; h->sent_count < HELPER_WINDOW && (call = take_waiting(h));) {
        h->sent_count++;
        call->number = ++h->last_number;
        buf_append_slice(&h->out, buf_slice(&call->request));
        buf_fini(&call->request);
        list_add_tail(&h->sent, &call->link);
    }
    if (!h->watch || h->out.n == 0)
        return;
    ssize_t n = send(h->socket, h->out.p, h->out.n, MSG_NOSIGNAL);
    if (n > 0)
        buf_consume(&h->out, (size_t)n);
    fd_watch_set_events(h->watch, h->out.n > 0 ? IO_READABLE | IO_WRITABLE : IO_READABLE);
}

/* The message in h->in is the response to a call that the helper process had deferred. It starts
 * with that call's number. Strip the number, then unlink and return the call. */
static struct monitor_call *take_deferred(struct helper *h)
{
    struct rd r = {.in = h->in.body};
    struct map_node *node = map_find(&h->by_number, rd_u64_big(&r));
    must(node);
    struct monitor_call *call = CONTAINER_OF(node, struct monitor_call, node);
    map_remove(&h->by_number, node);
    list_remove(&call->link);
    h->in.body = r.in;
    return call;
}

static void deliver(struct helper *h)
{
    if (h->in.kind == MESSAGE_CONFIG || h->in.kind == MESSAGE_ACCOUNT ||
        h->in.kind == MESSAGE_LOCKOUT) {
        h->on_event(h, &h->in);
        return;
    }
    bool is_late = h->in.kind == MESSAGE_DEFERRED_ANSWER;
    struct monitor_call *call = is_late ? take_deferred(h) : take_first(&h->sent);
    h->sent_count -= !is_late;
    if (h->in.kind == MESSAGE_DEFERRED) {
        list_add_tail(&h->deferred, &call->link);
        map_add(&h->by_number, &call->node, call->number);
        return;
    }
    if (call->answered)
        call->answered(call, &h->in);
    call_free(call);
}

static void on_ready(void *arg, unsigned events)
{
    struct helper *h = arg;
    for (unsigned i = 0; events & IO_READABLE && i < HELPER_WINDOW; i++) {
        enum rc rc = message_receive(h->socket, PTRDIFF_MAX, &h->in);
        if (rc == RC_AGAIN)
            break;
        if (rc != RC_OK) {
            fd_watch_free(h->watch);
            h->watch = NULL;
            h->lost(h->arg);
            return;
        }
        bool is_large = h->in.body.n >= MESSAGE_PIECE_MAX;
        deliver(h);
        message_fini(&h->in);
        if (is_large)
            break;
    }
    send_calls(h);
}

void helper_attach(struct helper *h, struct io_loop *loop, void (*lost)(void *arg), void *arg)
{
    message_fini(&h->in);
    h->lost = lost;
    h->arg = arg;
    must(fcntl(h->socket, F_SETFL, O_NONBLOCK) == 0);
    h->watch = fd_watch_new(loop, h->socket, on_ready, h);
    must(h->watch);
}

/* Wait for the helper process to exit, so that its files (sockets, PID file) are gone by the time
 * the hub exits. */
static void await_exit(const struct helper *h)
{
    uint8_t unread[4096];
    shutdown(h->socket, SHUT_WR);
    while (poll(&(struct pollfd){h->socket, POLLIN, 0}, 1, HELPER_EXIT_MS) > 0) {
        if (read(h->socket, unread, sizeof(unread)) <= 0) {
            waitpid(h->pid, NULL, 0);
            return;
        }
    }
}

void helper_close(struct helper *h)
{
    if (h->watch)
        fd_watch_free(h->watch);
    if (h->pid > 0)
        await_exit(h);
    if (h->socket >= 0)
        close(h->socket);
    for (struct monitor_call *call; (call = take_waiting(h));)
        call_free(call);
    list_move_all(&h->sent, &h->deferred);
    list_each (link, &h->sent)
        call_free(CONTAINER_OF(link, struct monitor_call, link));
    map_fini(&h->by_number);
    buf_fini(&h->out);
    message_fini(&h->in);
}

static struct queue *queue_named(struct helper *h, const char *name)
{
    list_each (link, &h->queues)
        if (strcmp(CONTAINER_OF(link, struct queue, link)->name, name) == 0)
            return CONTAINER_OF(link, struct queue, link);
    struct queue *q = mem_alloc(sizeof(*q));
    q->name = mem_strdup(name);
    list_init(&q->calls);
    list_add_tail(&h->queues, &q->link);
    return q;
}

static struct monitor_call *enqueue(struct helper *h, const char *queue, struct buf request)
{
    struct monitor_call *call = mem_alloc(sizeof(*call));
    *call = (struct monitor_call){.helper = h, .request = request};
    list_add_tail(&queue_named(h, queue)->calls, &call->link);
    send_calls(h);
    return call;
}

struct monitor_call *helper_call(struct helper *h, enum message_kind kind, struct slice body)
{
    return helper_call_in(h, "", kind, body);
}

struct monitor_call *helper_call_in(struct helper *h, const char *queue, enum message_kind kind,
                                    struct slice body)
{
    struct buf request = {0};
    /* An oversized request would make the helper exit, so send an empty one instead, which the
     * helper rejects. */
    message_append(&request, kind, body.n > MESSAGE_REQUEST_MAX ? (struct slice){0} : body);
    return enqueue(h, queue, request);
}

void monitor_cancel(struct monitor_call *call)
{
    if (!call)
        return;
    if (call->request.n > 0) {
        list_remove(&call->link);
        call_free(call);
        return;
    }
    call->answered = NULL;
    if (call->undo.n > 0)
        enqueue(call->helper, "", call->undo);
    call->undo = (struct buf){0};
}
