/* revocations - applies the revocation lists (CRLs) that the CA publishes in the key space
 * (wire/mailbox.h) to a member that runs with --pki. It also passes the published server
 * certificates to the client listeners.
 *
 * The keys are not trusted: a list counts only if a trusted CA has signed it and it is newer than
 * the list in use (net/tls/published.h). Accepted lists are stored in the data directory, so that
 * no later change of the keys can undo a revocation. Lists are verified and stored on a worker
 * thread. A list takes effect before it is stored, so a full disk does not delay a revocation.
 * The CA's attendant also offers its lists directly (server/run/crl_offer.h). */
#ifndef MOAT_SERVER_RUN_REVOCATIONS_H
#define MOAT_SERVER_RUN_REVOCATIONS_H

#include "core/env/log_limit.h"
#include "daemon/listen/tls_config.h"
#include "db/mvcc/kv.h"
#include "net/tls/published.h"

#define REVOCATIONS_DELAY_MS 50u /* from a write to any key until the lists' keys are checked */
/* A list of an unknown CA is verified again after this time, because the CA file may be about to
 * change. A list that could not be stored is stored again after the same time. */
#define REVOCATIONS_RETRY_S 10u
/* Values that were overwritten or deleted between two checks are read too, up to these limits. */
#define REVOCATIONS_VALUES_MAX 64u
#define REVOCATIONS_BYTES_MAX  (8u << 20)
#define REVOCATIONS_STEPS_MAX  8192u /* revisions searched for a deleted value */

/* The lists for the client listeners or for the peers. */
struct revocation_feed {
    struct revocations *owner;
    struct tls_config *config; /* NULL if the feed is not used */
    struct slice key;
    char *dir; /* the directory of `file` */
    char *file;
    /* A second copy in the --pki directory, if that is writable. It survives a restore into a new
     * data directory. */
    char *copy;
    struct published *set;
    int64_t seen;     /* the key's values up to this revision have been read */
    int64_t verified; /* while busy: the values up to this revision are not part of the job */
    uint64_t history; /* the number of the key's revisions at that time */
    bool unsaved;     /* `file` is older than `set` */
    bool save_failed; /* the failure has been logged */
    bool untrusted;   /* the key's newest value has a list of an unknown CA */
    uint64_t logged;  /* hash of the last rejected value that was logged */
    struct log_bucket warnings;
    struct timer retry;
    struct buf offer; /* the lists that the attendant has last sent directly */
    enum { OFFER_NONE, OFFER_WAITING, OFFER_MERGING, OFFER_MERGED } offer_state;
    struct err offer_err; /* why the merged offer was rejected */
    bool busy;            /* the fields below belong to the worker */
    struct job job;
    struct buf values[REVOCATIONS_VALUES_MAX]; /* newest first */
    size_t values_n;
    enum published_mode mode; /* PUBLISHED_ADD if the value is an offer */
    struct published *merged; /* the new set, or `set` if no list was accepted */
    struct err err;           /* why the newest value was rejected, or the set was not stored */
};

enum { REVOCATIONS_CLIENTS, REVOCATIONS_PEERS }; /* indexes of the feeds */

struct revocations { /* {0} is closed */
    struct env *env;
    struct kv *kv; /* NULL while there is no key space */
    int64_t revision;
    int64_t offered; /* the revision of the server certificates that were last passed on */
    int64_t bundle;  /* that of the trust bundle that server/run/ca_feed.h has last checked */
    struct timer check;
    struct revocation_feed feeds[2];
};

/* Load and apply the stored lists, unless r is open. Call it after the TLS settings have been
 * loaded. r must not move until revocations_close. */
void revocations_open(struct revocations *r, struct tls_config *clients, struct tls_config *peers);
/* Call revocations_open, and apply the lists in kv before returning. Call it again with the new key
 * space after a snapshot was installed. */
void revocations_follow(struct revocations *r, struct kv *kv, struct tls_config *clients,
                        struct tls_config *peers);
/* Call this after each turn of the event loop. It costs one comparison. */
void revocations_turn(struct revocations *r);
/* Stop using the key space, which is about to be freed. */
void revocations_pause(struct revocations *r);
/* Wait until the accepted lists are stored. Call it before the TLS settings are closed. */
void revocations_close(struct revocations *r);

enum offer_progress { OFFER_REFUSED, OFFER_VERIFYING, OFFER_STORING, OFFER_UNSTORED, OFFER_STORED };
/* Begin to apply lists that did not come through the key space. Repeat the call with the same text
 * to learn the result. OFFER_REFUSED sets err. */
enum offer_progress revocations_offer(struct revocation_feed *f, struct slice pem, struct err *err);

/* Reload the TLS files that have changed, and verify the lists of unknown CAs again. */
void revocations_rescan(struct revocations *r);
/* Return false while a list for peers awaits verification that was offered directly, or published
 * up to `revision`. Later values do not count, because a client can keep changing the key. Needs
 * the key space. */
bool revocations_are_current(struct revocations *r, int64_t revision);
/* Return the revision of a key's value, or 0 if there is none. `pair` may be NULL, and is valid
 * until the next call. */
int64_t revocations_read(const struct revocations *r, const char *key, struct pb_key_value *pair);

/* Append the metric with the numbers of the lists in use, whether they were published or are in the
 * configured files. */
void revocations_metrics(const struct revocations *r, struct buf *out);

#endif
