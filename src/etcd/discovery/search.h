/* search - what one run of discovery has: a loop, the log, and an ear for signals. Only for the
 * files of src/etcd/discovery. */
#ifndef MOAT_ETCD_DISCOVERY_SEARCH_H
#define MOAT_ETCD_DISCOVERY_SEARCH_H

#include "etcd/conf/cluster.h"
#include "net/io/blocking.h"
#include "net/tls/tls.h"

struct search {
    const struct conf *conf;
    struct log *log;
    struct blocking_loop loop; /* its stop_fd has input after a signal */
    bool joins;                /* a member's; else a proxy's, which only looks */
    uint64_t self;             /* the member's ID */
};

/* conf, log and the rest are set. s must not move. After a failure call search_close, too. */
MUST_USE enum rc search_open(struct search *s, struct err *err);
void search_close(struct search *s);

/* Let the loop run for so long. RC_CANCELED: a signal has come. */
MUST_USE enum rc search_rest(struct search *s, uint64_t ms);

/* A duration of the flags, rounded up; 0: no limit. */
uint64_t search_ms(int64_t ns);
/* Of a request that begins now. */
uint64_t search_deadline(const struct search *s);
/* Who to be at the service: --discovery-user may have the password, too. They borrow from conf. */
void search_login(const struct search *s, struct slice *user, struct slice *password);
/* NULL: err says which file is wrong. */
struct tls *search_tls(const struct search *s, const char *protocol, struct err *err);

#endif
