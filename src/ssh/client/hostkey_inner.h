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
enum hostkey_name {
    HOSTKEY_EXACT,
    HOSTKEY_BARE,    /* without its port: a key there is good for all ports */
    HOSTKEY_MISTAKE, /* "[host]:22", "[alias]:port": no ssh looks there */
    HOSTKEY_ADDRESS, /* the server's IP address, for CheckHostIP */
    HOSTKEY_BARE_ADDRESS,
    HOSTKEY_NAMES,
};

struct hostkey_verifier {
    struct hostkey_options opt;
    struct user user;
    struct arena arena;
    char *algorithms;

    /* What is known. */
    char *names[HOSTKEY_NAMES]; /* NULL: it has no such name */
    struct known_hosts known[HOSTKEY_NAMES];
    struct pin pin;
    struct slice *revoked; /* the text of each file of RevokedHostKeys */
    struct err broken;     /* something that might speak against a key cannot be understood */
    bool is_weakly_signed; /* the certificate, so its signature is not verified */
    struct buf hints;      /* lines about what might have spoken for one */

    /* KnownHostsCommand. */
    struct io_capture *command; /* NULL: it does not run */
    enum hostkey_name asked;
    void (*then)(struct hostkey_verifier *t);
    size_t from_files; /* lines of known[HOSTKEY_EXACT] */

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

void hostkey_read_known(struct hostkey_verifier *t); /* the files */
/* Once the server's key is set: ask KnownHostsCommand, and report bad lines. hostkey_decide
 * follows, within the call or later. */
void hostkey_complete_known(struct hostkey_verifier *t);
void hostkey_decide(struct hostkey_verifier *t);
/* Append, for each known_hosts file with text in UTF-16, lines that say how to convert it.
 * only: the one file to consider; NULL: all. */
void hostkey_advise_on_utf16(const struct hostkey_verifier *t, const char *only, struct buf *out);
/* The file of RevokedHostKeys that revokes a key or certificate; NULL: none does. */
const char *hostkey_revoking_file(const struct hostkey_verifier *t, struct slice blob);
/* Does HostKeyAlgorithms allow the server's key without a certificate? */
bool hostkey_allows_plain_key(const struct hostkey_verifier *t);

/* The @revoked line for a key, under any of the host's names; NULL: there is none. */
const struct known_host *hostkey_revocation(const struct hostkey_verifier *t,
                                            const struct ssh_key *key);
bool hostkey_is_too_short(const struct hostkey_verifier *t,
                          const struct ssh_key *key); /* RequiredRSASize */

#endif
