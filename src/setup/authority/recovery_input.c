#include "setup/authority/recovery_input.h"

#include "core/os/atomic_file.h"
#include "pki/ca/merge.h"
#include "setup/authority/accounts.h"
#include "setup/authority/authority.h"
#include "setup/authority/forwarding.h"
#include "wire/mailbox.h"

#define CRL_END "-----END X509 CRL-----\n"

static void add_part(struct buf *parts, struct slice text)
{
    buf_append_slice(parts, slice_before(text, '\0'));
    buf_append_u8(parts, '\0');
}

void recovery_input_add(struct recovery_input *r, struct slice key, struct slice value)
{
    if (slice_is(key, MAILBOX_ROUTE))
        add_part(&r->routes, value);
    if (slice_is(key, MAILBOX_CRL_CLIENTS))
        recovery_input_add_crls(r, CA_ROLE_TLS, value);
    if (slice_is(key, MAILBOX_CRL_MEMBERS))
        recovery_input_add_crls(r, CA_ROLE_MEMBERS, value);
    if (value.n > 0 && slice_has_prefix(key, SLICE_LIT(MAILBOX_CERT_PREFIX)) &&
        !slice_has_prefix(key, SLICE_LIT(MAILBOX_CERT_PREFIX ACCOUNTS_INVITATION_PREFIX))) {
        add_part(&r->certs, slice_skip(key, strlen(MAILBOX_CERT_PREFIX)));
        add_part(&r->certs, value);
    }
}

void recovery_input_add_crls(struct recovery_input *r, enum ca_role role, struct slice pem)
{
    for (const uint8_t *end; pem.n > 0 && (end = memmem(pem.p, pem.n, CRL_END, strlen(CRL_END)));) {
        size_t n = (size_t)(end - pem.p) + strlen(CRL_END);
        add_part(&r->crls[role], slice_of(pem.p, n));
        pem = slice_skip(pem, n);
    }
}

void recovery_input_fini(struct recovery_input *r)
{
    buf_fini(&r->certs);
    buf_fini(&r->routes);
    for (enum ca_role role = 0; role < CA_ROLE_COUNT; role++)
        buf_fini(&r->crls[role]);
}

/* A step-by-step rotation changes the members' files, but not the bundle. A backup has no such
 * files, so its CAs cannot be checked. */
static bool is_approved(const struct recovery_input *r, const struct ca *one)
{
    const char *listed = one->role == CA_ROLE_TLS ? r->copy.bundle.ca : r->copy.bundle.members;
    const struct slice file = r->cas[one->role];
    return file.n == 0 || !listed || strstr(listed, one->pem) ||
           memmem(file.p, file.n, one->pem, strlen(one->pem));
}

enum rc recovery_input_check(const struct recovery_input *r, const struct ca_dir *ca,
                             struct err *err)
{
    if (r->copy.bundle.pem && !authority_is_of(ca->dir, r->copy.bundle.cluster))
        return err_set(err, RC_FOREIGN, "the CA in %s belongs to another cluster", ca->dir);
    for (const struct ca *one = ca->cas; one < ca->cas + ca->cas_n; one++)
        if (!one->retired && !is_approved(r, one))
            return err_set(err, RC_CORRUPT,
                           "the sealed copy has the CA %s, which this member does not trust",
                           one->id);
    for (enum ca_role role = 0; role < CA_ROLE_COUNT; role++)
        if (!ca_signer(ca, role) || ca_signer(ca, role)->last_crl)
            return err_set(err, RC_CORRUPT, "the CA's record lists no usable CA for %s",
                           ca_names[role].trusted);
    return RC_OK;
}

const char *recovery_input_doubt_clock(const struct ca_dir *ca)
{
    const int64_t until_s = ca_signer(ca, CA_ROLE_TLS)->crl_until_s;
    for (size_t i = 0; i < ca->issued.n; i++)
        if (ca->issued.v[i].at_s > ca->now_s + CA_BACKDATE_S)
            return "by this machine's clock, the CA has issued certificates in the future";
    if (until_s > 0 && ca->now_s > until_s)
        return "by this machine's clock, the CA's newest revocation list has expired";
    return NULL;
}

struct route recovery_input_find_route(const struct recovery_input *r, struct ca_dir *ca)
{
    struct route best = route_read(ca->dir, &ca->arena);
    for (struct slice rest = buf_slice(&r->routes); rest.n > 0;) {
        struct route one;
        if (route_parse(slice_take_until(&rest, '\0'), &ca->arena, &one, NULL) == RC_OK &&
            route_is_older(&best, &one) && forwarding_is_trusted(ca, &one))
            best = one;
    }
    return best;
}

enum rc recovery_input_merge(const struct recovery_input *r, struct ca_dir *ca, struct err *err)
{
    struct merge m = {.ca = ca, .write = true, .err = err};
    if (!merge_record(&m, r->copy.record, AUTHORITY_USER))
        return err_set(err, RC_FOREIGN, "%s lacks a CA of the sealed copy: move it away", ca->dir);
    for (struct slice rest = buf_slice(&r->certs); rest.n > 0;) {
        const struct slice name = slice_take_until(&rest, '\0');
        merge_certificates(&m, name, slice_take_until(&rest, '\0'));
    }
    for (enum ca_role role = 0; role < CA_ROLE_COUNT; role++)
        for (struct slice rest = buf_slice(&r->crls[role]); rest.n > 0;)
            merge_crl(&m, role, slice_take_until(&rest, '\0'));
    const struct route route = recovery_input_find_route(r, ca);
    if (m.rc != RC_OK || !route.pem)
        return m.rc;
    return atomic_file_write(arena_printf(&ca->arena, "%s/" ROUTE_FILE, ca->dir),
                             slice_str(route.pem), ATOMIC_FILE_PUBLIC, err);
}
