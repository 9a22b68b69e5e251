/* login - may this key log in to this account now, and with which rights?
 *
 * An account's files are parsed once, into a `struct permit_keys`. A judgement then costs a binary
 * search and the lines of that key. A certificate's signature is verified once, and only if a line
 * names its CA. The keys never change, so any thread may use them. */
#ifndef MOAT_SSH_POLICY_LOGIN_H
#define MOAT_SSH_POLICY_LOGIN_H

#include "core/text/address.h"
#include "ssh/config/authorized_keys.h"
#include "ssh/policy/account.h"
#include "ssh/proto/key.h"
#include "ssh/proto/server.h"

#define PERMIT_QUICK_BYTES 4096u /* of a key's lines, for permit_login_is_quick */
/* Bytes after the first * of a line's permitopen and permitlisten entries, together. Each is
 * compared with each letter of a name, at every forward. */
#define PERMIT_PATTERN_BYTES_MAX 2048u

struct permit_keys;

/* Borrows nothing. files: the disk, or a replay of both kinds of permit_account_read. */
struct permit_keys *permit_keys_new(const struct sshconf_server *server,
                                    const struct permit_account *account,
                                    struct sshconf_files *files);
void permit_keys_free(struct permit_keys *k);

/* Dead lines, unreadable files, options without effect: to be told once for each reading. */
const struct sshconf_notes *permit_keys_notes(const struct permit_keys *k);
/* Does a line still name the key, or the CA, with this fingerprint, and is that not revoked? A line
 * that has expired, or has a slip in its options, counts; so does a file that cannot be read. */
bool permit_keys_have(const struct permit_keys *k, const char *fingerprint);
/* Does a permitlisten of the account name this endpoint (as permit_name spells it)? */
bool permit_keys_expect(const struct permit_keys *k, const struct address *name);
/* The text of these settings' Banner; empty: none. It lives as long as k. */
struct slice permit_keys_banner(const struct permit_keys *k, const struct sshconf_rules *rules);

struct permit_attempt {
    struct ssh_login key;      /* its user is not looked at; algorithm NULL: any */
    const char *address;       /* the client's. NULL: unknown, and from= and the like let it pass */
    const char *local_address; /* may be NULL */
    uint16_t local_port;       /* may be 0 */
    uint64_t now_s;            /* since 1970 */
    bool any_account; /* the account is only a guess: skip the rules that depend on its name */
};

struct permit_login { /* {0} is empty; it owns all that it points to, and may be moved */
    const char *account;
    uid_t uid;
    const char *home;
    char fingerprint[SSH_FINGERPRINT_MAX];    /* of the key, also if it came in a certificate */
    char ca_fingerprint[SSH_FINGERPRINT_MAX]; /* "": no certificate */
    const char *description; /* as sshd logs it: "ED25519 SHA256:…", "ED25519-CERT … ID … CA …" */
    const char *comment;  /* the line's, or the certificate's ID; escaped */
    struct sshconf_at at; /* the line that lets it in, and where its options are written */
    struct sshconf_key_options options; /* the strictest of that line's and the certificate's */
    const char *command; /* ForceCommand, else the options'; NULL: none. sshconf_command_echoes */
    uint64_t until_s;    /* from this second on it would be refused; UINT64_MAX: never */
    struct sshconf_rules rules;
    struct sshconf_server *server;
    struct arena arena;
};

struct permit_refusal {
    struct sshconf_at at;  /* the line that decides, if one does; it lives as long as the keys */
    struct err why;        /* for the log, in sshd's words, with the place */
    struct err for_client; /* what sshd says to the client in a debug message; mostly "" */
};

/* RC_NOT_FOUND: no line has this key, which is common: clients try all that they have.
 * RC_PERMISSION: something refuses it. */
MUST_USE enum rc permit_login_authorize(const struct permit_keys *k,
                                        const struct permit_attempt *attempt,
                                        struct permit_login *out, struct permit_refusal *refusal);
void permit_login_fini(struct permit_login *l);
/* Is the judgement of this key sure to take microseconds? Not for a certificate, or a key with many
 * or long lines. */
bool permit_login_is_quick(const struct permit_keys *k, struct slice blob);

/* Visit each key of the account, in the order of its files, as if it made this attempt (whose key
 * is not looked at). refusal is NULL if it would get in; if not, login still says whose line it is.
 * A CA stands for a certificate that forbids nothing, once for each line of principals: then
 * options.cert_authority is set, and both fingerprints are the CA's. The visitor may keep a login
 * by moving it away and leaving {0}. */
void permit_keys_walk(const struct permit_keys *k, const struct permit_attempt *attempt,
                      void (*visit)(void *arg, struct permit_login *login,
                                    const struct permit_refusal *refusal),
                      void *arg);
/* As one step of that walk, for a line of authorized_keys that need not be in the account's files.
 * RC_PERMISSION: its key, or its CA's certificates, would be refused. */
MUST_USE enum rc permit_keys_try_line(const struct permit_keys *k, struct permit_attempt attempt,
                                      struct slice text, const struct sshconf_authorized *parsed,
                                      struct err *why);

struct permit_search {
    bool (*wanted)(const struct permit_login *login); /* it may look only at the options */
    bool (*is_canceled)(void *arg); /* asked after each line; true ends the search without a key */
    void *arg;
};

/* Would a wanted key get in? The same walk, which ends at that key. */
bool permit_keys_any(const struct permit_keys *k, const struct permit_attempt *attempt,
                     const struct permit_search *search);

#endif
