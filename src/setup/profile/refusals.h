/* refusals - notes in the client directory which members' sshd has refused this machine, so that
 * repeated commands do not get its address banned (docs/internals/formats/client-directory.md). */
#ifndef MOAT_SETUP_PROFILE_REFUSALS_H
#define MOAT_SETUP_PROFILE_REFUSALS_H

#include "setup/profile/profile.h"
#include "ssh/client/bastion.h"

/* How long a host is avoided after a refusal: at least as long as `ufw limit` counts connections
 * and fail2ban counts refused logins. */
#define REFUSALS_CONNECTION_S 30
#define REFUSALS_LOGIN_S      720

enum sshd_refusal {
    SSHD_NO_REFUSAL,
    SSHD_REFUSES_CONNECTION, /* a rate limit, a ban or a penalty, or sshd is stopped */
    SSHD_REFUSES_LOGIN,      /* fail2ban and sshd's penalties count this */
};

/* Classify a connection's error, which may come from another process. */
enum sshd_refusal sshd_refusal_of(const char *error);
/* Return how long to avoid a host after this error, or 0 if the error is no refusal. */
int64_t refusals_pause_s(const char *error);

/* Return the seconds for which the host is still to be avoided, and its printable error, or 0. */
int64_t refusals_find(const char *dir, const char *host, char error[ERR_TEXT_MAX]);
/* Note the error if it is a refusal, and the directory is writable. */
void refusals_add(const char *dir, const char *host, const char *error);

/* Return the option that makes a command's bastion note refused logins, and not repeat them. */
struct bastion_notes refusals_of_logins(const struct profile *p);

#endif
