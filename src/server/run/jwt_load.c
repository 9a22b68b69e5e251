#include "server/run/jwt_load.h"

#include "core/base/secret.h"
#include "core/diag/pem_load.h"

#include <errno.h>
#include <stdio.h>

/* Read a key file into `out`. An empty or NULL path means that no file is configured. */
static enum rc read_key(const char *path, struct buf *out, struct err *err)
{
    if (!path || !*path)
        return RC_OK;
    FILE *f = fopen(path, "rb");
    if (!f)
        return err_set(err, rc_of_errno(errno), "--auth-token: cannot open %s: %s", path,
                       rc_text(rc_of_errno(errno)));
    buf_reserve(out, JWT_KEY_FILE_MAX + 1);
    setbuf(f, NULL); /* keep the key out of stdio's buffer */
    out->n = fread(out->p, 1, JWT_KEY_FILE_MAX + 1, f);
    bool failed = ferror(f) != 0;
    (void)fclose(f);
    if (failed)
        return err_set(err, RC_IO, "--auth-token: cannot read %s", path);
    if (out->n > JWT_KEY_FILE_MAX)
        return err_set(err, RC_LIMIT,
                       "--auth-token: %s is too large for a key file (more than %u bytes)", path,
                       JWT_KEY_FILE_MAX);
    return RC_OK;
}

static enum rc check_pem(const char *path, enum file_role role, const struct buf *text,
                         struct err *err)
{
    struct pem_file f = {.path = path, .role = role};
    struct err why = {0};
    if (text->n == 0)
        return RC_OK;
    pem_file_parse(&f, buf_slice(text));
    enum rc rc = pem_load_check_file(&f, &why);
    pem_file_fini(&f);
    return rc == RC_OK ? RC_OK : err_set(err, rc, "--auth-token: %s", why.text);
}

static enum rc check_files(const struct conf_jwt *conf, const struct buf *public_key,
                           const struct buf *private_key, struct err *err)
{
    /* With an empty private key, the member could not sign tokens, so nobody could log in. */
    if (conf->private_key && *conf->private_key && private_key->n == 0)
        return err_set(err, RC_INVALID,
                       "--auth-token: missing key data: the priv-key file %s is empty; write the "
                       "signing key to it",
                       conf->private_key);
    if (strncmp(conf->sign_method, "HS", 2) == 0) /* an HMAC secret is raw bytes, not PEM */
        return RC_OK;
    enum rc rc = check_pem(conf->private_key, ROLE_KEY, private_key, err);
    return rc == RC_OK ? check_pem(conf->public_key, ROLE_PUBLIC_KEY, public_key, err) : rc;
}

enum rc jwt_load(const struct conf_jwt *conf, struct jwt **out, struct err *err)
{
    struct buf public_key = {0};
    struct buf private_key = {0};
    if (!conf->sign_method)
        return RC_OK;
    enum rc rc = read_key(conf->public_key, &public_key, err);
    if (rc == RC_OK)
        rc = read_key(conf->private_key, &private_key, err);
    if (rc == RC_OK)
        rc = check_files(conf, &public_key, &private_key, err);
    if (rc == RC_OK)
        rc = jwt_new(&(struct jwt_options){.method = conf->sign_method,
                                           .public_key = buf_slice(&public_key),
                                           .private_key = buf_slice(&private_key),
                                           .ttl_s = conf->ttl_s},
                     out, err);
    buf_fini(&public_key);
    secret_buf_fini(&private_key);
    return rc;
}
