/* inner - what the files of this folder share. All functions except the public ones expect that
 * the caller has entered the directory as its owner (pki/ca/owner.h). */
#ifndef MOAT_SETUP_ATTENDANT_INNER_H
#define MOAT_SETUP_ATTENDANT_INNER_H

#include "core/base/backoff.h"
#include "etcd/client/calls.h"
#include "pki/ca/ca.h"
#include "pki/ca/owner.h"
#include "setup/attendant/attendant.h"
#include "setup/attendant/revocation.h"
#include "setup/attendant/rotation.h"
#include "setup/authority/authority.h"
#include "setup/authority/cluster_file.h"
#include "setup/authority/forwarding.h"
#include "setup/authority/grant.h"
#include "setup/authority/trust_update.h"
#include "setup/mailbox/identity.h"
#include "setup/mailbox/request.h"

/* ---- turn.c ---- */

struct delivery {           /* the last attempt of delivery.c */
    uint64_t lists;         /* a hash of the revocation lists that were sent */
    uint64_t due_ns;        /* when the same lists are sent again */
    size_t members;         /* 0 if there was no attempt */
    size_t reached;         /* the members that use the lists */
    bool complete;          /* every member has stored the lists */
    bool unstored;          /* a member could not write the lists to its disk */
    bool absent;            /* a member has not answered */
    uint64_t absent_due_ns; /* replaces due_ns while the lists are published */
    struct backoff backoff;
    struct err missing; /* why the first other member does not use them */
};

struct attendant {
    struct attendant_options opt;
    struct blocking_loop loop;
    struct blocking_loop ssh; /* of ssh_url.c; its io is NULL without SSH */
    bool ssh_has_worked;
    uint64_t ssh_retry_ns;
    struct backoff ssh_backoff;
    struct identity identity;
    struct identity ssh_identity;
    bool has_route;          /* `loop` dials through the cluster's SSH route, with ssh_identity */
    struct client *client;   /* NULL until the first turn, and after a failure */
    struct buf client_basis; /* what the client was made from, without the key */
    struct buf *keys; /* the decrypted keys of a CA with a passphrase, as PEM; by index of the CA */
    size_t keys_n;
    size_t first_endpoint;
    struct err connect_error;
    struct buf published;  /* identifies the CA's record and the cluster's keys when they agreed */
    int64_t renewed_s;     /* when the CA directory was last checked for renewals */
    off_t renewed_bytes;   /* the size of its record then */
    uint64_t heartbeat_ns; /* when the next heartbeat is due */
    uint64_t reseal_ns;    /* when it may again replace what another copy has sealed */
    bool admitted;         /* the cluster has accepted this directory */
    bool compared;         /* it has compared the directory with the sealed copy before */
    bool superseded;       /* it never will again */
    bool unsealed;         /* the last change could not be sealed */
    uint64_t rotation_due_ns; /* when a rotation is checked again */
    uint64_t rotation_pause_ms;
    uint64_t removed_members_seen; /* a hash of the record and the members at the last check */
    uint64_t removed_members_retry_ns;
    uint64_t hubs_seen; /* a hash of the members and the hubs' clients at the last update */
    uint64_t hubs_due_ns;
    struct backoff hubs_backoff;
    struct delivery delivery;
    size_t voters;
    size_t learners;
    struct invitations known;            /* as last reported */
    struct arena kept;                   /* what attendant_invite returned */
    enum rc trouble;                     /* the failure that was last reported */
    char nonces[64][MESSAGE_ID_LEN + 1]; /* for requests; "" once used */
    size_t nonces_issued;
    int64_t requested_s;   /* when the last request came */
    int64_t moves_checked; /* identifies the record when it had no unfinished move */
};

/* One pass of an attendant over its work: it connects, takes the lock, acts, and releases both. */
struct turn {
    struct attendant *a;
    struct err *err;
    struct ca_owner owner;
    struct calls calls; /* its arena holds everything that lasts for the turn */
    int64_t now_s;
    struct cluster_file cluster;
    struct pb_member_list_response members;
    int lock_fd; /* -1 unless the turn holds the attendants' lock */
    struct invitations list;
    /* publish_all has compared the directory with the cluster's keys, but could not write them. */
    bool writes_refused;
};

