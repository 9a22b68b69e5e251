/* attendant - acts for a cluster's CA: it serves invitations, renews client certificates and
 * revocation lists, and publishes them in the cluster.
 *
 * All state is in the CA directory and in the cluster, so an attendant can be killed at any time,
 * and several can run on one directory. They take turns, and each reports the progress of all. No
 * lock is held between turns. All functions block. */
#ifndef MOAT_SETUP_ATTENDANT_ATTENDANT_H
#define MOAT_SETUP_ATTENDANT_ATTENDANT_H

#include "setup/attendant/invitation.h"

/* A new member that the cluster cannot reach for this long is removed again. */
#define ATTENDANT_UNREACHABLE_S 30

/* The home directory of moat-ca.service, and the file in it that holds a struct tunnel_url with the
 * member's SSH settings (setup/node/ca_ssh.h). */
#define ATTENDANT_HOME     "/run/moat-ca"
#define ATTENDANT_SSH_FILE ATTENDANT_HOME "/ssh.json"
extern const struct field attendant_ssh_fields[];

enum attendant_event_kind {
    ATTENDANT_PROGRESS,  /* an invitation has advanced */
    ATTENDANT_PUBLISHED, /* a certificate or a revocation list was renewed or published */
    ATTENDANT_TROUBLE,   /* a turn failed and will be retried; reported once per cause */
    ATTENDANT_RECOVERED
};

struct attendant_event { /* valid during the callback */
    enum attendant_event_kind kind;
    const char *invitation; /* the ID, or "" */
    const char *text;       /* a sentence for the operator */
};

struct attendant_options { /* the strings must outlive the attendant */
    const char *dir;
    const char *passphrase; /* NULL if the CA's keys are not encrypted */
    bool verified; /* the caller has just used the passphrase, so it is not checked again */
    int stop_fd;   /* calls return RC_CANCELED while it is readable; -1 for none */
    void (*report)(void *arg, const struct attendant_event *event); /* may be NULL */
    void *arg;
    bool resident; /* it keeps running, and sends heartbeats; attendant_run without IDs sets this */
};

struct attendant;

/* Check the directory and the passphrase, without connecting. Returns RC_NOT_FOUND if dir is not a
 * cluster's CA directory, and RC_PERMISSION if it is unreadable or the passphrase is wrong. */
MUST_USE enum rc attendant_new(const struct attendant_options *opt, struct attendant **out,
                               struct err *err);
void attendant_free(struct attendant *a); /* accepts NULL */

/* Create an invitation whose token works at once. *out is valid until attendant_free. Returns
 * RC_TIMEOUT if the cluster cannot be reached. */
MUST_USE enum rc attendant_invite(struct attendant *a, const struct invitation_terms *terms,
                                  struct invitation *out, struct err *err);

/* Store an invitation's hub_key. This does not need the cluster. */
MUST_USE enum rc attendant_note_hub(const struct attendant_options *opt, const char *id,
                                    const char *hub_key, struct err *err);

/* For `moat init`: return the invitations that are still needed for a cluster of `members`, and
 * create those that are missing or have expired. Print the tokens of those in INVITATION_OPEN. Once
 * the cluster has had that many members, there are none. Call invitations_fini afterwards. */
MUST_USE enum rc attendant_invite_founders(struct attendant *a, unsigned members, int64_t valid_s,
                                           struct invitations *out, struct err *err);

/* Cancel an invitation, and remove its newcomer if that has not caught up yet. If the cluster
 * cannot be reached, the invitation grants nothing any more, and *published is false. */
MUST_USE enum rc attendant_cancel(struct attendant *a, const char *id, bool *published,
                                  struct err *err);

/* Report the progress that has not been reported yet. attendant_run_once also does this. */
MUST_USE enum rc attendant_report_progress(struct attendant *a, struct err *err);

/* Only renew and publish revocation lists and certificates, and serve no invitation. */
MUST_USE enum rc attendant_publish(struct attendant *a, struct err *err);

/* The same after a revocation. If the cluster refuses the writes, it suffices that every member has
 * received the revocation lists directly, and `warning` gets the refusal. */
MUST_USE enum rc attendant_publish_revocation(struct attendant *a, struct err *warning,
                                              struct err *err);

/* Do everything that is due, once. A failure is returned, and not reported as an event. */
MUST_USE enum rc attendant_run_once(struct attendant *a, struct err *err);

/* Repeat attendant_run_once, and report failures as events. Returns:
 *
 * RC_OK        the invitations with these IDs were used, and are finished; never if ids is empty
 * RC_END       they need no more waiting, but one has expired or was cancelled; err says what to do
 * RC_TIMEOUT   at the deadline, which may be BLOCKING_FOREVER
 * RC_FOREIGN   another directory has superseded this one; the other functions fail likewise
 * RC_CANCELED  stop_fd is readable */
MUST_USE enum rc attendant_run(struct attendant *a, struct texts ids, uint64_t deadline_ns,
                               struct err *err);

/* Count the cluster's members as of the last turn. */
void attendant_count_members(const struct attendant *a, size_t *voters, size_t *learners);

/* Return whether the member that has sent `level` is connected to the member with this ID or,
 * unless it is NULL, with this name. */
struct pb_level_response;
bool attendant_sees_member(const struct pb_level_response *level, uint64_t id, const char *name);

#endif
