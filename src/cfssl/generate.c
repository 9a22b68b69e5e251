#include "base/secret.h"
#include "cfssl/commands.h"
#include "cfssl/sign.h"
#include "cli/gotext.h"

#include <stdio.h>
#include <unistd.h>

/* What a command makes. */
struct made {
    struct pki_key *key;
    bool tell_key; /* it is printed, too */
    struct buf csr;
    struct buf cert;
};

static void add_part(struct buf *out, const char *name, struct slice text)
{
    if (text.n == 0)
        return;
    secret_buf_reserve(out, 2 * text.n + 64);
    buf_printf(out, "%s\"%s\":", out->n ? "," : "{", name);
    go_json_string(text, out);
}

/* Unless the command has failed, print {"cert":…,"csr":…,"key":…}, as far as there is each. Frees
 * it all, and returns rc. */
static enum rc finish(const struct cfssl *c, struct made *m, enum rc rc)
{
    struct buf key = {0};
    struct buf out = {0};
    if (rc == RC_OK && m->tell_key)
        pki_key_write(m->key, &key);
    add_part(&out, "cert", buf_slice(&m->cert));
    add_part(&out, "csr", buf_slice(&m->csr));
    add_part(&out, "key", buf_slice(&key));
    if (rc == RC_OK)
        printf("%.*s}\n", (int)out.n, (const char *)out.p);
    if (rc == RC_OK && isatty(STDOUT_FILENO))
        cfssl_log(c, CFSSL_INFO,
                  "to have this in files, put behind the command: | cfssljson -bare NAME");
    secret_buf_fini(&out);
    secret_buf_fini(&key);
    buf_fini(&m->csr);
    buf_fini(&m->cert);
    pki_key_free(m->key);
    return rc;
}

enum rc cfssl_argument(struct cfssl *c, size_t i, const char **out)
{
    if (i < c->cli->args.n) {
        *out = c->cli->args.v[i];
        return RC_OK;
    }
    (void)err_set(&c->help, RC_INVALID, "it is called as: cfssl %s %s", c->cli->command->path,
                  c->cli->command->args);
    return cfssl_fail(c, CFSSL_PLAIN,
                      "not enough arguments are supplied --- please refer to the usage");
}

static enum rc make_csr(struct cfssl *c, const struct request *r, struct made *m)
{
    struct err err = {0};
    if (pki_request_write(&r->t, m->key, &m->csr, &err) != RC_OK)
        return cfssl_fail(c, CFSSL_CERT, "%s", err.text);
    cfssl_log(c, CFSSL_INFO, "encoded CSR");
    return RC_OK;
}

static enum rc make_key(struct cfssl *c, const struct request *r, struct made *m)
{
    cfssl_log(c, CFSSL_INFO, "generate received request");
    cfssl_log(c, CFSSL_INFO, "received CSR");
    enum rc rc = request_key(c, r, &m->key);
    m->tell_key = true;
    return rc == RC_OK ? make_csr(c, r, m) : rc;
}

/* ---- gencert, genkey, selfsign ---- */

/* -initca: with -ca-key, an existing key gets a certificate. */
static enum rc init_ca(struct cfssl *c, const struct request *r)
{
    const char *path = flag_given(c->flags, "ca-key");
    struct made m = {0};
    enum rc rc = RC_OK;
    cfssl_log(c, CFSSL_INFO,
              path ? "re-generate a CA certificate from CSR and CA key"
                   : "generating a new CA key and certificate from CSR");
    if (r->t.subject.n == 0) {
        doc_help(c, &r->file, r->file.root, "add a \"CN\", the CA's name");
        rc = cfssl_fail(c, CFSSL_REQUEST, "missing subject information");
    }
    if (rc == RC_OK && path)
        rc = sign_read_key(c, path, &m.key);
    if (rc == RC_OK)
        rc = path ? make_csr(c, r, &m) : make_key(c, r, &m);
    if (rc == RC_OK)
        rc = sign_root(c, r, m.key, &m.cert);
    return finish(c, &m, rc);
}

