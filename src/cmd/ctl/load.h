/* load - the load generator of check perf and check datascale. It sends many concurrent puts and
 * measures their latencies. */
#ifndef MOAT_CMD_CTL_LOAD_H
#define MOAT_CMD_CTL_LOAD_H

#include "cmd/ctl/inner.h"
#include "cmd/ctl/progress.h"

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

/* Run the load test. The progress bar counts puts, or seconds if there is a time limit. Returns
 * EXIT_OK, or an exit code after printing the error. */
int load_run(struct ctl *ctl, const struct load_options *opt, struct progress *bar,
             struct load_result *out);
void load_result_fini(struct load_result *r);

double load_rate(const struct load_result *r); /* puts per second */
double load_slowest(const struct load_result *r);
double load_deviation(const struct load_result *r);

#endif
