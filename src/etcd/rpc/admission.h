/* admission - large requests are admitted in turn, before their clients may send them.
 *
 * A message that does not fit a stream's first window (HTTP_WINDOW_FIRST) is admitted when there is
 * room for all of it among the large requests that are arriving or not answered yet. Until then its
 * client waits; nobody is refused. Connections take turns as in any fair queue (core/base/fair.h).
 */
#ifndef MOAT_ETCD_RPC_ADMISSION_H
#define MOAT_ETCD_RPC_ADMISSION_H

#include "core/base/fair.h"
#include "core/env/env.h"

/* Of large requests admitted and not answered; a larger one is admitted alone */
#define ADMISSION_BYTES_MAX (32u << 20)
/* A request no longer counts if it takes longer to arrive than this, plus a millisecond for this
 * many bytes. */
#define ADMISSION_MS           1000u
#define ADMISSION_BYTES_PER_MS 1024u

struct admission_item {
    struct fair_item fair;  /* while it waits for admission */
    struct list coming;     /* … and, once admitted, until all of it has arrived */
    void (*ask)(void *arg); /* it was admitted after admission_enter had returned */
    void *arg;
    size_t bytes;
    size_t counted;  /* its part of admission.bytes */
    size_t held;     /* used by the owner: received bytes whose window is still closed */
    uint64_t due_ns; /* it stops counting then, unless all of it has arrived */
    bool open;       /* admitted */
};

struct admission {
    struct env *env;
    struct fair waiting;
    struct list coming;
    uint64_t bytes;
    struct timer look;
};

void admission_init(struct admission *in, struct env *env);
void admission_fini(struct admission *in); /* it must be empty */
/* Announce a request of this many bytes. It is admitted if open is set on return, else when ask is
 * called. */
struct admission_item *admission_enter(struct admission *in, void (*ask)(void *arg), void *arg,
                                       uint64_t origin, size_t bytes);
void admission_whole(struct admission_item *i);                       /* all of it has arrived */
void admission_leave(struct admission *in, struct admission_item *i); /* it was answered; frees i */

#endif
