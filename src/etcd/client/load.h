/* load - the load generator of check perf and check datascale. It sends many concurrent puts and
 * measures their latencies. */
#ifndef MOAT_ETCD_CLIENT_LOAD_H
#define MOAT_ETCD_CLIENT_LOAD_H

#include "etcd/client/client.h"

struct load_options {
    size_t clients;  /* number of connections, each with one put in flight */
    size_t puts;     /* number of puts; 0 means run until the time limit */
    uint64_t rate;   /* puts per second; 0 means as many as possible */
    uint64_t time_s; /* time limit; 0 means no limit */
    struct slice prefix;
    size_t key_len; /* key length without the prefix */
    size_t value_len;
};

struct load_result {
    double *latencies; /* latency of each successful put, in seconds */
    size_t n;
    size_t errors;
    struct buf error; /* message of the first error */
    double seconds;   /* duration of the whole run */
    bool stopped;
};

/* `done` counts the successful puts, or the elapsed seconds if there is a time limit. */
typedef void load_progress_fn(void *arg, uint64_t done);
/* Run the load test on opt->clients clients of one loop, until it ends or a signal stops it. */
void load_run(struct client *const *clients, const struct load_options *opt,
              load_progress_fn *progress, void *arg, struct load_result *out);
void load_result_fini(struct load_result *r);

double load_rate(const struct load_result *r); /* puts per second */
double load_slowest(const struct load_result *r);
double load_deviation(const struct load_result *r);

#endif
