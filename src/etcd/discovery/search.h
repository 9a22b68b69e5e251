/* search - the state of one cluster discovery: its event loop, log and signal handling. */
#ifndef MOAT_ETCD_DISCOVERY_SEARCH_H
#define MOAT_ETCD_DISCOVERY_SEARCH_H

#include "etcd/conf/cluster.h"
#include "net/io/blocking.h"
#include "net/tls/tls.h"

struct search {
    const struct conf *conf;
    struct log *log;
    struct blocking_loop loop; /* loop.stop_fd becomes readable after a signal */
    bool joins;                /* true for a member; false for a proxy, which does not register */
    uint64_t self;             /* the member's ID */
};

/* Create the event loop. Set all other fields first, and do not move s afterwards. Call
 * search_close even if this fails. */
MUST_USE enum rc search_open(struct search *s, struct err *err);
void search_close(struct search *s);

/* Run the event loop for ms milliseconds. Returns RC_CANCELED after a signal. */
MUST_USE enum rc search_sleep(struct search *s, uint64_t ms);

/* Convert a configured duration to milliseconds, rounding up. 0 means no limit. */
uint64_t search_ms(int64_t ns);
/* Return the deadline for a request that begins now. */
uint64_t search_deadline(const struct search *s);
/* Get the credentials for the discovery service. The password may also be part of --discovery-user.
 * The slices point into the configuration. */
void search_login(const struct search *s, struct slice *user, struct slice *password);
/* Load the TLS settings for the discovery service. On failure, returns NULL and err names the
 * invalid file. */
struct tls *search_tls(const struct search *s, const char *protocol, struct err *err);

#endif