/* Call turn_end afterwards, even on failure. */
MUST_USE enum rc turn_begin(struct turn *t, struct attendant *a, struct err *err);
enum rc turn_end(struct turn *t, enum rc rc); /* returns rc */
/* Renew what is due in the CA directory, connect, and list the members. */
MUST_USE enum rc turn_connect(struct turn *t);
MUST_USE enum rc turn_list_members(struct turn *t);
/* Take the attendants' lock and load the invitations. Returns RC_LOCKED if another attendant keeps
 * the lock, at once and without a message unless `wait` is set. */
MUST_USE enum rc turn_lock(struct turn *t, bool wait);
/* Open the CA directory for writing and read its keys. turn_close_ca then writes the derived files
 * if rc is RC_OK, and releases the lock. Make no request to the cluster in between. */
MUST_USE enum rc turn_open_ca(struct turn *t, struct ca_dir *ca);
MUST_USE enum rc turn_close_ca(struct turn *t, struct ca_dir *ca, enum rc rc);
MUST_USE enum rc turn_unlock_ca(struct turn *t, struct ca_dir *ca);
MUST_USE enum rc turn_read_ca(struct turn *t, struct ca_dir *ca); /* without the lock and keys */
MUST_USE enum rc turn_save_cluster(struct turn *t);

const char *turn_printf(struct turn *t, const char *fmt, ...) PRINTF(2, 3);
/* Add a sentence to the invitation's history, and save the invitation. */
MUST_USE enum rc turn_note(struct turn *t, struct invitation *i, const char *fmt, ...) PRINTF(3, 4);
void turn_report(const struct turn *t, const char *fmt, ...) PRINTF(2, 3); /* ATTENDANT_PUBLISHED */

/* ---- members.c ---- */

const struct pb_member *members_with_id(const struct turn *t, uint64_t id);
const struct pb_member *members_with_name(const struct turn *t, const char *name);
const struct pb_member *members_with_url(const struct turn *t, const char *peer_url);
/* Find out whether the member that answers the attendant has a connection to this member. If both
 * are outbound, a reachable voter's connection counts too. */
MUST_USE enum rc members_is_connected(struct turn *t, uint64_t id, bool *out);
/* List the peer hosts of the running members, without the member with this ID. */
MUST_USE enum rc members_list_running(struct turn *t, uint64_t except, struct texts *out);
/* Return the page /metrics at a client URL, or "" if the member does not answer. */
const char *members_fetch_metrics(struct turn *t, const char *url, uint64_t deadline_ns);
/* Return the refusal for a newcomer to which the cluster has no connection. */
const char *members_explain_unreachable(struct turn *t, const struct invitation *i);
const char *members_initial_cluster(struct turn *t, const struct invitation *newcomer);

/* Add the newcomer as a learner, unless that was done. Returns RC_AGAIN, with the reason in
 * *waits_for, if the cluster cannot add a member now, and likewise RC_VERSION if an older release
 * keeps it from adding an outbound member. */
MUST_USE enum rc members_add_learner(struct turn *t, struct invitation *i, const char **waits_for);
MUST_USE enum rc members_remove(struct turn *t, uint64_t id);
MUST_USE enum rc members_unmark(struct turn *t, uint64_t id);
/* Return the member with this name or hexadecimal ID, or NULL. */
const struct pb_member *members_find_replaced(struct turn *t, const char *name);
/* Return RC_EXISTS if that member is alive. */
MUST_USE enum rc members_check_lost(struct turn *t, const char *name);
enum members_past { PAST_OTHER, PAST_STANDBY, PAST_MAYBE_STANDBY };
/* Find out whether that member is a standby or, if the cluster no longer lists it, was one. */
MUST_USE enum rc members_find_past(struct turn *t, const char *name, enum members_past *out);
/* Promote the newcomers that have caught up, as far as their terms allow. */
MUST_USE enum rc members_promote(struct turn *t);

/* ---- revocation.c and removed_members.c ---- */