static enum rc no_ca_section(struct cfssl *c, const struct request *r)
{
    if (!r->t.ca)
        return RC_OK;
    doc_help(c, &r->file, doc_member(r->file.root, "ca"),
             "take \"ca\" out, or make a CA with -initca");
    return cfssl_fail(c, CFSSL_PLAIN, "ca section only permitted in initca");
}

static const char no_hosts[] =
    "This certificate lacks a \"hosts\" field. This makes it unsuitable for websites. For more "
    "information see the Baseline Requirements for the Issuance and Management of Publicly-Trusted "
    "Certificates, v.1.1.6, from the CA/Browser Forum (https://cabforum.org); specifically, "
    "section "
    "10.2.3 (\"Information Requirements\").";

static enum rc gen_leaf(struct cfssl *c, const struct request *r)
{
    struct signer signer = {0};
    struct made m = {0};
    enum rc rc = no_ca_section(c, r);
    if (rc == RC_OK)
        rc = cfssl_signer_open(c, &signer);
    if (rc == RC_OK)
        rc = make_key(c, r, &m);
    if (rc == RC_OK)
        rc = signer_answer(c, &signer, &r->t, m.key, buf_slice(&m.csr), &m.cert);
    if (rc == RC_OK && r->t.names.n == 0)
        cfssl_log(c, CFSSL_WARNING, "%s", no_hosts);
    cfssl_signer_close(&signer);
    return finish(c, &m, rc);
}

static enum rc renew_ca(struct cfssl *c)
{
    struct made m = {0};
    cfssl_log(c, CFSSL_INFO, "re-generate a CA certificate from CA cert and key");
    enum rc rc = sign_need_ca(c);
    if (rc == RC_OK)
        rc = sign_again(c, &m.cert);
    return finish(c, &m, rc);
}

enum rc cfssl_gencert(struct cfssl *c)
{
    const char *path = NULL;
    struct request r = {0};
    if (flag_bool(c->flags, "renewca"))
        return renew_ca(c);
    enum rc rc = cfssl_argument(c, 0, &path);
    if (rc == RC_OK)
        rc = request_read(c, path, &r);
    if (rc == RC_OK && flag_given(c->flags, "hostname"))
        request_set_hosts(c, &r.t.names, flag_string(c->flags, "hostname"));
    if (rc == RC_OK && *flag_string(c->flags, "cn"))
        request_set_name(&r, flag_string(c->flags, "cn"));
    if (rc == RC_OK)
        rc = flag_bool(c->flags, "initca") ? init_ca(c, &r) : gen_leaf(c, &r);
    request_fini(&r);
    return rc;
}

enum rc cfssl_genkey(struct cfssl *c)
{
    const char *path = NULL;
    struct request r = {0};
    struct made m = {0};
    bool ca = flag_bool(c->flags, "initca");
    enum rc rc = cfssl_argument(c, 0, &path);
    if (rc == RC_OK)
        rc = request_read(c, path, &r);
    if (rc == RC_OK && ca)
        rc = init_ca(c, &r);
    else if (rc == RC_OK)
        rc = no_ca_section(c, &r);
    if (rc == RC_OK && !ca)
        rc = finish(c, &m, make_key(c, &r, &m));
    request_fini(&r);
    return rc;
}

static void add_host(struct pki_list *names, const char *host)
{
    for (size_t i = 0; i < names->n; i++)
        if (strcmp(names->v[i].text, host) == 0)
            return;
    pki_list_add_host(names, slice_str(host));
}

