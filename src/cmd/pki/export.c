/* export - `moat pki export`, which writes a certificate and its key to one file. */
#include "cmd/pki/pki.h"
#include "core/base/mem.h"
#include "core/base/secret.h"
#include "core/os/atomic_file.h"
#include "core/x509/pkcs12.h"

#include <stdio.h>
#include <string.h>

/* A renewal that was cut off leaves the old key beside the new certificate, until the next command
 * that writes. A key that somebody has sealed is his to check. */
static enum rc check_key(const struct issued *i, struct slice pem, const char *path,
                         struct err *err)
{
    struct pki_key *key = NULL;
    struct pki_cert *cert = NULL;
    enum rc rc = RC_OK;
    if (pki_key_read(pem, NULL, &key, NULL) == RC_OK &&
        pki_cert_read(slice_str(i->cert), &cert, NULL) == RC_OK && !pki_cert_matches_key(cert, key))
        rc = err_set(err, RC_INVALID,
                     "%s: the key does not match the certificate; run: moat pki renew %s --new-key",
                     path, i->name);
    pki_cert_free(cert);
    pki_key_free(key);
    return rc;
}

/* What others show beside the key: for a store, whom to trust, too. */
static enum rc write_store(struct pki *p, const struct issued *i, struct slice pem, struct buf *out)
{
    AUTO(secret_buf_fini) struct buf passphrase = {0};
    AUTO(buf_fini) struct buf certs = {0};
    struct pki_key *key = NULL;
    struct pki_chain chain = {0};
    buf_append_str(&certs, i->cert);
    buf_append_str(&certs, ca_issuer_of(&p->a, i)->pem);
    enum rc rc = pki_key_read(pem, NULL, &key, &p->err);
    if (rc == RC_OK)
        rc = pki_chain_read(buf_slice(&certs), &chain, &p->err);
    if (rc == RC_OK)
        rc = pki_passphrase(p, "the exported file", true, &passphrase);
    if (rc == RC_OK)
        rc = pki_pkcs12_write(i->name, key, &chain, (const char *)passphrase.p, out, &p->err);
    pki_chain_fini(&chain);
    pki_key_free(key);
    return rc;
}

static enum rc build_export(struct pki *p, const char *name, bool store, struct buf *out)
{
    const struct issued *i = ca_find(&p->a, name);
    AUTO(secret_buf_fini) struct buf pem = {0};
    struct err why = {0};
    if (!i || i->revoked_s)
        return err_set(&p->err, RC_NOT_FOUND, "%s for %s: run `moat pki list` to see all names",
                       i ? "there is only a revoked certificate" : "no certificate was issued",
                       name);
    AUTO(mem_free_at) char *path = ca_path(&p->a, "issued/%s/key.pem", name);
    enum rc rc = atomic_file_read(path, &pem, &why);
    if (rc != RC_OK)
        return err_set(&p->err, rc, "cannot export without the private key: %s", why.text);
    rc = check_key(i, buf_slice(&pem), path, &p->err);
    if (rc != RC_OK)
        return rc;
    if (store)
        return write_store(p, i, buf_slice(&pem), out);
    buf_append_str(out, i->cert);
    buf_append_slice(out, buf_slice(&ca_issuer_of(&p->a, i)->intermediates));
    secret_buf_reserve(out, pem.n);
    buf_append_slice(out, buf_slice(&pem));
    return RC_OK;
}

int moat_pki_export(struct cli *cli)
{
    const char *format = flag_string(&cli->flags, "format");
    const char *to = flag_string(&cli->flags, "out");
    bool store = strcmp(format, "pkcs12") == 0;
    AUTO(secret_buf_fini) struct buf out = {0};
    struct pki p;
    int status = 0;
    if (!pki_begin(&p, cli, 1, 1, &status))
        return status;
    if (!store && strcmp(format, "pem") != 0)
        return cli_usage_error(cli, "invalid --format=%s: expected pem or pkcs12", format);
    enum rc rc = pki_open(&p, CHAIN_LOG_READ);
    if (rc == RC_OK)
        rc = build_export(&p, cli->args.v[0], store, &out);
    ca_owner_leave(&p.owner);
    if (rc == RC_OK && strcmp(to, "-") == 0)
        fwrite(out.p, 1, out.n, stdout);
    else if (rc == RC_OK)
        rc = atomic_file_write(to, buf_slice(&out), ATOMIC_FILE_SECRET, &p.err);
    return pki_end(&p, rc);
}