MUST_USE enum rc revocation_run_in_turn(struct turn *t, struct revocation *d);
/* If the turn holds the lock, record the members' IDs, and revoke those that were removed. */
MUST_USE enum rc removed_members_check(struct turn *t);
/* Return the member that runs on a machine, or NULL. */
const struct pb_member *removed_members_find(const struct pb_member_list_response *list,
                                             const struct machine *m);

/* ---- copies.c ---- */

struct merge;

/* Call merge_record for another copy's record, which may be empty, and set *complete to its result.
 * If that record has a new gap, this directory may lack certificates too. */
MUST_USE enum rc copies_merge(struct turn *t, struct merge *m, struct slice record, bool *complete);
/* After publish_all: return RC_FOREIGN if a name may have certificates that are unknown here. */
enum rc copies_check_current(struct turn *t, struct err *err);

/* ---- crl_numbers.c; call publish_all first ---- */

/* Returns false if a voter uses a revocation list that the CA directory could not learn of. */
bool crl_numbers_are_known(struct turn *t);
/* Give each voter a second to apply the lists. Doctor reports a member that stays behind. */
MUST_USE enum rc crl_numbers_await(struct turn *t);

/* ---- delivery.c ---- */

/* Send the revocation lists to the members, if the lists have changed or a retry is due. Call this
 * after an attempt to publish them, because that attempt updates an older copy of the directory. */
void delivery_run(struct turn *t, bool published);
/* Set err to how far the unpublished lists are in effect, and return unpublished->rc. */
enum rc delivery_explain(struct turn *t, const struct err *unpublished, struct err *err);
/* Call publish_all and delivery_run. This also succeeds if the cluster refuses the writes but every
 * member uses the lists; `warning`, which may be NULL, then gets the refusal. */
MUST_USE enum rc delivery_publish(struct turn *t, struct err *warning);

/* ---- hub_members.c ---- */

/* Pass t->members on to the hubs of the cluster's clients. A failure is reported as an event.
 * The turn must hold no lock, because `moat invite --ssh` takes the hub's lock first. */
void hub_members_attend(struct turn *t);

/* ---- ssh_url.c ---- */

/* Get and use the loop in a CA_CALLER_SCOPE, because the CA's account cannot read the SSH key. */
struct blocking_loop *ssh_url_loop(struct turn *t);
/* The loop for the connection to the cluster. The member on this machine needs no SSH, but may be
 * down or a learner, so the service changes the route after each timeout. */
struct blocking_loop *ssh_url_cluster_loop(struct turn *t);

/* ---- review.c ---- */

/* Set terms->standby if the member to replace was a standby, and report that to the operator. */
MUST_USE enum rc review_keep_standby(struct turn *t, struct invitation_terms *terms);
/* Check a request against the invitation's terms, the cluster and the CA directory. Returns
 * RC_INVALID, RC_EXISTS for a name that is taken, or RC_ADDR_IN_USE for the address of a running
 * member, with the reason in `refusal`. */
MUST_USE enum rc review_request(struct turn *t, const struct invitation *i,
                                const struct message_request *r, struct err *refusal);
/* Return the client URL that the newcomer's issuer may cover if it is outbound, or NULL. */
const char *review_lan_url(const struct turn *t, const struct invitation *own);
/* Check the terms of a new invitation. */
MUST_USE enum rc review_terms(struct turn *t, const struct invitation_terms *terms);

/* ---- admit.c ---- */

/* Advance every invitation as far as possible. The turn holds the lock. */
MUST_USE enum rc admit_all(struct turn *t);
MUST_USE enum rc admit_one(struct turn *t, struct invitation *i); /* promotes no member */
/* Create the token's user, and remove the member that the invitation replaces. */
MUST_USE enum rc admit_prepare(struct turn *t, struct invitation *i);

/* ---- heartbeat.c ---- */

MUST_USE enum rc heartbeat_send(struct turn *t);

/* ---- seal.c ---- */

