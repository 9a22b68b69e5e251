#include "daemon/listen/kept_cert.h"

#include "core/base/mem.h"
#include "core/os/atomic_file.h"
#include "core/x509/server_cert.h"

char *kept_cert_path(const struct auto_tls_options *opt)
{
    return mem_printf("%s/fixtures/%s/" PKI_SERVER_CERT_FILE, opt->dir, opt->kind);
}

static bool search_file(struct pki_server_cert_search *s, const char *path)
{
    AUTO(buf_fini) struct buf pem = {0};
    return atomic_file_read(path, &pem, NULL) == RC_OK &&
           pki_server_cert_search(s, buf_slice(&pem));
}

static enum rc keep_newest(struct pki_server_cert_search *s, const struct auto_tls_options *opt,
                           struct slice published, struct err *err)
{
    AUTO(mem_free_at) char *path = kept_cert_path(opt);
    AUTO(mem_free_at) char *copied = mem_printf("%s/" PKI_SERVER_CERT_FILE, opt->issuer);
    bool kept = search_file(s, path);
    bool newer = search_file(s, copied);
    newer |= pki_server_cert_search(s, published);
    if (!kept && !newer)
        return err_set(err, RC_NOT_FOUND,
                       "neither %s nor the cluster has a valid server certificate for this member: "
                       "run `moat pki crl` on the CA's machine and, unless `moat init` created the "
                       "cluster, copy the member's directory again",
                       copied);
    enum rc rc =
        newer ? atomic_file_write(path, buf_slice(&s->pem), ATOMIC_FILE_PUBLIC, err) : RC_OK;
    return kept ? RC_OK : rc;
}

enum rc kept_cert_update(const struct auto_tls_options *opt, struct slice published,
                         struct env *env, struct err *err)
{
    AUTO(mem_free_at) char *path = mem_printf("%s/members.pem", opt->issuer);
    AUTO(buf_fini) struct buf pem = {0};
    AUTO(pki_chain_fini) struct pki_chain cas = {0};
    struct pki_cert *issuer = NULL;
    struct err why = {0};
    /* Certificate and key paths are passed to net/tls as comma-separated lists. */
    if (strchr(opt->dir, ',') || strchr(opt->issuer, ','))
        return err_set(err, RC_UNSUPPORTED,
                       "the path of --data-dir or --pki contains a comma: rename the directory");
    enum rc rc = atomic_file_read(path, &pem, err);
    if (rc == RC_OK && pki_chain_read(buf_slice(&pem), &cas, &why) != RC_OK)
        rc = err_set(err, RC_INVALID, "%s: %s", path, why.text);
    if (rc == RC_OK)
        rc = auto_tls_read_issuer(opt, &issuer, err);
    struct pki_server_cert_search s = {issuer, &cas,
                                       (int64_t)(env->clock->wall_ns(env->clock) / NS_PER_S)};
    if (rc == RC_OK)
        rc = keep_newest(&s, opt, published, err);
    buf_fini(&s.pem);
    pki_cert_free(issuer);
    return rc;
}
