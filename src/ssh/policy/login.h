/* login - decides whether a key may log in to an account, and with which permissions.
 *
 * An account's files are parsed once into a `struct permit_keys`. Each decision then costs a binary
 * search plus parsing the lines of that key. A certificate's signature is verified once, and only
 * if a line names its CA. A permit_keys is immutable, so any thread may use it. */
#ifndef MOAT_SSH_POLICY_LOGIN_H
#define MOAT_SSH_POLICY_LOGIN_H

#include "core/text/address.h"
#include "ssh/config/authorized_keys.h"
#include "ssh/policy/account.h"
#include "ssh/proto/key.h"
#include "ssh/proto/server.h"

/* permit_login_is_quick is true only if a key's authorized_keys lines total at most this size */
#define PERMIT_QUICK_BYTES 4096u
/* Limit on the wildcard patterns in the permitopen and permitlisten entries of one line: the total
 * number of bytes that follow the first * of each entry. The limit bounds the matching time,
 * because each such byte may be compared with each character of a requested name. */
#define PERMIT_PATTERN_BYTES_MAX 2048u

struct permit_keys;

/* Parse an account's key files. `files` either reads from disk or holds the copies that
 * permit_account_read made of both kinds of files. The result borrows nothing from the
 * arguments. */
struct permit_keys *permit_keys_new(const struct sshconf_server *server,
                                    const struct permit_account *account,
                                    struct sshconf_files *files);
void permit_keys_free(struct permit_keys *k);

/* Return the diagnostics about unusable lines, unreadable files and options without effect. Log
 * them once each time the files are read. */
const struct sshconf_notes *permit_keys_notes(const struct permit_keys *k);
/* Return true if some line still lists the key or CA with this fingerprint, and it is not revoked.
 * An expired line, a line with invalid options and an unreadable file all count as listing it. */
bool permit_keys_have(const struct permit_keys *k, const char *fingerprint);
/* Return true if a permitlisten option in the account names this tunnel endpoint. `name` must come
 * from permit_name. */
bool permit_keys_expect(const struct permit_keys *k, const struct address *name);
/* Return the contents of the Banner file in these settings, or an empty slice if there is none. The
 * slice is valid as long as k. */
struct slice permit_keys_banner(const struct permit_keys *k, const struct sshconf_rules *rules);

struct permit_attempt {
    /* the offered key; key.user is ignored, and a NULL key.algorithm matches any algorithm */
    struct ssh_login key;
    const char *address; /* the client's address; if NULL, address checks such as from= pass */
    const char *local_address; /* may be NULL */
    uint16_t local_port;       /* may be 0 */
    uint64_t now_s;            /* Unix time */
    bool any_account; /* the account name is only a guess, so skip the rules that depend on it */
};

/* The result of a successful login. It owns everything that it points to, and may be moved. A
 * zeroed struct is empty. */
struct permit_login {
    const char *account;
    uid_t uid;
    const char *home;
    /* fingerprint of the user's key, even if the key is in a certificate */
    char fingerprint[SSH_FINGERPRINT_MAX];
    char ca_fingerprint[SSH_FINGERPRINT_MAX]; /* "" if the login used no certificate */
    const char *description; /* as sshd logs it: "ED25519 SHA256:…", "ED25519-CERT … ID … CA …" */
    const char *comment;  /* the line's comment or the certificate's ID, escaped */
    struct sshconf_at at; /* the line that authorized the key and holds its options */
    /* the line's and the certificate's options combined; the stricter value wins */
    struct sshconf_key_options options;
    /* ForceCommand, or else the command= option, or NULL (see sshconf_command_echoes) */
    const char *command;
    uint64_t until_s; /* Unix time at which the authorization expires; UINT64_MAX means never */
    struct sshconf_rules rules;
    struct sshconf_server *server;
    struct arena arena;
};

struct permit_refusal {
    struct sshconf_at at;  /* the deciding line, if any; valid as long as the permit_keys */
    struct err why;        /* for the log, in sshd's wording, with file and line */
    struct err for_client; /* the debug message that sshd would send to the client; usually "" */
};

/* Decide whether a login attempt is allowed. Returns RC_NOT_FOUND if no line lists the key, which
 * is common because clients try all their keys, and RC_PERMISSION if a rule denies it. */
MUST_USE enum rc permit_login_authorize(const struct permit_keys *k,
                                        const struct permit_attempt *attempt,
                                        struct permit_login *out, struct permit_refusal *refusal);
void permit_login_fini(struct permit_login *l);
/* Return true if authorizing this key is certain to take only microseconds. Returns false for a
 * certificate, and for a key with many or long lines. */
bool permit_login_is_quick(const struct permit_keys *k, struct slice blob);

/* Call `visit` for each key of the account, in file order, as if that key made this login attempt
 * (attempt->key is ignored). `refusal` is NULL if the key could log in. Otherwise `login` still
 * identifies the key's line.
 *
 * A CA is visited as if it were an unrestricted certificate, once for each line of principals;
 * options.cert_authority is then set, and both fingerprints are the CA's. To keep a login, the
 * visitor moves the struct and leaves *login zeroed. */
void permit_keys_walk(const struct permit_keys *k, const struct permit_attempt *attempt,
                      void (*visit)(void *arg, struct permit_login *login,
                                    const struct permit_refusal *refusal),
                      void *arg);
/* Check one authorized_keys line as permit_keys_walk would; the line need not be in the account's
 * files. Returns RC_PERMISSION if its key, or its CA's certificates, would be denied. */
MUST_USE enum rc permit_keys_try_line(const struct permit_keys *k, struct permit_attempt attempt,
                                      struct slice text, const struct sshconf_authorized *parsed,
                                      struct err *why);

struct permit_search {
    /* Selects the keys to search for. May inspect only login->options. */
    bool (*wanted)(const struct permit_login *login);
    /* Called after each line. Returning true ends the search without a result. */
    bool (*is_canceled)(void *arg);
    void *arg;
};

/* Return true if some key that search->wanted selects could log in. Stops at the first such key. */
bool permit_keys_any(const struct permit_keys *k, const struct permit_attempt *attempt,
                     const struct permit_search *search);

#endif
