/* httpload - load for a server or a proxy of etcd's v2 API, and what it cost: one line of
 * name=value, as kvload prints it.
 *
 * One thread, HTTP/1.1 without TLS, one request in flight on each connection. An answer with a
 * status of 300 or more counts as an error. Build it with histogram.c and usage.c. */
#include "histogram.h"
#include "usage.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <time.h>
#include <unistd.h>

#define PIDS_MAX   16
#define EVENTS_MAX 256
#define READ_BYTES 65536
#define HEAD_MAX   1024 /* bytes of a request without its value */
#define SILENCE_MS 30000

static const char usage_text[] =
    "httpload OP [option]...\n"
    "\n"
    "  put     one key with a value        get, qget   one key; q: with quorum=true\n"
    "  list    all keys of the prefix\n"
    "\n"
    "  -e IP:PORT    server (127.0.0.1:2379)       -c N        connections (1)\n"
    "  -n N          operations, or                -t SECONDS  time (5)\n"
    "  -k N          keys (10000)                  -P PREFIX   of keys (/bench/)\n"
    "  -q            keys in order, not random     -s N        begin there; seed\n"
    "  -v BYTES      of a value (256)              -p PID,…    servers to account for\n";

enum op { OP_PUT, OP_GET, OP_QUORUM_GET, OP_LIST, OP_COUNT };
static const char *const op_names[OP_COUNT] = {"put", "get", "qget", "list"};

struct options {
    enum op op;
    const char *endpoint;
    const char *prefix;
    long connections;
    long operations; /* 0: as many as there is time for */
    double seconds;
    long keys;
    long first_key;
    long value_bytes;
    bool in_order;
    int pids[PIDS_MAX];
    size_t pid_count;
};

struct connection {
    int fd;
    double sent_at;
    char *in; /* of the answer, with a zero behind it */
    size_t n;
    size_t cap;
    size_t next; /* where the body ends, or its next chunk begins; 0: the head is not complete */
    bool chunked;
};

struct load {
    struct options opt;
    char *request;
    uint64_t random;
    long sent;
    long done;
    long failed;
    double bytes_in;
    struct histogram latency;
};

static _Noreturn void die(const char *what, const char *why)
{
    fprintf(stderr, "httpload: %s: %s\n", what, why);
    exit(1);
}

static void *allocated(void *p)
{
    if (!p)
        die("memory", strerror(ENOMEM));
    return p;
}

