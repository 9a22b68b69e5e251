/* retry - decides when to connect to an SSH host again. It does no I/O.
 *
 * A host's defences count connections by source address, so all programs of a machine and its
 * administrator share these default limits:
 *
 * - `ufw limit` rejects the sixth connection in 30 s. A rejected connection counts twice, so the
 *   block ends only if there were at most two attempts in the last 30 s.
 * - fail2ban bans an address at the fifth refused login in 10 minutes, and cuts its sessions. It
 *   scales an older count down instead of dropping it, so four refusals last almost 12 minutes.
 * - OpenSSH's PerSourcePenalties blocks an address that collects penalties faster than they expire.
 *
 * Processes share no state. Instead, each kind of program keeps to a fixed share of the limits. */
#ifndef MOAT_SSH_CLIENT_RETRY_H
#define MOAT_SSH_CLIENT_RETRY_H

#include <stdbool.h>
#include <stdint.h>

/* The two windows are a little longer than those of ufw and fail2ban. */
#define SSH_RETRY_WINDOW_MS         31000u
#define SSH_RETRY_REFUSAL_WINDOW_MS 720000u
/* An early attempt is made only if fewer than this many were made in SSH_RETRY_WINDOW_MS. */
#define SSH_RETRY_BURST 4u
/* ssh_retry_wake has no effect after this many refused logins in two of the longer windows. */
#define SSH_RETRY_REFUSALS_MAX 3u
/* For this long, a host whose defences do not see the attempts is retried quickly. */
#define SSH_RETRY_QUICK_S      120u
#define SSH_RETRY_QUICK_MS_MAX 800u

/* The regular pause between two attempts at one host; a random tenth is added. */
#define SSH_RETRY_MEMBER_MS        10500u
#define SSH_RETRY_CLIENT_MS        16000u
#define SSH_RETRY_BESIDE_MEMBER_MS 45000u
/* A program beside a member mostly uses that member, and can wait this long after a refusal. */
#define SSH_RETRY_BESIDE_REFUSAL_MS 1800000u
/* After this long without a success, all programs but a member's server double their pause. */
#define SSH_RETRY_LONG_S 60u

/* The pause between the first attempts of an outbound member. */
#define SSH_RETRY_OUTBOUND_MS 4000u

enum ssh_retry_share {
    SSH_SHARE_CLIENT,
    SSH_SHARE_MEMBER,        /* the server of a cluster member */
    SSH_SHARE_BESIDE_MEMBER, /* any other program on a member's machine */
};

enum ssh_retry_host {
    SSH_HOST_DEFENDED, /* sshd, or a server that has not identified itself */
    SSH_HOST_HUB,      /* moat's hub, which bans nobody, but may be behind a firewall's limit */
    SSH_HOST_EXEMPT,   /* no limit applies */
};

enum ssh_retry_result {
    SSH_ATTEMPT_WORKED,
    SSH_ATTEMPT_UNANSWERED, /* the host is off or unreachable, so it has counted nothing */
    SSH_ATTEMPT_FAILED,     /* the connection was rejected, or the session ended at once */
    SSH_ATTEMPT_EARLY,      /* the login has worked, but the server behind sshd is not running */
    /* The connection closed during the login. PAM refuses in this way, but sshd may also have been
     * stopped, so only a repetition counts as a refusal. */
    SSH_ATTEMPT_CLOSED,
    SSH_ATTEMPT_REFUSED, /* the login was refused */
};

enum ssh_retry_sign {
    SSH_SIGN_RUNNING, /* the host may be running, which does not help against a refused login */
    SSH_SIGN_CHANGED, /* its server has restarted, or the credentials or the host key are new */
};

/* The history of one host. All zero means that there was no attempt. Lists begin with the newest
 * time, and 0 marks an unused entry. */
struct ssh_retry {
    enum ssh_retry_host host; /* set by the caller */
    /* Set by the caller, if this server is an outbound member: the number of such members. They may
     * be behind one NAT, and then share the limits. */
    uint32_t sharers;
    enum ssh_retry_result result;
    uint64_t attempts_ns[SSH_RETRY_BURST + 1];
    uint64_t refusals_ns[SSH_RETRY_REFUSALS_MAX];
    uint64_t begun_ns, ended_ns; /* of the last attempt */
    uint64_t failing_ns;         /* when the first of the consecutive failures ended */
    uint32_t failures;           /* consecutive failures */
    uint32_t answered_failures;  /* those of them that the host has seen */
    uint32_t refusals;           /* consecutive refused logins */
    uint32_t jitter;             /* 0 to 999 */
    bool woken;
    uint32_t wakes; /* accepted calls of ssh_retry_wake since the last success */
    uint64_t woken_ns;
};

/* Return the earliest time for the next attempt. */
uint64_t ssh_retry_due_ns(const struct ssh_retry *r, enum ssh_retry_share share);

void ssh_retry_begin(struct ssh_retry *r, uint64_t now_ns);
/* Record the result of the last attempt. `random` is any random number. */
void ssh_retry_end(struct ssh_retry *r, enum ssh_retry_result result, uint64_t now_ns,
                   uint64_t random);
/* Report a sign that the next attempt may work, which ends the pause if the limits have room. */
void ssh_retry_wake(struct ssh_retry *r, enum ssh_retry_sign sign, uint64_t now_ns);

#endif
