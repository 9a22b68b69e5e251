/* request - the global request enrol@moat, with which a client changes the hub's records.
 *
 * The privileged helper executes it without trusting the hub's main process: a key in the records
 * must have signed the request, and the rights come only from the records. Every field has a fixed
 * length, and the struct is also the wire format. */
#ifndef MOAT_SSH_ENROL_REQUEST_H
#define MOAT_SSH_ENROL_REQUEST_H

#include "core/x509/key.h"
#include "ssh/enrol/records.h"

#define ENROL_KEY_LEN       51 /* an Ed25519 key in SSH's encoding */
#define ENROL_SIGNATURE_LEN 83

enum enrol_kind {
    ENROL_JOIN,         /* a token enrols `key` */
    ENROL_INVITE_GUEST, /* a sharing device invites the guest `name`, with `key` as the token */
    ENROL_ADD_GUEST,    /* the same, with `key` as the guest's own key */
    ENROL_REVOKE_GUEST,
};

struct enrol_request {
    uint8_t kind;
    uint8_t signer[ENROL_KEY_LEN];
    uint8_t key[ENROL_KEY_LEN];
    char name[ENROL_NAME_MAX + 1]; /* padded with zero bytes */
    uint8_t valid_s[4];            /* of a guest's token; big-endian, as are the next two */
    uint8_t for_s[4];              /* of a guest's access; 0 for no limit */
    uint8_t counter[4];            /* must equal the signer's record's, which prevents a replay */
    uint8_t signature[ENROL_SIGNATURE_LEN];
    uint8_t key_signature[ENROL_SIGNATURE_LEN]; /* only for ENROL_JOIN */
};

/* The first byte of the hub's reply. A text follows. */
enum enrol_reply {
    ENROL_DONE, /* if a guest was revoked or replaced, the text is its fingerprint */
    ENROL_REFUSED,
    ENROL_FAILED,  /* the hub could not store the change; the request can be repeated later */
    ENROL_BUSY,    /* repeat the request after a moment */
    ENROL_COUNTER, /* repeat the request with the counter in the text */
};

/* Store an Ed25519 key in a field. */
void enrol_request_put_key(const struct pki_key *key, uint8_t field[ENROL_KEY_LEN]);
/* Sign the request for the hub with this host key fingerprint. `key` is NULL except for a join. */
void enrol_request_sign(struct enrol_request *q, const char *host, const struct pki_key *signer,
                        const struct pki_key *key);
/* Check the form of a request, but not its signatures. */
MUST_USE bool enrol_request_read(struct slice body, struct enrol_request *out);

/* Verify a request from the address `from`, and durably change the records in dir_path. Always
 * sets err: RC_OK with the text of ENROL_DONE, RC_END if there was nothing to change, RC_PERMISSION
 * for a refusal, RC_VERSION with the expected counter, or another code for a failure. */
MUST_USE enum rc enrol_request_execute(struct slice body, const char *dir_path, const char *from,
                                       int64_t now_s, struct err *err);

#endif
