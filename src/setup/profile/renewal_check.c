/* renewal_check - decides whether a published certificate may replace a client's certificate. */
#include "core/x509/chain.h"
#include "setup/profile/inner.h"

#include <stdlib.h>

/* The certificates of one value: one for each machine on which the user is enrolled. */
#define OFFERED_MAX 1024u

static bool same_list(const struct pki_list *a, const struct pki_list *b)
{
    for (size_t i = 0; a->n == b->n && i < a->n; i++)
        if (a->v[i].kind != b->v[i].kind || strcmp(a->v[i].text, b->v[i].text) != 0)
            return false;
    return a->n == b->n;
}

/* servers.pem also holds the CA of the members' issuers. A member can therefore sign a certificate
 * that has a valid chain, but that no server accepts from a client. So the issuer itself must be in
 * servers.pem, and no intermediate is taken from the offered text. */
static enum rc check_offer(const struct pki_cert *offer, const struct pki_template *own,
                           const struct pki_chain *trusted, int64_t now_s, struct err *err)
{
    AUTO(pki_template_fini) struct pki_template t = {0};
    struct err why = {0};
    if (pki_cert_template(offer, &t, NULL) != RC_OK || !same_list(&t.subject, &own->subject) ||
        t.ca)
        return err_set(err, RC_INVALID, "it is for another name");
    if (pki_chain_verify(trusted, offer, TO(PKI_CLIENT_AUTH), now_s, &why) != RC_OK)
        return err_set(err, RC_INVALID, "it cannot be verified with %s: %s", PROFILE_SERVERS_FILE,
                       why.text);
    return RC_OK;
}

enum rc renewal_choose(const struct renewal_input *in, struct buf *out, struct err *err)
{
    AUTO(pki_chain_fini) struct pki_chain own = {0};
    AUTO(pki_chain_fini) struct pki_chain offered = {0};
    AUTO(pki_chain_fini) struct pki_chain trusted = {0};
    AUTO(pki_template_fini) struct pki_template t = {0};
    if (pki_chain_read(in->cert, &own, err) != RC_OK ||
        pki_cert_template(own.v[0], &t, err) != RC_OK ||
        pki_chain_read(in->servers, &trusted, err) != RC_OK)
        return RC_INVALID;
    if (pki_chain_read(in->offered, &offered, NULL) != RC_OK || offered.n > OFFERED_MAX)
        return err_set(err, RC_INVALID, "it is not a list of PEM certificates");
    struct pki_key *key = pki_cert_key(own.v[0]);
    const struct pki_cert *best = own.v[0];
    struct err why = {0};
    for (size_t i = 0; key && i < offered.n; i++)
        if (pki_cert_matches_key(offered.v[i], key) &&
            pki_cert_not_after_s(offered.v[i]) > pki_cert_not_after_s(best) &&
            check_offer(offered.v[i], &t, &trusted, in->now_s, &why) == RC_OK)
            best = offered.v[i];
    pki_key_free(key);
    if (best == own.v[0])
        return why.rc == RC_OK ? RC_NOT_FOUND : err_set(err, why.rc, "%s", why.text);
    pki_cert_write(best, out);
    /* The intermediates after the old certificate are still needed, or harmless. */
    for (size_t i = 1; i < own.n; i++)
        pki_cert_write(own.v[i], out);
    return RC_OK;
}
