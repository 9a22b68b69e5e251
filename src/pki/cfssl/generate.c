#include "core/base/secret.h"
#include "core/text/json_write.h"
#include "pki/cfssl/commands.h"
#include "pki/cfssl/sign.h"

#include <stdio.h>
#include <unistd.h>

/* The output of a command: a key, a certificate signing request (CSR) and a certificate. */
struct made {
    struct pki_key *key;
    struct buf key_pem; /* the value printed as "key" */
    struct buf csr;
    struct buf cert;
};

static void add_part(struct json_writer *w, const char *name, struct slice text)
{
    if (text.n == 0)
        return;
    secret_buf_reserve(w->out, 2 * text.n + 64);
    JSON_PUT(w, name, BYTES(text));
}

/* If rc is RC_OK, print a JSON object with the fields "cert", "csr" and "key", omitting empty ones.
 * Always frees the contents of m and returns rc. */
static enum rc finish(const struct cfssl *c, struct made *m, enum rc rc)
{
    struct buf out = {0};
    struct json_writer w = json_begin(&out, JSON_GO);
    add_part(&w, "cert", buf_slice(&m->cert));
    add_part(&w, "csr", buf_slice(&m->csr));
    add_part(&w, "key", buf_slice(&m->key_pem));
    json_finish_line(&w);
    if (rc == RC_OK)
        fwrite(out.p, 1, out.n, stdout);
    if (rc == RC_OK && isatty(STDOUT_FILENO))
        cfssl_log(c, CFSSL_INFO,
                  "to write this output to files, append to the command: | cfssljson -bare NAME");
    secret_buf_fini(&out);
    secret_buf_fini(&m->key_pem);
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
    (void)err_set(&c->help, RC_INVALID, "usage: cfssl %s %s", c->cli->command->path,
                  c->cli->command->args);
    return cfssl_fail(c, CFSSL_PLAIN,
                      "not enough arguments are supplied --- please refer to the usage");
}

static enum rc refuse_more_arguments(struct cfssl *c, size_t max, const char *text)
{
    if (c->cli->args.n <= max)
        return RC_OK;
    (void)err_set(&c->help, RC_INVALID,
                  "unexpected argument \"%s\"; check for a space in the -hostname list, or an "
                  "empty variable after a flag",
                  c->cli->args.v[max]);
    return cfssl_fail(c, CFSSL_PLAIN, "%s, please check with usage", text);
}

/* Read the request file named by the command's only argument. */
static enum rc read_request(struct cfssl *c, struct request *out)
{
    const char *path = NULL;
    enum rc rc = cfssl_argument(c, 0, &path);
    if (rc == RC_OK)
        rc = refuse_more_arguments(c, 1, "only one argument is accepted");
    return rc == RC_OK ? request_read(c, path, out) : rc;
}

/* Encode the CSR, then parse it back into r->t. The request's "OID" and "extensions" fields can
 * also set a common name or hosts, and the policy must check those too. */
static enum rc make_csr(struct cfssl *c, struct request *r, struct made *m)
{
    struct pki_template parsed = {0};
    struct pki_key *key = NULL;
    struct err err = {0};
    if (pki_request_write(&r->t, m->key, &m->csr, &err) != RC_OK)
        return cfssl_fail(c, CFSSL_CSR_REQUEST, "%s", err.text);
    if (request_parse(buf_slice(&m->csr), &parsed, &key, &err) != RC_OK)
        return cfssl_fail(c, CFSSL_CSR_PARSE, "%s: %s", r->file.path ? r->file.path : "the request",
                          err.text);
    pki_key_free(key);
    pki_template_fini(&r->t);
    r->t = parsed;
    cfssl_log(c, CFSSL_INFO, "encoded CSR");
    return RC_OK;
}

static enum rc make_key(struct cfssl *c, struct request *r, struct made *m)
{
    cfssl_log(c, CFSSL_INFO, "generate received request");
    cfssl_log(c, CFSSL_INFO, "received CSR");
    enum rc rc = request_key(c, r, &m->key);
    if (rc == RC_OK)
        pki_key_write(m->key, &m->key_pem);
    return rc == RC_OK ? make_csr(c, r, m) : rc;
}

/* ---- gencert, genkey, selfsign ---- */

/* Implement -initca. With -ca-key, use that existing key instead of generating one. */
static enum rc init_ca(struct cfssl *c, struct request *r)
{
    const char *path = cfssl_flag(c, "ca-key");
    struct made m = {0};
    enum rc rc = RC_OK;
    cfssl_log(c, CFSSL_INFO,
              path ? "re-generate a CA certificate from CSR and CA key"
                   : "generating a new CA key and certificate from CSR");
    if (r->t.subject.n == 0) {
        doc_help(c, &r->file, r->file.root, "add a \"CN\" field with the CA's name");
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
             "remove the \"ca\" section, or create a CA with -initca");
    return cfssl_fail(c, CFSSL_PLAIN, "ca section only permitted in initca");
}

static const char no_hosts[] =
    "This certificate lacks a \"hosts\" field. This makes it unsuitable for websites. For more "
    "information see the Baseline Requirements for the Issuance and Management of Publicly-Trusted "
    "Certificates, v.1.1.6, from the CA/Browser Forum (https://cabforum.org); specifically, "
    "section "
    "10.2.3 (\"Information Requirements\").";

static enum rc gen_leaf(struct cfssl *c, struct request *r)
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

static void warn_ignored(const struct cfssl *c, const char *flag, const char *field)
{
    if (cfssl_flag(c, flag))
        cfssl_log(
            c, CFSSL_WARNING,
            "-%s is ignored by this command, as in cfssl: set \"%s\" in the request file instead",
            flag, field);
}

