/* Declarations shared by the files that implement ssh/client/hostkey.h. */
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

/* The names under which a host may be listed in known_hosts. */
enum hostkey_name {
    HOSTKEY_EXACT,
    HOSTKEY_BARE,    /* the name without a port; such a key is valid for all ports */
    HOSTKEY_MISTAKE, /* "[host]:22" or "[alias]:port", common mistakes that ssh never looks up */
    HOSTKEY_ADDRESS, /* the server's IP address, for CheckHostIP */
    HOSTKEY_BARE_ADDRESS,
    HOSTKEY_NAMES,
};

struct hostkey_verifier {
    struct hostkey_options opt;
    struct user user;
    struct arena arena;
    char *algorithms;

    /* The keys that are already known for this host. */
    char *names[HOSTKEY_NAMES]; /* NULL if the host has no name of this kind */
    struct known_hosts known[HOSTKEY_NAMES];
    struct pin pin;
    struct slice *revoked; /* the contents of each RevokedHostKeys file */
    /* set if a file or command that might revoke or contradict the host key could not be read */
    struct err broken;
    bool is_weakly_signed; /* the host certificate has a weak signature, which is not verified */
    /* hints for the user about known_hosts lines that were not used but might have matched */
    struct buf hints;

    /* State of the KnownHostsCommand. */
    struct io_capture *command; /* NULL while the command is not running */
    enum hostkey_name asked;
    void (*then)(struct hostkey_verifier *t);
    size_t from_files; /* number of lines in known[HOSTKEY_EXACT] that came from files */

    /* The key that the server presented. */
    bool is_hub;
    struct slice blob;
    struct ssh_key key;
    char fingerprint[SSH_FINGERPRINT_MAX];
    struct ssh_cert cert; /* zeroed if the server presented a plain key */
    struct ssh_key ca;

    struct lookup *lookup;
    enum sshfp_finding dns;
    bool dns_validated;
    struct buf refusal;

    /* State for UpdateHostKeys. */
    bool may_update;
    struct slice session_id;
    struct slice announced; /* the announced key blobs, as SSH strings */
    /* the announced host keys that are new; the server must prove that it holds them */
    struct buf fresh;
};

/* Read the known_hosts and RevokedHostKeys files. */
void hostkey_read_known(struct hostkey_verifier *t);
/* Once the server's key is set, run KnownHostsCommand and report bad lines. Calls hostkey_decide
 * afterwards, within this call or later. */
void hostkey_complete_known(struct hostkey_verifier *t);
void hostkey_decide(struct hostkey_verifier *t);
/* Append instructions for converting each known_hosts file that contains UTF-16. If `only` is not
 * NULL, consider only the file with that path. */
void hostkey_advise_on_utf16(const struct hostkey_verifier *t, const char *only, struct buf *out);
/* Return the RevokedHostKeys file that revokes this key or certificate, or NULL. */
const char *hostkey_revoking_file(const struct hostkey_verifier *t, struct slice blob);
/* Return true if HostKeyAlgorithms allows the server's key without a certificate. */
bool hostkey_allows_plain_key(const struct hostkey_verifier *t);

/* Return the @revoked line for this key under any of the host's names, or NULL. */
const struct known_host *hostkey_revocation(const struct hostkey_verifier *t,
                                            const struct ssh_key *key);
/* Return true if this is an RSA key shorter than RequiredRSASize. */
bool hostkey_is_too_short(const struct hostkey_verifier *t, const struct ssh_key *key);

#endif
