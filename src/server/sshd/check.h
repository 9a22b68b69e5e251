/* check - tests whether a member's own sshd would admit the other members. The check logs in with
 * the member's SSH certificate, compares the host key with the published one, and connects to the
 * member's ports.
 *
 * A failed login counts towards fail2ban's ban (5 in 10 minutes) and sshd's PerSourcePenalties. It
 * is therefore recorded in the member's --pki directory. For OWN_SSHD_PAUSE_S, every check reports
 * that record instead of logging in, however often doctor runs or the server restarts. */
#ifndef MOAT_SERVER_SSHD_CHECK_H
#define MOAT_SERVER_SSHD_CHECK_H

#include "core/base/arena.h"
#include "server/sshd/login.h"

#define OWN_SSHD_PAUSE_S 210u /* allows three failed logins in 10 minutes */
#define OWN_SSHD_METRIC  "moat_sshd_state"

struct own_sshd_check {
    /* The caller sets these fields, and zeroes the others. */
    const char *pki;
    const char *address;                    /* the host of the member's peer URL */
    uint16_t ports[OWN_LOGIN_PORTS];        /* zeros if the server is stopped */
    void (*done)(struct own_sshd_check *c); /* may be NULL */

    enum own_sshd_state state; /* OWN_SSHD_UNKNOWN if the check is impossible */
    const char *why;           /* one sentence, unless the state is OWN_SSHD_OK */
    unsigned pause_s;          /* if the result is from the record: the time until it expires */
    bool postponed;            /* the check is impossible only for a short time */
    bool checked;

    /* Private. */
    struct arena arena;
    struct io_loop *loop;
    struct pki_key *key;
    struct buf published; /* the host key */
    bool guessed;         /* the published address is a name, or is behind NAT */
    struct own_login login;
    struct timer retry; /* repeats a dropped connection once */
};

/* Read the member's files; may block. Returns false if the result is known without a login. */
MUST_USE bool own_sshd_prepare(struct own_sshd_check *c);
/* Log in, set the result and c->checked, and call c->done, never from within this function. */
void own_sshd_log_in(struct own_sshd_check *c, struct io_loop *loop);
/* Update the record after a login; may block. Returns false if the login has failed and could not
 * be recorded. */
bool own_sshd_record(const struct own_sshd_check *c);
/* Cancel any login. If there was one, *c must stay valid until the loop is freed. */
void own_sshd_fini(struct own_sshd_check *c);

/* Delete the record after a repair of sshd. Returns true if there was one. */
bool own_sshd_forget(const char *pki);

/* Return a stable name for logs and metrics, or the state with that name. */
const char *own_sshd_state_name(enum own_sshd_state state);
enum own_sshd_state own_sshd_state_find(struct slice name);
/* Describe a failure, as in "sshd refuses the member's certificate". */
const char *own_sshd_state_text(enum own_sshd_state state);

#endif