/* Replace the request's hosts with those of -hostname, if it is given. Also remove any
 * subjectAltName that the request supplies as a raw extension. */
static void apply_hostname(struct cfssl *c, struct pki_template *asked)
{
    if (!cfssl_flag(c, "hostname"))
        return;
    request_replace_hosts(asked);
    request_set_hosts(c, &asked->names, flag_string(c->flags, "hostname"));
}

enum rc cfssl_gencert(struct cfssl *c)
{
    struct request r = {0};
    if (flag_bool(c->flags, "renewca"))
        return renew_ca(c);
    enum rc rc = read_request(c, &r);
    if (rc == RC_OK && flag_bool(c->flags, "initca"))
        warn_ignored(c, "hostname", "hosts");
    else if (rc == RC_OK)
        apply_hostname(c, &r.t);
    if (rc == RC_OK && *flag_string(c->flags, "cn"))
        request_set_name(&r, flag_string(c->flags, "cn"));
    if (rc == RC_OK)
        rc = flag_bool(c->flags, "initca") ? init_ca(c, &r) : gen_leaf(c, &r);
    request_fini(&r);
    return rc;
}

enum rc cfssl_genkey(struct cfssl *c)
{
    struct request r = {0};
    struct made m = {0};
    bool ca = flag_bool(c->flags, "initca");
    enum rc rc = read_request(c, &r);
    warn_ignored(c, "hostname", "hosts");
    warn_ignored(c, "cn", "CN");
    if (rc == RC_OK && ca)
        rc = init_ca(c, &r);
    else if (rc == RC_OK)
        rc = no_ca_section(c, &r);
    if (rc == RC_OK && !ca)
        rc = finish(c, &m, make_key(c, &r, &m));
    request_fini(&r);
    return rc;
}

static void add_hosts(const struct cfssl *c, struct pki_list *names, const char *hosts)
{
    struct pki_list more = {0};
    request_set_hosts(c, &more, hosts);
    for (size_t i = 0; i < more.n; i++)
        if (!pki_list_contains(names, more.v[i].text))
            pki_list_add(names, more.v[i].kind, slice_str(more.v[i].text));
    pki_list_fini(&more);
    request_sort_hosts(names);
}

enum rc cfssl_selfsign(struct cfssl *c)
{
    const char *host = flag_string(c->flags, "hostname");
    bool given = *host || flag_bool(c->flags, "initca");
    const char *path = NULL;
    struct request r = {0};
    struct made m = {0};
    enum rc rc = given ? RC_OK : cfssl_argument(c, 0, &host);
    if (rc == RC_OK)
        rc = cfssl_argument(c, given ? 0 : 1, &path);
    if (rc == RC_OK)
        rc = refuse_more_arguments(c, given ? 1 : 2, "too many arguments are provided");
    if (rc == RC_OK)
        rc = request_read(c, path, &r);
    if (rc == RC_OK) {
        add_hosts(c, &r.t.names, host);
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

/* ---- gencsr, sign: commands that use an existing key ---- */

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
    const char *cert = cfssl_flag(c, "cert");
    const char *key = cfssl_flag(c, "key");
    struct request r = {0};
    struct made m = {0};
    if (!key)
        return cfssl_fail(c, CFSSL_PLAIN,
                          "private key file is required through '-key', please check with usage");
    /* Print the key exactly as it was read. cfssljson may overwrite the original key file with this
     * output, and the file must keep its format and its passphrase. */
    enum rc rc = sign_read_source(c, key, CFSSL_PLAIN, &m.key_pem);
    if (rc == RC_OK)
        rc = sign_parse_key(c, key, buf_slice(&m.key_pem), &m.key);
    if (rc == RC_OK && cert)
        rc = refuse_more_arguments(c, 0, "no argument is accepted with '-cert'");
    if (rc == RC_OK)
        rc = cert ? request_of_cert(c, cert, &r) : read_request(c, &r);
    warn_ignored(c, "cn", "CN");
    if (rc == RC_OK)
        apply_hostname(c, &r.t);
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
    const char *path = cfssl_flag(c, "csr");
    size_t subject = path ? 0 : 1;
    struct signer signer = {0};
    struct pki_template asked = {0};
    struct made m = {0};
    enum rc rc = path ? RC_OK : cfssl_argument(c, 0, &path);
    if (rc == RC_OK)
        rc = refuse_more_arguments(c, subject + 1, "too many arguments are provided");
    if (rc == RC_OK)
        rc = cfssl_signer_open(c, &signer);
    if (rc == RC_OK)
        rc = sign_read_csr(c, path, &m.csr, &asked, &m.key);
    signer.remote.sets_subject = c->cli->args.n > subject;
    if (rc == RC_OK && c->cli->args.n > subject)
        rc = override_subject(c, c->cli->args.v[subject], &asked.subject);
    if (rc == RC_OK && cfssl_flag(c, "hostname")) {
        request_replace_hosts(&asked);
        request_set_hosts(c, &asked.names, flag_string(c->flags, "hostname"));
        if (asked.names.n == 0)
            cfssl_log(c, CFSSL_WARNING,
                      "-hostname has only commas or spaces, so the certificate has no hosts");
    }
    if (rc == RC_OK)
        rc = signer_answer(c, &signer, &asked, m.key, buf_slice(&m.csr), &m.cert);
    cfssl_signer_close(&signer);
    pki_template_fini(&asked);
    return finish(c, &m, rc);
}
