#include "keeper/helper.h"

#include "base/mem.h"
#include "base/must.h"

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
    list_init(&h->waiting);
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
        return err_set(err, RC_CLOSED, "the process %s has ended at its start", name);
    return rc;
}

static struct keeper_call *take_first(struct list *calls)
{
    must(!list_empty(calls));
    return CONTAINER_OF(list_pop(calls), struct keeper_call, link);
}

static void call_free(struct keeper_call *call)
{
    buf_fini(&call->request);
    buf_fini(&call->undo);
    free(call);
}

static void send_calls(struct helper *h)
{
    for (; h->sent_count < HELPER_WINDOW && !list_empty(&h->waiting); h->sent_count++) {
        struct keeper_call *call = take_first(&h->waiting);
        buf_append_slice(&h->out, buf_slice(&call->request));
        buf_fini(&call->request);
        list_add_tail(&h->sent, &call->link);
    }
    if (!h->watch || h->out.n == 0)
        return;
    ssize_t n = send(h->socket, h->out.p, h->out.n, MSG_NOSIGNAL);
    if (n > 0)
        buf_consume(&h->out, (size_t)n);
    io_watch_for(h->watch, h->out.n > 0 ? IO_READABLE | IO_WRITABLE : IO_READABLE);
}

static void deliver(struct helper *h)
{
    if (h->in.kind == MESSAGE_NEWS) {
        h->news(h, h->in.body);
        return;
    }
    struct keeper_call *call = take_first(&h->sent);
    h->sent_count--;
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
            io_watch_free(h->watch);
            h->watch = NULL;
            h->lost(h->arg);
            return;
        }
        deliver(h);
        message_fini(&h->in);
    }
    send_calls(h);
}

void helper_attach(struct helper *h, struct io_loop *loop, void (*lost)(void *arg), void *arg)
{
    message_fini(&h->in);
    h->lost = lost;
    h->arg = arg;
    must(fcntl(h->socket, F_SETFL, O_NONBLOCK) == 0);
    h->watch = io_watch_new(loop, h->socket, on_ready, h);
    must(h->watch);
}

/* Whoever sees that the hub has ended must find its files removed. */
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
        io_watch_free(h->watch);
    if (h->pid > 0)
        await_exit(h);
    if (h->socket >= 0)
        close(h->socket);
    list_move_all(&h->sent, &h->waiting);
    list_each (link, &h->sent)
        call_free(CONTAINER_OF(link, struct keeper_call, link));
    buf_fini(&h->out);
    message_fini(&h->in);
}

static struct keeper_call *enqueue(struct helper *h, struct buf request)
{
    struct keeper_call *call = mem_alloc(sizeof(*call));
    *call = (struct keeper_call){.helper = h, .request = request};
    list_add_tail(&h->waiting, &call->link);
    send_calls(h);
    return call;
}

struct keeper_call *helper_call(struct helper *h, enum message_kind kind, struct slice body)
{
    struct buf request = {0};
    /* One that is too long would end the helper. An empty one is refused. */
    message_append(&request, kind, body.n > MESSAGE_REQUEST_MAX ? (struct slice){0} : body);
    return enqueue(h, request);
}

void keeper_cancel(struct keeper_call *call)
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
        enqueue(call->helper, call->undo);
    call->undo = (struct buf){0};
}