static double now(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

static bool take_option(struct options *o, int letter)
{
    long *const numbers[] = {&o->connections, &o->operations, &o->keys, &o->first_key,
                             &o->value_bytes};
    static const char letters[] = "cnksv";
    const char *at = strchr(letters, letter);
    if (at)
        *numbers[at - letters] = atol(optarg);
    else if (letter == 'e')
        o->endpoint = optarg;
    else if (letter == 'P')
        o->prefix = optarg;
    else if (letter == 't')
        o->seconds = atof(optarg);
    else if (letter == 'q')
        o->in_order = true;
    else if (letter != 'p')
        return false;
    for (char *pid; letter == 'p' && o->pid_count < PIDS_MAX && (pid = strsep(&optarg, ","));)
        o->pids[o->pid_count++] = atoi(pid);
    return true;
}

static struct options parse(int argc, char **argv)
{
    struct options o = {.endpoint = "127.0.0.1:2379",
                        .prefix = "/bench/",
                        .connections = 1,
                        .seconds = 5,
                        .keys = 10000,
                        .value_bytes = 256};
    while (argc > 1 && o.op < OP_COUNT && strcmp(argv[1], op_names[o.op]) != 0)
        o.op++;
    bool good = argc > 1 && o.op < OP_COUNT;
    for (int letter; good && (letter = getopt(argc - 1, argv + 1, "e:c:n:t:k:P:qs:v:p:")) != -1;)
        good = take_option(&o, letter);
    if (!good || o.connections < 1 || o.keys < 1 || o.value_bytes < 0 || o.first_key < 0 ||
        strlen(o.prefix) + strlen(o.endpoint) > HEAD_MAX / 2) {
        fputs(usage_text, stderr);
        exit(2);
    }
    return o;
}

static int dial(const char *endpoint)
{
    char host[INET_ADDRSTRLEN];
    unsigned short port;
    struct sockaddr_in to = {.sin_family = AF_INET};
    if (sscanf(endpoint, "%15[^:]:%hu", host, &port) != 2 || !inet_aton(host, &to.sin_addr))
        die(endpoint, "this is not IP:PORT");
    to.sin_port = htons(port);
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    if (fd < 0 || connect(fd, (struct sockaddr *)&to, sizeof(to)) != 0)
        die(endpoint, strerror(errno));
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    return fd;
}

static long next_key(struct load *l)
{
    if (l->opt.in_order)
        return (l->opt.first_key + l->sent) % l->opt.keys;
    l->random ^= l->random << 13; /* Marsaglia's xorshift */
    l->random ^= l->random >> 7;
    l->random ^= l->random << 17;
    return (long)(l->random % (uint64_t)l->opt.keys);
}

/* With the headers that Go's client of the v2 API sends. */
static size_t make_request(struct load *l)
{
    static const char *const queries[OP_COUNT] = {"", "?quorum=false&recursive=false&sorted=false",
                                                  "?quorum=true&recursive=false&sorted=false",
                                                  "?quorum=false&recursive=true&sorted=true"};
    const struct options *o = &l->opt;
    char key[24] = "";
    if (o->op != OP_LIST)
        snprintf(key, sizeof(key), "%08ld", next_key(l));
    char *p = l->request;
    p += sprintf(p,
                 "%s /v2/keys%s%s%s HTTP/1.1\r\nHost: %s\r\nUser-Agent: httpload\r\n"
                 "Accept-Encoding: gzip\r\n",
                 o->op == OP_PUT ? "PUT" : "GET", o->prefix, key, queries[o->op], o->endpoint);
    if (o->op != OP_PUT)
        return (size_t)(stpcpy(p, "\r\n") - l->request);
    p += sprintf(p,
                 "Content-Type: application/x-www-form-urlencoded\r\nContent-Length: %ld\r\n\r\n"
                 "value=",
                 o->value_bytes + 6);
    memset(p, 'a' + (int)(l->sent % 26), (size_t)o->value_bytes);
    return (size_t)(p - l->request + o->value_bytes);
}

static void ask(struct load *l, struct connection *c)
{
    size_t n = make_request(l);
    l->sent++;
    c->n = c->next = 0;
    c->sent_at = now();
    for (size_t at = 0; at < n;) {
        ssize_t sent = send(c->fd, l->request + at, n - at, MSG_NOSIGNAL);
        if (sent < 0)
            die(l->opt.endpoint, strerror(errno));
        at += (size_t)sent;
    }
}

static bool is_complete(struct connection *c)
{
    if (c->next == 0) {
        char *end = strstr(c->in, "\r\n\r\n");
        if (!end)
            return false;
        *end = 0;
        const char *length = strcasestr(c->in, "\ncontent-length:");
        c->chunked = !length;
        c->next = (size_t)(end + 4 - c->in) + (length ? strtoul(length + 16, NULL, 10) : 0);
    }
    while (c->chunked && c->next < c->n) {
        const char *end = strchr(c->in + c->next, '\n');
        if (!end)
            return false;
        size_t bytes = strtoul(c->in + c->next, NULL, 16);
        c->next = (size_t)(end + 1 - c->in) + bytes + 2;
        c->chunked = bytes > 0;
    }
    return !c->chunked && c->n >= c->next;
}

/* True: the answer is complete. */
static bool receive(struct load *l, struct connection *c)
{
    if (c->cap - c->n <= READ_BYTES / 16) {
        c->cap = 2 * c->cap + READ_BYTES / 8;
        c->in = allocated(realloc(c->in, c->cap));
    }
    ssize_t n = recv(c->fd, c->in + c->n, c->cap - c->n - 1, 0);
    if (n <= 0)
        die(l->opt.endpoint, n == 0 ? "it has closed the connection" : strerror(errno));
    c->n += (size_t)n;
    c->in[c->n] = 0;
    l->bytes_in += (double)n;
    if (!is_complete(c))
        return false;
    histogram_add(&l->latency, now() - c->sent_at);
    l->done++;
    if (strncmp(c->in, "HTTP/1.1 2", 10) != 0 && l->failed++ == 0)
        fprintf(stderr, "httpload: %.*s\n", (int)strcspn(c->in, "\r"), c->in);
    return true;
}

static void run(struct load *l, struct connection *all, int poller)
{
    const struct options *o = &l->opt;
    double end = now() + o->seconds;
    for (long i = 0; i < o->connections && (o->operations == 0 || i < o->operations); i++)
        ask(l, &all[i]);
    while (l->done < l->sent) {
        struct epoll_event events[EVENTS_MAX];
        int n = epoll_wait(poller, events, EVENTS_MAX, SILENCE_MS);
        if (n == 0)
            die(o->endpoint, "it does not answer");
        for (int i = 0; i < n; i++) {
            struct connection *c = events[i].data.ptr;
            if (receive(l, c) && (o->operations ? l->sent < o->operations : now() < end))
                ask(l, c);
        }
    }
}

int main(int argc, char **argv)
{
    static struct load l;
    l.opt = parse(argc, argv);
    l.random = 88172645463325252u ^ (uint64_t)l.opt.first_key * 0x9e3779b97f4a7c15u;
    l.request = allocated(malloc(HEAD_MAX + (size_t)l.opt.value_bytes));
    struct connection *all = allocated(calloc((size_t)l.opt.connections, sizeof(*all)));
    int poller = epoll_create1(0);
    for (long i = 0; i < l.opt.connections; i++) {
        all[i].fd = dial(l.opt.endpoint);
        struct epoll_event event = {.events = EPOLLIN, .data.ptr = &all[i]};
        if (epoll_ctl(poller, EPOLL_CTL_ADD, all[i].fd, &event) != 0)
            die("epoll", strerror(errno));
    }
    struct usage before = usage_of(l.opt.pids, l.opt.pid_count);
    double own = usage_own_cpu();
    double begun = now();
    run(&l, all, poller);
    double seconds = now() - begun;
    struct usage after = usage_of(l.opt.pids, l.opt.pid_count);
    double done = (double)l.done;
    printf("op=%s c=%ld n=%ld err=%ld secs=%.3f rate=%.1f p50=%.1fus p99=%.1fus max=%.2fms "
           "srv_us=%.2f cli_us=%.2f rss_mb=%.1f mb_in=%.1f\n",
           op_names[l.opt.op], l.opt.connections, l.done, l.failed, seconds, done / seconds,
           histogram_at(&l.latency, .5), histogram_at(&l.latency, .99), l.latency.max_seconds * 1e3,
           (after.cpu_seconds - before.cpu_seconds) * 1e6 / done,
           (usage_own_cpu() - own) * 1e6 / done, after.rss_mb, l.bytes_in / (1 << 20));
    return l.failed > 0;
}
