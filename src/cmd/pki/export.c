/* export - `moat pki export`, which writes a certificate and its key to one file. */
#include "cmd/pki/pki.h"
#include "core/base/fd.h"
#include "core/base/secret.h"
#include "core/os/atomic_file.h"

#include <stdio.h>
#include <string.h>

static enum rc read_key(struct pki *p, const char *name, struct buf *key)
{
    int lock = ca_lock_shared(p->dir);
    enum rc rc = pki_open(p, CHAIN_LOG_READ);
    if (rc == RC_OK)
        rc = ca_read_issued_key(&p->a, name, key, &p->err);
    fd_close_at(&lock);
    return rc;
}

static enum rc build_export(struct pki *p, const char *name, bool store, struct buf *out)
{
    AUTO(secret_buf_fini) struct buf key = {0};
    AUTO(secret_buf_fini) struct buf passphrase = {0};
    enum rc rc = read_key(p, name, &key);
    if (rc == RC_OK && store)
        rc = pki_passphrase(p, "the exported file", true, &passphrase);
    if (rc != RC_OK)
        return rc;
    return ca_export(&p->a, name, buf_slice(&key), (const char *)passphrase.p, out, &p->err);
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
    enum rc rc = build_export(&p, cli->args.v[0], store, &out);
    ca_owner_leave(&p.owner);
    if (rc == RC_OK && strcmp(to, "-") == 0)
        fwrite(out.p, 1, out.n, stdout);
    else if (rc == RC_OK)
        rc = atomic_file_write(to, buf_slice(&out), ATOMIC_FILE_SECRET, &p.err);
    return pki_end(&p, rc);
}
