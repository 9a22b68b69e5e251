/* replicate - three bare processes that store each write: the least CPU time of a cluster at a low
 * rate.
 *
 *     replicate DIRECTORY WRITES_PER_SECOND BYTES SECONDS
 *
 * The leader passes each request to two followers. Each process writes one page of a file and syncs
 * it. The leader then answers, and notifies the followers of the commit. There is no TLS, parsing,
 * database, watch or second thread. The output is one line of name=value, as kvload prints it. */
#include "usage.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

#define MEMBERS    3
#define PAGE_BYTES 4096
#define ACK_BYTES  40
#define NS_PER_S   1000000000

static _Alignas(PAGE_BYTES) char page[PAGE_BYTES];

static void require(bool ok, const char *what)
{
    if (!ok) {
        perror(what);
        exit(1);
    }
}

static void connect_pair(int ends[2])
{
    struct sockaddr_in in = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    struct sockaddr *address = (struct sockaddr *)&in;
    socklen_t len = sizeof(in);
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    ends[0] = socket(AF_INET, SOCK_STREAM, 0);
    require(bind(listener, address, len) == 0 && listen(listener, 1) == 0 &&
                getsockname(listener, address, &len) == 0 && connect(ends[0], address, len) == 0,
            "replicate: connect");
    ends[1] = accept(listener, NULL, NULL);
    for (int i = 0; i < 2; i++)
        require(setsockopt(ends[i], IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int)) == 0,
                "replicate: accept");
    close(listener);
}

static void transmit(int fd, long bytes)
{
    require(send(fd, page, (size_t)bytes, 0) == bytes, "replicate: send");
}

static void receive(int fd, long bytes)
{
    require(recv(fd, page, (size_t)bytes, MSG_WAITALL) == bytes, "replicate: receive");
}

/* Member 0 is the leader. links[i] connects member i with the client or the leader. */
static _Noreturn void serve(int member, int links[MEMBERS][2], int file, long bytes)
{
    int followers = member == 0 ? MEMBERS - 1 : 0;
    for (;;) {
        receive(links[member][1], bytes);
        for (int i = 1; i <= followers; i++)
            transmit(links[i][0], bytes);
        require(pwrite(file, page, PAGE_BYTES, 0) == PAGE_BYTES && fdatasync(file) == 0,
                "replicate: write");
        for (int i = 1; i <= followers; i++)
            receive(links[i][0], ACK_BYTES);
        transmit(links[member][1], ACK_BYTES);
        for (int i = 1; i <= followers; i++)
            transmit(links[i][0], ACK_BYTES);
        if (member > 0)
            receive(links[member][1], ACK_BYTES);
    }
}

int main(int argc, char **argv)
{
    long rate = argc == 5 ? atol(argv[2]) : 0;
    long bytes = argc == 5 ? atol(argv[3]) : 0;
    long writes = argc == 5 ? (long)(atof(argv[4]) * (double)rate) : 0;
    if (rate < 1 || bytes < 1 || bytes > PAGE_BYTES || writes < 1) {
        fputs("usage: replicate DIRECTORY WRITES_PER_SECOND BYTES SECONDS (at most 4096 bytes)\n",
              stderr);
        return 2;
    }
    int links[MEMBERS][2];
    int pids[MEMBERS];
    for (int i = 0; i < MEMBERS; i++)
        connect_pair(links[i]);
    for (int i = 0; i < MEMBERS; i++) {
        char *path = NULL;
        int file = asprintf(&path, "%s/replicate-%d", argv[1], i) < 0 ? -1 : creat(path, 0600);
        require(file >= 0 && unlink(path) == 0, argv[1]);
        free(path);
        (void)fcntl(file, F_SETFL, O_DIRECT);
        pids[i] = fork();
        require(pids[i] >= 0 && prctl(PR_SET_PDEATHSIG, SIGKILL) == 0, "replicate: fork");
        if (pids[i] == 0)
            serve(i, links, file, bytes);
    }

    struct timespec due;
    double before = usage_of(pids, MEMBERS).cpu_seconds;
    clock_gettime(CLOCK_MONOTONIC, &due);
    for (long i = 0; i < writes; i++) {
        transmit(links[0][0], bytes);
        receive(links[0][0], ACK_BYTES);
        long ns = due.tv_nsec + NS_PER_S / rate;
        due = (struct timespec){due.tv_sec + ns / NS_PER_S, ns % NS_PER_S};
        clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &due, NULL);
    }
    double used = usage_of(pids, MEMBERS).cpu_seconds - before;
    printf("op=replicate n=%ld err=0 srv_us=%.1f\n", writes, used * 1e6 / (double)writes);
    return 0;
}
