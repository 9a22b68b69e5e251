/* link_end - interprets the end of a link's SSH session (ssh/client/link.h). */
#ifndef MOAT_SSH_CLIENT_LINK_END_H
#define MOAT_SSH_CLIENT_LINK_END_H

#include "core/text/address.h"
#include "ssh/config/client.h"

struct link_end {
    const struct sshconf_host *host;
    const struct address *addr;
    bool greeted; /* the server has sent its version */
    bool ready;   /* the login has succeeded */
};

/* Describe why the session ended, with the same wording as ssh. The caller frees the text. */
char *link_end_describe(const struct link_end *end, enum rc rc, const char *why);
/* Report whether the server has denied the login. */
bool link_end_is_denial(enum rc rc, const char *why);
/* Report whether a line of the server's banner says that its machine is booting or shutting down.
 * PAM then refuses all accounts but root for a short time. */
bool link_end_is_boot_notice(const char *line);

#endif
