/* lost_crl - lets a member work without its CRL file, if the cluster publishes revocation lists.
 *
 * A CRL file that is missing, empty or damaged is "lost". Loading the TLS settings then fails,
 * unless tls_clients.crl_fallback shows that there is another source of lists. In that case, the
 * settings use every list that is left: those that were in use before, those in the copies, and
 * those in the intact parts of the file. */
#ifndef MOAT_NET_TLS_LOST_CRL_H
#define MOAT_NET_TLS_LOST_CRL_H

#include "core/base/buf.h"
#include "net/tls/tls.h"

struct tls_crl_fallback {
    /* Files in which the published lists are stored (net/tls/published.h). They need not exist. */
    char *copies[2];
    /* If this file exists, the cluster has a CA that publishes lists, and they will arrive even if
     * every copy is lost. */
    char *proof;
};

/* Return "missing", "empty" or "damaged" if the CRL file was lost when the settings were last
 * loaded, and otherwise NULL. */
const char *lost_crl_state(const struct tls *t);

/* Append the lists that are left, as the new contents of a lost CRL file. Appends nothing if the
 * file is not lost, or has changed since it was loaded. Another thread may call this function
 * between tls_reading_begin and tls_reading_end. */
void lost_crl_replacement(const struct tls *t, struct buf *out);

#endif