enum rc cfssl_selfsign(struct cfssl *c)
{
    const char *host = flag_string(c->flags, "hostname");
    bool given = *host;
    const char *path = NULL;
    struct request r = {0};
    struct made m = {0};
    enum rc rc = given ? RC_OK : cfssl_argument(c, 0, &host);
    if (rc == RC_OK)
        rc = cfssl_argument(c, given ? 0 : 1, &path);
    if (rc == RC_OK)
        rc = request_read(c, path, &r);
    if (rc == RC_OK) {
        add_host(&r.t.names, host);
        rc = make_key(c, &r, &m);
    }
    if (rc == RC_OK)
        rc = sign_self(c, &r, m.key, &m.cert);
    if (rc == RC_OK)
        fputs("*** WARNING ***\n\nSelf-signed certificates are dangerous. Use this self-signed\n"
              "certificate at your own risk.\n\nIt is strongly recommended that these certificates "
              "NOT be used\nin production.\n\n*** WARNING ***\n\n",
              stderr);
    request_fini(&r);
    return finish(c, &m, rc);
}

/* ---- gencsr, sign: for a key that is there already ---- */

static enum rc request_of_cert(struct cfssl *c, const char *path, struct request *out)
{
    struct pki_cert *cert = NULL;
    struct err err = {0};
    *out = (struct request){0};
    enum rc rc = sign_read_cert(c, path, &cert);
    if (rc == RC_OK && pki_cert_template(cert, &out->t, &err) != RC_OK)
        rc = cfssl_fail(c, CFSSL_CERT_PARSE, "%s", err.text);
    pki_cert_free(cert);
    return rc;
}

enum rc cfssl_gencsr(struct cfssl *c)
{
    const char *cert = flag_given(c->flags, "cert");
    const char *path = NULL;
    struct request r = {0};
    struct made m = {.tell_key = true};
    if (!*flag_string(c->flags, "key"))
        return cfssl_fail(c, CFSSL_PLAIN,
                          "private key file is required through '-key', please check with usage");
    enum rc rc = sign_read_key(c, flag_string(c->flags, "key"), &m.key);
    if (rc == RC_OK && cert)
        rc = request_of_cert(c, cert, &r);
    else if (rc == RC_OK)
        rc = cfssl_argument(c, 0, &path);
    if (rc == RC_OK && !cert)
        rc = request_read(c, path, &r);
    if (rc == RC_OK && flag_given(c->flags, "hostname"))
        request_set_hosts(c, &r.t.names, flag_string(c->flags, "hostname"));
    if (rc == RC_OK)
        rc = make_csr(c, &r, &m);
    request_fini(&r);
    return finish(c, &m, rc);
}

static enum rc override_subject(struct cfssl *c, const char *path, struct pki_list *subject)
{
    struct doc file = {0};
    enum rc rc = doc_read(c, path, CFSSL_PLAIN, "", &file);
    if (rc == RC_OK)
        rc = request_override(c, &file, file.root, subject);
    doc_fini(&file);
    return rc;
}

enum rc cfssl_sign(struct cfssl *c)
{
    const char *path = flag_given(c->flags, "csr");
    size_t subject = path ? 0 : 1;
    struct signer signer = {0};
    struct pki_template asked = {0};
    struct made m = {0};
    enum rc rc = path ? RC_OK : cfssl_argument(c, 0, &path);
    if (rc == RC_OK)
        rc = cfssl_signer_open(c, &signer);
    if (rc == RC_OK)
        rc = sign_read_csr(c, path, &m.csr, &asked, &m.key);
    if (rc == RC_OK && c->cli->args.n > subject)
        rc = override_subject(c, c->cli->args.v[subject], &asked.subject);
    if (rc == RC_OK && flag_given(c->flags, "hostname"))
        request_set_hosts(c, &asked.names, flag_string(c->flags, "hostname"));
    if (rc == RC_OK)
        rc = signer_answer(c, &signer, &asked, m.key, buf_slice(&m.csr), &m.cert);
    cfssl_signer_close(&signer);
    pki_template_fini(&asked);
    return finish(c, &m, rc);
}
