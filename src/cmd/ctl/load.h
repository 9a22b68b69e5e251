/* load - a load test: many concurrent puts and their latencies, for check perf and check
 * datascale. */
#ifndef MOAT_CMD_CTL_LOAD_H
#define MOAT_CMD_CTL_LOAD_H

#include "cmd/ctl/inner.h"
#include "cmd/ctl/progress.h"

struct load_options {
    size_t clients;  /* connections, each with one put under way */
    size_t puts;     /* number of puts; 0: until the time limit */
    uint64_t rate;   /* puts a second; 0: as many as possible */
    uint64_t time_s; /* 0: no limit */
    struct slice prefix;
    size_t key_len; /* without the prefix */
    size_t value_len;
};

struct load_result {
    double *latencies; /* seconds, of successful puts */
    size_t n;
    size_t errors;
    struct buf error; /* the first one's text */
    double seconds;   /* of the whole run */
    bool stopped;
};

/* EXIT_OK, or the code after the error was printed. bar counts puts, or seconds if there is a time
 * limit. */
int load_run(struct ctl *ctl, const struct load_options *opt, struct progress *bar,
             struct load_result *out);
void load_result_fini(struct load_result *r);

double load_rate(const struct load_result *r); /* puts a second */
double load_slowest(const struct load_result *r);
double load_deviation(const struct load_result *r);

#endif