struct merge;
struct seal { /* one attempt to publish, which calls the next four functions in order */
    struct pb_range_response keys;
    struct sealed_copy published; /* {0} unless the keys hold a complete copy */
    bool was_published;           /* the keys have once held a copy of this directory */
    struct sealed_copy own;       /* what they should hold; {0} if the CA is not sealed */
};
MUST_USE enum rc seal_fetch(struct turn *t, struct seal *out);
/* Read the directory's bundle, and take over what the directory lacks. */
MUST_USE enum rc seal_merge(struct turn *t, struct seal *seal, struct merge *m);
/* Seal the directory if it has changed. Returns RC_AGAIN if it must be opened for writing first. */
MUST_USE enum rc seal_update(struct turn *t, const struct ca_dir *ca, struct seal *seal);
/* Returns RC_AGAIN if a key has changed since seal_fetch. */
MUST_USE enum rc seal_publish(struct turn *t, const struct seal *seal, bool *changed);

/* Return RC_FOREIGN if the cluster's bundle supersedes the directory's. */
MUST_USE enum rc seal_check_holder(struct turn *t);
MUST_USE enum rc seal_superseded(struct turn *t, const char *cause); /* returns RC_FOREIGN */

/* ---- Requests ---- */

/* Like attendant_run's result, but RC_AGAIN while there is something to wait for. */
MUST_USE enum rc attendant_outcome(const struct attendant *a, struct texts ids, struct err *err);
MUST_USE enum rc respond_all(struct turn *t); /* releases the attendants' lock */
/* Execute a member's REQUEST_SSH_HOST. */
MUST_USE enum rc ssh_host_grant(struct turn *t, const char *member, const struct request *r,
                                struct request_answer *out);
/* Execute a member's REQUEST_MOVE. */
MUST_USE enum rc reissue_grant(struct turn *t, const char *member, const struct request *r,
                               struct request_answer *out);
MUST_USE enum rc reissue_settle(struct turn *t); /* revokes the issuers that moves have left */
bool reissue_covers(const struct issued *issuer, const char *host);

/* ---- rotation_*.c ---- */

/* Advance a rotation, if the turn holds the lock. Call this after publish_all. */
MUST_USE enum rc rotation_attend(struct turn *t);
/* Write under the record's lock, because its holder deletes the directory's partial files. */
MUST_USE enum rc rotation_replace_file(struct turn *t, const struct ca_dir *ca, const char *name,
                                       struct slice text);
/* Sets *changed if the file had other contents. */
MUST_USE enum rc rotation_file_write(struct turn *t, const struct ca_dir *ca,
                                     const struct rotation_file *f, bool *changed);
/* Cancel the open tokens of the old CAs. A stolen directory has them, and they would yield
 * certificates from the new CAs. */
MUST_USE enum rc rotation_cancel_tokens(struct turn *t, const struct ca_dir *ca);
/* Return true if the attendant can finish the rotation with a bundle that is already signed. */
bool rotation_has_final_bundle(struct turn *t, const struct ca_dir *ca);
/* Return why the members are not ready for the next phase, or "". */
const char *rotation_check_members(struct turn *t, const struct ca_dir *ca,
                                   const struct rotation_file *f);
/* Ask one member; clients_of_ca is as in moatpb.DiagnoseRequest. */
MUST_USE enum rc rotation_diagnose(struct turn *t, const struct pb_member *m,
                                   struct slice clients_of_ca, struct pb_diagnose_response *out);
/* Return the word that stands for the holder of a certificate in rotation_file.connected. */
const char *rotation_holder(const struct issued *i);
/* Set f->connected. Return why that list may be incomplete, or "". */
const char *rotation_find_connections(struct turn *t, const struct ca_dir *ca,
                                      struct rotation_file *f);
/* Add new confirmations to f, and permit the other clients to write theirs. */
MUST_USE enum rc rotation_check_clients(struct turn *t, const struct ca_dir *ca,
                                        struct rotation_file *f);
MUST_USE enum rc rotation_forget_clients(struct turn *t, const struct ca_dir *ca);

/* ---- publish.c ---- */

/* Renew the certificates and revocation lists that are due. This does not need the cluster. */
MUST_USE enum rc publish_renew(struct turn *t);
/* Make the cluster's keys agree with the CA directory. */
MUST_USE enum rc publish_all(struct turn *t);

#endif
