/* packet_relay NAMESPACE... - forwards IPv4 packets between network namespaces, with a delay, loss
 * and rate for each link and direction. Unlike netem, it needs no kernel module except TUN.
 *
 * Each namespace gets the device "wan". Host N, counted from 0, must have an address that ends in
 * N + 1. The relay prints an empty line when the devices exist, and exits at the end of its input.
 * Each input line sets one direction of a link:
 *
 *     FROM TO DELAY_MS LOSS_FRACTION MBIT_PER_S
 *
 * A rate of 0 is unlimited. The response is the number of bytes sent in that direction so far. */
#include <err.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <poll.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

#define HOSTS_MAX       7
#define PACKET_MAX      1500
#define IP_HEADER_BYTES 20
#define QUEUE_S         0.1 /* a link with a rate drops the packets that would wait longer */

struct packet {
    struct packet *next;
    double due_s;
    size_t size;
    unsigned char bytes[];
};

struct link {
    double delay_s, loss, mbit;
    double busy_until_s;
    size_t sent_bytes;
    struct packet *first, *last;
};

struct relay {
    int host_n;
    struct pollfd fds[HOSTS_MAX + 1]; /* the devices, then standard input */
    struct link links[HOSTS_MAX][HOSTS_MAX];
};

static double now_s(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

static int open_device(const char *path)
{
    int network = open(path, O_RDONLY | O_CLOEXEC);
    if (network < 0 || setns(network, CLONE_NEWNET) != 0)
        err(1, "cannot enter %s", path);
    close(network);
    struct ifreq request = {.ifr_name = "wan", .ifr_flags = IFF_TUN | IFF_NO_PI};
    int fd = open("/dev/net/tun", O_RDWR | O_CLOEXEC);
    if (fd < 0 || ioctl(fd, TUNSETIFF, &request) != 0)
        err(1, "cannot create a TUN device");
    return fd;
}

static void read_command(struct relay *r)
{
    char line[200];
    char *at = line;
    if (!fgets(line, sizeof line, stdin))
        exit(0);
    long from = strtol(at, &at, 10);
    long to = strtol(at, &at, 10);
    if (from < 0 || from >= r->host_n || to < 0 || to >= r->host_n)
        errx(1, "no such link: %s", line);
    struct link *link = &r->links[from][to];
    link->delay_s = strtod(at, &at) / 1e3;
    link->loss = strtod(at, &at);
    link->mbit = strtod(at, &at);
    dprintf(STDOUT_FILENO, "%zu\n", link->sent_bytes);
}

static void enqueue(struct link *link, const unsigned char *bytes, size_t size)
{
    double now = now_s();
    link->sent_bytes += size;
    if (drand48() < link->loss || link->busy_until_s > now + QUEUE_S)
        return;
    if (link->busy_until_s < now)
        link->busy_until_s = now;
    if (link->mbit > 0)
        link->busy_until_s += (double)size * 8 / (link->mbit * 1e6);
    struct packet *p = malloc(sizeof *p + size);
    if (!p)
        err(1, "cannot queue a packet");
    *p = (struct packet){.due_s = link->busy_until_s + link->delay_s, .size = size};
    memcpy(p->bytes, bytes, size);
    *(link->first ? &link->last->next : &link->first) = p;
    link->last = p;
}

static void receive(struct relay *r, int from)
{
    unsigned char bytes[PACKET_MAX];
    ssize_t size = read(r->fds[from].fd, bytes, sizeof bytes);
    if (size < 0)
        err(1, "cannot read a packet");
    if (size < IP_HEADER_BYTES || bytes[0] >> 4 != 4)
        return;
    int to = bytes[IP_HEADER_BYTES - 1] - 1;
    if (to >= 0 && to < r->host_n)
        enqueue(&r->links[from][to], bytes, (size_t)size);
}

/* Deliver the packets that are due. Return the time until the next one, at most half a second. */
static double deliver(struct relay *r)
{
    double now = now_s();
    double wait_s = 0.5;
    for (int i = 0; i < r->host_n * r->host_n; i++) {
        int to = i % r->host_n;
        struct link *link = &r->links[i / r->host_n][to];
        while (link->first && link->first->due_s <= now) {
            struct packet *p = link->first;
            if (write(r->fds[to].fd, p->bytes, p->size) < 0)
                warn("cannot deliver a packet");
            link->first = p->next;
            free(p);
        }
        if (link->first && link->first->due_s - now < wait_s)
            wait_s = link->first->due_s - now;
    }
    return wait_s;
}

int main(int argc, char **argv)
{
    struct relay r = {.host_n = argc - 1};
    if (r.host_n < 2 || r.host_n > HOSTS_MAX)
        errx(2, "expected 2 to %d network namespaces", HOSTS_MAX);
    for (int i = 0; i < r.host_n; i++)
        r.fds[i] = (struct pollfd){.fd = open_device(argv[i + 1]), .events = POLLIN};
    r.fds[r.host_n] = (struct pollfd){.fd = STDIN_FILENO, .events = POLLIN};
    setbuf(stdin, NULL);
    srand48(getpid());
    /* A busy processor should not look like a slow link. Only root may do this. */
    (void)sched_setscheduler(0, SCHED_FIFO, &(struct sched_param){.sched_priority = 1});
    dprintf(STDOUT_FILENO, "\n");
    for (;;) {
        struct timespec timeout = {.tv_nsec = (long)(deliver(&r) * 1e9)};
        if (ppoll(r.fds, (nfds_t)r.host_n + 1, &timeout, NULL) < 0)
            err(1, "cannot wait for packets");
        if (r.fds[r.host_n].revents)
            read_command(&r);
        for (int i = 0; i < r.host_n; i++)
            if (r.fds[i].revents)
                receive(&r, i);
    }
}
