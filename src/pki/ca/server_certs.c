#include "pki/ca/server_certs.h"

#include "core/base/mem.h"
#include "core/os/atomic_file.h"
#include "core/x509/crl.h"

#define PATH "ca/%s/server-%s.pem"

static bool is_issuer(const struct ca_dir *a, const struct issued *i)
{
    return i->cert && ca_issuer_of(a, i)->role == CA_ROLE_MEMBERS;
}

static bool is_covered(const struct ca_dir *a, const struct issued *i)
{
    return is_issuer(a, i) && ca_is_valid(a, i) && !ca_issuer_of(a, i)->retired &&
           !ca_issuer_of(a, i)->last_crl &&
           (size_t)(ca_find(a, i->name) - i) < SERVER_CERTS_ISSUERS_MAX;
}

static bool is_missing_in(const struct ca_dir *a, const struct issued *i, struct slice pem)
{
    struct pki_cert *issuer = NULL;
    if (!is_covered(a, i) || pki_cert_read(slice_str(i->cert), &issuer, NULL) != RC_OK)
        return false;
    /* Check the server certificate's validity at the current time, or at the issue time of the
     * member's intermediate CA if that is later. While the clock is before that issue time, a
     * replacement certificate would not be valid either. */
    struct pki_server_cert_search s = {issuer, &ca_issuer_of(a, i)->chain,
                                       a->now_s > i->at_s ? a->now_s : i->at_s};
    bool current = pki_server_cert_search(&s, pem) && pki_server_cert_is_current(&s);
    buf_fini(&s.pem);
    pki_cert_free(issuer);
    return !current;
}

static bool is_due(const struct ca_dir *a, const struct issued *i)
{
    AUTO(buf_fini) struct buf pem = {0};
    server_certs_append(a, i, &pem);
    return is_missing_in(a, i, buf_slice(&pem));
}

bool server_certs_are_due(const struct ca_dir *a)
{
    for (size_t k = 0; k < a->issued.n; k++)
        if (is_due(a, &a->issued.v[k]))
            return true;
    return false;
}

static enum rc renew(const struct ca_dir *a, const struct issued *i, struct err *err)
{
    const struct ca *ca = ca_issuer_of(a, i);
    AUTO(mem_free_at) char *path = ca_path(a, PATH, i->ca, i->serial);
    AUTO(buf_fini) struct buf pem = {0};
    struct pki_cert *issuer = NULL;
    enum rc rc = pki_cert_read(slice_str(i->cert), &issuer, err);
    if (rc == RC_OK)
        rc = pki_server_cert_issue(issuer, &(struct pki_issuer){ca->chain.v[0], ca->key}, a->now_s,
                                   &pem, err);
    pki_cert_free(issuer);
    return rc == RC_OK ? atomic_file_write(path, buf_slice(&pem), ATOMIC_FILE_PUBLIC, err) : rc;
}

enum rc server_certs_renew(const struct ca_dir *a, struct err *err)
{
    enum rc rc = RC_OK;
    for (size_t k = 0; k < a->issued.n && rc == RC_OK; k++)
        if (ca_issuer_of(a, &a->issued.v[k])->key && is_due(a, &a->issued.v[k]))
            rc = renew(a, &a->issued.v[k], err);
    return rc;
}

void server_certs_append(const struct ca_dir *a, const struct issued *i, struct buf *out)
{
    AUTO(mem_free_at) char *path = is_covered(a, i) ? ca_path(a, PATH, i->ca, i->serial) : NULL;
    if (path)
        (void)!atomic_file_read(path, out, NULL);
}

bool server_certs_suffice(const struct ca_dir *a, struct slice pem)
{
    for (size_t k = 0; k < a->issued.n; k++)
        if (is_missing_in(a, &a->issued.v[k], pem))
            return false;
    return true;
}

void server_certs_list_revoked(const struct ca_dir *a, const struct issued *i, struct buf *out)
{
    struct pki_cert *issuer = NULL;
    if (!is_issuer(a, i) || pki_cert_read(slice_str(i->cert), &issuer, NULL) != RC_OK)
        return;
    for (int year = pki_server_cert_year(issuer, i->until_s); year >= 0; year--) {
        const struct pki_revoked entry = {pki_server_cert_serial(issuer, year), i->revoked_s};
        buf_append(out, &entry, sizeof(entry));
    }
    pki_cert_free(issuer);
}

const struct issued *server_certs_find_owner(const struct ca_dir *a, const char *serial)
{
    for (size_t k = 0; k < a->issued.n; k++) {
        const struct issued *i = &a->issued.v[k];
        size_t n = strlen(i->serial);
        if (strncmp(serial, i->serial, n) == 0 &&
            (!serial[n] || (strlen(serial) == n + 2 && is_issuer(a, i))))
            return i;
    }
    return NULL;
}
