/* sshload - logs in to 127.0.0.1 many times, one after the other, with a reverse tunnel each.
 *
 *     sshload hold|drop PORT USER KEY FIRST COUNT
 *
 * hold: the tunnels have the ports from FIRST on, and stay until standard input ends. drop: all
 * have that one, and each connection is reset as soon as its tunnel stands. It believes any host.
 */
#include "core/base/must.h"
#include "core/os/atomic_file.h"
#include "core/os/clock.h"
#include "ssh/proto/client.h"
#include "ssh/proto/private.h"
#include "ssh/proto/request.h"
#include "ssh/proto/sign.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

struct load {
    struct env env;
    const char *user;
    struct pki_key *key;
    struct buf blob;
    struct ssh_session *session;
    struct ssh_request listen;
    bool stands;
};

NORETURN static void give_up(const char *why)
{
    fprintf(stderr, "sshload: %s\n", why);
    exit(1);
}

static void on_answer(void *arg, enum rc rc, struct slice body)
{
    (void)body;
    if (rc == RC_PERMISSION)
        give_up("a tunnel was refused");
    ((struct load *)arg)->stands = rc == RC_OK;
}

static void on_ready(void *arg)
{
    struct load *l = arg;
    ssh_request_send(l->session, &l->listen, on_answer, l);
}

static void on_closed(void *arg, enum rc rc, const char *why)
{
    (void)rc;
    if (!((struct load *)arg)->stands)
        give_up(why);
}

static void on_host_key(void *arg, struct slice blob)
{
    (void)blob;
    ssh_client_trust(((struct load *)arg)->session);
}

static struct slice on_key(void *arg, size_t number)
{
    return number == 0 ? buf_slice(&((struct load *)arg)->blob) : (struct slice){0};
}

static bool on_sign(void *arg, size_t number, const char *algorithm, struct slice data,
                    struct buf *out)
{
    (void)number;
    return ssh_sign_by(((struct load *)arg)->key, algorithm, data, out);
}

/* The socket blocks, and the session is asked for its bytes before each read. */
static void on_wake(struct layer_below *b)
{
    (void)b;
}

static void make_tunnel(struct load *l, int fd)
{
    static const struct ssh_session_ops ops = {on_ready, on_closed};
    static const struct ssh_client_ops client = {on_host_key, on_key, on_sign};
    AUTO(buf_fini) struct buf out = {0};
    uint8_t in[4096];
    l->session = ssh_client_new(&(struct ssh_session_options){&l->env, &ops, l}, &client, l->user);
    struct layer *layer = ssh_session_layer(l->session);
    layer->below = &(struct layer_below){.wake = on_wake, .finish = on_wake};
    for (l->stands = false; !l->stands; buf_clear(&out)) {
        must(layer->ops->emit(layer, &out, sizeof(in)) == RC_OK);
        (void)send(fd, out.p, out.n, MSG_NOSIGNAL);
        ssize_t n = read(fd, in, sizeof(in));
        if (n <= 0 || layer->ops->feed(layer, slice_of(in, (size_t)n)) != RC_OK)
            break;
    }
    layer->ops->close(layer, RC_END);
}

static int dial(uint16_t port)
{
    struct sockaddr_in to = {AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}};
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    if (fd < 0 || connect(fd, (struct sockaddr *)&to, sizeof(to)) != 0)
        give_up("cannot connect");
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    (void)setsockopt(fd, SOL_SOCKET, SO_LINGER, &(struct linger){1, 0}, sizeof(struct linger));
    return fd;
}

int main(int argc, char **argv)
{
    struct clock clock;
    struct timers timers = {0};
    struct buf text = {0};
    struct err err = {0};
    if (argc != 7)
        give_up("usage: sshload hold|drop PORT USER KEY FIRST COUNT");
    bool hold = strcmp(argv[1], "hold") == 0;
    struct load l = {{&clock, &timers},
                     argv[3],
                     .listen = {SSH_REQUEST_LISTEN, {"localhost", (uint16_t)atoi(argv[5])}}};
    os_clock_init(&clock);
    if (atomic_file_read(argv[4], &text, &err) != RC_OK ||
        ssh_private_read(buf_slice(&text), NULL, &l.key, &err) != RC_OK)
        give_up(err.text);
    ssh_key_write(l.key, &l.blob);
    for (int left = atoi(argv[6]); left > 0; left--) {
        int fd = dial((uint16_t)atoi(argv[2]));
        make_tunnel(&l, fd);
        if (hold)
            l.listen.addr.port++;
        else
            close(fd);
    }
    fputs("done\n", stderr);
    while (hold && getchar() != EOF)
        continue;
    return 0;
}
