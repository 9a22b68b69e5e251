/* ca_feed - applies the trust bundle, the member's issuer, the SSH route and the sealed CA that the
 * attendant publishes (wire/mailbox.h) to a member that runs with --pki.
 *
 * The keys are not trusted. A worker thread verifies each new value against the member's files and
 * rewrites those files. A value that was not applied is tried again, because the pin, the clock or
 * the disk may change. */
#ifndef MOAT_SERVER_RUN_CA_FEED_H
#define MOAT_SERVER_RUN_CA_FEED_H

#include "core/base/arena.h"
#include "etcd/conf/conf.h"
#include "server/run/revocations.h"

#define CA_FEED_RETRY_MS 1000u
#define CA_FEED_KEYS_MAX 256u /* copied for one job; limits the sealed record to 63 MiB */

enum ca_feed_subject { CA_FEED_TRUST, CA_FEED_ISSUER, CA_FEED_SEALED, CA_FEED_SUBJECTS };

/* From the stored sealed copy, or without one from a heartbeat. */
enum ca_attendance { CA_ATTENDANCE_UNKNOWN, CA_ATTENDANCE_BY_HAND, CA_ATTENDANCE_EXPECTED };

struct ca_feed { /* {0} is closed */
    const struct conf *conf;
    struct revocations *revocations; /* has the key space and the TLS settings */
    int64_t revision;                /* of the key space, when a check was last scheduled */
    struct timer check;
    void (*on_route)(void *arg); /* called when the files of the SSH route may have changed */
    void *arg;
    enum ca_attendance attendance;
    struct ca_feed_key {
        char *name;
        int64_t seen;      /* the revision of the value that was last read; 0 for none */
        uint64_t retry_ns; /* when to read that value again; 0 for never */
        uint64_t logged;   /* hash of the last warning and its revision */
        struct log_bucket warnings;
    } keys[CA_FEED_SUBJECTS];
    bool busy; /* the fields below belong to the worker */
    struct job job;
    enum ca_feed_subject subject;
    struct arena arena;
    struct ca_feed_value {
        const char *key;
        struct slice value;
    } values[CA_FEED_KEYS_MAX];
    size_t values_n;
    enum ca_attendance saved; /* of the sealed copy that the job has stored */
    struct err err;
};

/* Call this after revocations_follow; later calls do nothing. f must not move until it is closed.
 */
void ca_feed_open(struct ca_feed *f, const struct conf *conf, struct revocations *revocations,
                  void (*on_route)(void *arg), void *arg);
/* Call this after revocations_turn. It costs one comparison. */
void ca_feed_turn(struct ca_feed *f);
void ca_feed_metrics(const struct ca_feed *f, struct buf *out);
/* Call this before revocations_close. */
void ca_feed_close(struct ca_feed *f);

#endif
