/* What the files of ssh/client/hostkey.h share. */
#ifndef MOAT_SSH_CLIENT_HOSTKEY_INNER_H
#define MOAT_SSH_CLIENT_HOSTKEY_INNER_H

#include "net/dns/sshfp.h"
#include "net/io/child.h"
#include "ssh/client/hostkey.h"
#include "ssh/client/pin.h"
#include "ssh/client/user.h"
#include "ssh/config/client.h"
#include "ssh/config/known_hosts.h"
#include "ssh/proto/cert.h"

/* The names that a host may stand under in known_hosts. */
enum trust_name {
    TRUST_EXACT,
    TRUST_BARE,    /* without its port: a key there is good for all ports */
    TRUST_MISTAKE, /* "[host]:22", "[alias]:port": no ssh looks there */
    TRUST_ADDRESS, /* the server's IP address, for CheckHostIP */
    TRUST_BARE_ADDRESS,
    TRUST_NAMES,
};

struct trust {
    struct trust_options opt;
    struct user user;
    struct arena arena;
    char *algorithms;

    /* What is known. */
    char *names[TRUST_NAMES]; /* NULL: it has no such name */
    struct known_hosts known[TRUST_NAMES];
    struct pin pin;
    struct slice *revoked; /* the text of each file of RevokedHostKeys */
    struct err broken;     /* something that might speak against a key cannot be understood */
    bool is_weakly_signed; /* the certificate, so its signature is not verified */
    struct buf hints;      /* lines about what might have spoken for one */

    /* KnownHostsCommand. */
    struct io_capture *command; /* NULL: it does not run */
    enum trust_name asked;
    void (*then)(struct trust *t);
    size_t from_files; /* lines of known[TRUST_EXACT] */

    /* What the server shows. */
    struct slice blob;
    struct ssh_key key;
    char fingerprint[SSH_FINGERPRINT_MAX];
    struct ssh_cert cert; /* {0}: it is none */
    struct ssh_key ca;

    struct lookup *lookup;
    enum sshfp_finding dns;
    bool dns_validated;
    struct buf refusal;

    /* UpdateHostKeys. */
    bool may_update;
    struct slice session_id;
    struct slice announced; /* blobs, as strings */
    struct buf fresh;       /* those of them that are to be proved */
};

void trust_read_known(struct trust *t); /* the files */
/* Once the server's key is set: ask KnownHostsCommand, and report bad lines. trust_decide follows,
 * within the call or later. */
void trust_complete_known(struct trust *t);
void trust_decide(struct trust *t);
/* Append, for each known_hosts file with text in UTF-16, lines that say how to convert it.
 * only: the one file to consider; NULL: all. */
void trust_advise_on_utf16(const struct trust *t, const char *only, struct buf *out);
/* The file of RevokedHostKeys that revokes a key or certificate; NULL: none does. */
const char *trust_revoking_file(const struct trust *t, struct slice blob);
/* Does HostKeyAlgorithms allow the server's key without a certificate? */
bool trust_allows_plain_key(const struct trust *t);

/* The @revoked line for a key, under any of the host's names; NULL: there is none. */
const struct known_host *trust_revocation(const struct trust *t, const struct ssh_key *key);
bool trust_is_too_short(const struct trust *t, const struct ssh_key *key); /* RequiredRSASize */

#endif
