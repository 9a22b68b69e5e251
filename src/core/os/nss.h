/* nss - where the static program looks up accounts and host names.
 *
 * glibc loads a shared library for each source in nsswitch.conf(5) except "files" and "dns". Such a
 * library crashes a static program, so the static program uses only these two sources. */
#ifndef MOAT_CORE_OS_NSS_H
#define MOAT_CORE_OS_NSS_H

#include <stdbool.h>

/* Use only the built-in sources from now on. Call this before any lookup or thread. */
void nss_restrict(void);

/* Return text to append to the message of a failed lookup. It is empty unless this system is
 * configured with a source that nss_restrict has excluded. */
const char *nss_account_hint(void);
const char *nss_host_hint(void);

/* Return true if /etc/group lacks this name, and an excluded source may have it. */
bool nss_may_hide_group(const char *name);

#endif
