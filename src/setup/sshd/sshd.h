/* sshd - prepares this machine's OpenSSH server to forward connections to a member
 * (docs/reference/sshd.md). */
#ifndef MOAT_SETUP_SSHD_SSHD_H
#define MOAT_SETUP_SSHD_SSHD_H

#include "core/base/arena.h"
#include "core/base/buf.h"
#include "core/base/err.h"

#include <sys/types.h>

#define SSHD_LOG_COMMAND "journalctl -n 20 -t sshd -t sshd-session"

struct sshd_setup {
    const char *pki; /* the member's directory with ROUTE_CA_FILE and the ports' locks */
    uid_t uid;       /* its owner, who runs the server; may be root */
    gid_t gid;
    const char *address; /* the member's IP address or host name */
    bool behind_nat;     /* the address is not on this machine, and ssh_port may differ here */
    unsigned client_port, peer_port;
    unsigned ssh_port;                              /* from --ssh-port; 0 to find it */
    void (*say)(const char *fmt, ...) PRINTF(1, 2); /* prints a line for each change */
    struct arena *arena;
    struct buf *advice; /* lines that follow an error */
    /* The results. sshd_prepare also sets ssh_port. */
    const char *host_key; /* "TYPE BASE64", as the running sshd presents it; Ed25519 if possible */
    bool changed;
    bool absent;   /* the function has failed because no sshd runs on this machine */
    bool outdated; /* from sshd_verify: an earlier release wrote the files, which still work */
};

/* Find the reasons for a refusal, without changing any file. The directory need not exist yet.
 * A socket-activated sshd is started, as it would be by a connection. */
MUST_USE enum rc sshd_check(struct sshd_setup *s, struct err *err);
/* Includes sshd_check. The server may be running or not, and ROUTE_CA_FILE may be missing. */
MUST_USE enum rc sshd_prepare(struct sshd_setup *s, struct err *err);
/* Does nothing, also for an ordinary user, unless sshd was at least partly prepared for s->pki. */
MUST_USE enum rc sshd_remove(struct sshd_setup *s, struct err *err);
/* Check, without a change or a login, that sshd is still prepared and has the key s->host_key.
 * Returns RC_FOREIGN if only the key differs, and RC_AGAIN if sshd waits for socket activation. */
MUST_USE enum rc sshd_verify(struct sshd_setup *s, struct err *err);

/* Return the command that makes pam_access admit the account. Returns NULL if sshd does not use
 * pam_access with its usual file, or if that file has the exception. */
const char *sshd_pam_exception(void);
/* Report whether an earlier release wrote the files, and they are intact. */
bool sshd_is_only_outdated(struct sshd_setup s);

#endif
