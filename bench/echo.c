/* echo - a bare epoll server and its client: the CPU time that the sockets alone cost a server.
 *
 *     echo reply|fanout CONNECTIONS IN_FLIGHT REQUEST_BYTES RESPONSE_BYTES SECONDS
 *
 * The server parses nothing. It counts bytes, and answers all complete requests of one read with
 * one write. With "fanout", a request on the first connection sends a response to every connection.
 * The server is a child process. The output is one line of name=value, as kvload prints it. */
#include "usage.h"

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define EVENTS_MAX 256
#define READ_BYTES (256 << 10)
#define SILENCE_MS 30000

struct options {
    bool fanout;
    long connections;
    long in_flight;
    long request_bytes;
    long response_bytes;
    double seconds;
};

/* The server's or the client's ends of all connections. */
struct side {
    int epoll;
    int *fds;
    long *partial; /* received bytes of each connection's incomplete message */
    long in_bytes;
    long out_bytes;
    char *in;
    char *out;
};

static void require(bool ok, const char *what)
{
    if (!ok) {
        perror(what);
        exit(1);
    }
}

static double now(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

static struct side side_new(const struct options *o, long in_bytes, long out_bytes)
{
    size_t room = (size_t)(out_bytes * o->in_flight);
    struct side s = {.epoll = epoll_create1(0),
                     .fds = calloc((size_t)o->connections, sizeof(int)),
                     .partial = calloc((size_t)o->connections, sizeof(long)),
                     .in_bytes = in_bytes,
                     .out_bytes = out_bytes,
                     .in = malloc(READ_BYTES),
                     .out = malloc(room)};
    require(s.epoll >= 0 && s.fds && s.partial && s.in && s.out, "echo: start");
    memset(s.out, 'x', room); /* untouched pages would all be one page of zeros */
    return s;
}

static void side_add(struct side *s, long i, int fd)
{
    int one = 1;
    struct epoll_event e = {.events = EPOLLIN, .data.u64 = (uint64_t)i};
    require(fd >= 0 && setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof(one)) == 0 &&
                epoll_ctl(s->epoll, EPOLL_CTL_ADD, fd, &e) == 0,
            "echo: socket");
    s->fds[i] = fd;
}

/* Returns the number of messages that one read completes, or -1 if the connection has ended. */
static long side_receive(struct side *s, long i)
{
    ssize_t n = recv(s->fds[i], s->in, READ_BYTES, 0);
    if (n <= 0)
        return -1;
    long bytes = s->partial[i] + n;
    s->partial[i] = bytes % s->in_bytes;
    return bytes / s->in_bytes;
}

/* The write may block, which is safe while the requests in flight fit into the socket's buffer. */
static void side_send(const struct side *s, long i, long messages)
{
    ssize_t n = messages * s->out_bytes;
    require(n == 0 || send(s->fds[i], s->out, (size_t)n, MSG_NOSIGNAL) == n, "echo: send");
}

static _Noreturn void serve(const struct options *o, int listener)
{
    struct side s = side_new(o, o->request_bytes, o->response_bytes);
    for (long i = 0; i < o->connections; i++)
        side_add(&s, i, accept(listener, NULL, NULL));
    for (;;) {
        struct epoll_event events[EVENTS_MAX];
        int n = epoll_wait(s.epoll, events, EVENTS_MAX, -1);
        for (int e = 0; e < n; e++) {
            long i = (long)events[e].data.u64;
            long requests = side_receive(&s, i);
            if (requests < 0)
                exit(0);
            if (!o->fanout)
                side_send(&s, i, requests);
            for (long to = 0; o->fanout && to < o->connections; to++)
                side_send(&s, to, requests);
        }
    }
}

/* Returns the number of responses received. */
static long drive(const struct options *o, struct side *s)
{
    double end = now() + o->seconds;
    long expected = o->connections * o->in_flight;
    long done = 0;
    for (long i = 0; i < (o->fanout ? 1 : o->connections); i++)
        side_send(s, i, o->in_flight);
    while (done < expected) {
        struct epoll_event events[EVENTS_MAX];
        int n = epoll_wait(s->epoll, events, EVENTS_MAX, SILENCE_MS);
        bool more = now() < end;
        require(n > 0, "echo: the server does not answer");
        for (int e = 0; e < n; e++) {
            long i = (long)events[e].data.u64;
            long responses = side_receive(s, i);
            require(responses >= 0, "echo: the connection was lost");
            done += responses;
            if (more && !o->fanout) {
                side_send(s, i, responses);
                expected += responses;
            }
        }
        if (more && o->fanout && done == expected) {
            side_send(s, 0, o->in_flight);
            expected += o->connections * o->in_flight;
        }
    }
    return done;
}

static void measure(const struct options *o, const struct sockaddr_in *address, int server)
{
    struct side s = side_new(o, o->response_bytes, o->request_bytes);
    for (long i = 0; i < o->connections; i++) {
        side_add(&s, i, socket(AF_INET, SOCK_STREAM, 0));
        require(connect(s.fds[i], (const struct sockaddr *)address, sizeof(*address)) == 0,
                "echo: connect");
    }
    struct options once = *o;
    once.seconds = 0;
    drive(&once, &s); /* afterwards, the server has accepted every connection */
    double cpu = usage_of(&server, 1).cpu_seconds;
    double begin = now();
    long done = drive(o, &s);
    double seconds = now() - begin;
    cpu = usage_of(&server, 1).cpu_seconds - cpu;
    printf("op=echo n=%ld err=0 secs=%.3f rate=%.1f srv_us=%.3f\n", done, seconds,
           (double)done / seconds, cpu * 1e6 / (double)done);
    close(s.fds[0]);
}

static struct options parse(int argc, char **argv)
{
    struct options o = {0};
    if (argc == 7)
        o = (struct options){strcmp(argv[1], "fanout") == 0,
                             atol(argv[2]),
                             atol(argv[3]),
                             atol(argv[4]),
                             atol(argv[5]),
                             atof(argv[6])};
    if (o.connections < 1 || o.in_flight < 1 || o.request_bytes < 1 || o.response_bytes < 1) {
        fputs(
            "usage: echo reply|fanout CONNECTIONS IN_FLIGHT REQUEST_BYTES RESPONSE_BYTES SECONDS\n",
            stderr);
        exit(2);
    }
    return o;
}

int main(int argc, char **argv)
{
    struct options o = parse(argc, argv);
    struct rlimit files;
    if (getrlimit(RLIMIT_NOFILE, &files) == 0) {
        files.rlim_cur = files.rlim_max;
        setrlimit(RLIMIT_NOFILE, &files);
    }
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t len = sizeof(address);
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    require(listener >= 0 && bind(listener, (struct sockaddr *)&address, len) == 0 &&
                listen(listener, SOMAXCONN) == 0 &&
                getsockname(listener, (struct sockaddr *)&address, &len) == 0,
            "echo: listen");
    pid_t server = fork();
    require(server >= 0, "echo: fork");
    if (server == 0)
        serve(&o, listener);
    measure(&o, &address, server);
    int status = 1;
    return waitpid(server, &status, 0) != server || status != 0;
}
