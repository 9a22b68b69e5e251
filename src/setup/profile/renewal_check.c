/* renewal_check - decides whether a published certificate may replace a client's certificate. */
#include "core/x509/chain.h"
#include "pki/trust/bundle.h"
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

/* This compares names, and verifies no signature. */
static bool is_from(const struct pki_cert *cert, const struct pki_cert *ca)
{
    AUTO(pki_template_fini) struct pki_template t = {0};
    AUTO(pki_list_fini) struct pki_list issuer = {0};
    pki_cert_issuer(cert, &issuer);
    return pki_cert_template(ca, &t, NULL) == RC_OK && same_list(&issuer, &t.subject);
}

static bool has_known_ca(const struct pki_cert *cert, const struct pki_chain *trusted)
{
    for (size_t i = 0; i < trusted->n; i++)
        if (is_from(cert, trusted->v[i]))
            return true;
    return false;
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
    if (!has_known_ca(offer, trusted))
        return err_set(err, RC_INVALID,
                       "it cannot be verified with " PROFILE_SERVERS_FILE
                       ", which lacks its CA: during a step-by-step rotation, copy that file from "
                       "the CA directory");
    if (t.life.from_s > now_s)
        return err_set(err, RC_INVALID, "it is not valid yet: check this machine's clock");
    if (pki_chain_verify(trusted, offer, TO(PKI_CLIENT_AUTH), now_s, &why) != RC_OK)
        return err_set(err, RC_INVALID, "it cannot be verified with %s: %s", PROFILE_SERVERS_FILE,
                       why.text);
    return RC_OK;
}

/* The new CA of a rotation wins, because a thief of the old one can choose any expiry. */
static bool is_later(const struct pki_cert *offer, const struct pki_cert *own,
                     const struct pki_cert *new_ca)
{
    if (new_ca && is_from(offer, new_ca) != is_from(own, new_ca))
        return is_from(offer, new_ca);
    return pki_cert_not_after_s(offer) > pki_cert_not_after_s(own);
}

/* A bundle lists the newest CA first. */
enum renewal_stage renewal_find_stage(const char *dir, struct slice cert, struct pki_cert **new_ca)
{
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(pki_chain_fini) struct pki_chain members = {0};
    AUTO(pki_chain_fini) struct pki_chain own = {0};
    struct trust_bundle pin;
    if (trust_read(dir, &arena, &pin, NULL) != RC_OK || !pin.pem ||
        pki_chain_read(slice_str(pin.members), &members, NULL) != RC_OK || members.n == 1 ||
        pki_chain_read(cert, &own, NULL) != RC_OK ||
        pki_cert_read(slice_str(pin.ca), new_ca, NULL) != RC_OK)
        return STAGE_NO_ROTATION;
    return is_from(own.v[0], *new_ca) ? STAGE_NEW_CERT : STAGE_OLD_CERT;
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
            (is_later(offered.v[i], best, in->new_ca) || !has_known_ca(offered.v[i], &trusted)) &&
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
