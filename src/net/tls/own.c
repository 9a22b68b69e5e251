#include "net/tls/own.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/crypto/x509.h"
#include "net/tls/inner.h"

#include <openssl/x509v3.h>

static bool has_hosts(const X509 *x)
{
    GENERAL_NAMES *names = X509_get_ext_d2i(x, NID_subject_alt_name, NULL, NULL);
    bool found = false;
    for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
        int type = sk_GENERAL_NAME_value(names, i)->type;
        found = found || type == GEN_DNS || type == GEN_IPADD;
    }
    GENERAL_NAMES_free(names);
    return found;
}

bool tls_own_get(const struct tls *t, size_t i, struct tls_own *out)
{
    if (i >= t->credentials->pairs.n)
        return false;
    const struct pair *p = &t->credentials->pairs.v[i];
    *out = (struct tls_own){.file = p->file,
                            .from_s = x509_seconds(X509_get0_notBefore(p->cert)),
                            .to_s = x509_seconds(X509_get0_notAfter(p->cert)),
                            .has_hosts = has_hosts(p->cert)};
    return true;
}

bool tls_own_covers(const struct tls *t, const char *host)
{
    for (size_t i = 0; i < t->credentials->pairs.n; i++)
        if (x509_is_for(t->credentials->pairs.v[i].cert, host))
            return true;
    return false;
}

void tls_own_set_files(struct tls *t, const char *cert, const char *key)
{
    must(!t->reading && t->opt.cert == t->words[1] && t->opt.key == t->words[2]);
    free(t->words[1]);
    free(t->words[2]);
    t->opt.cert = t->words[1] = mem_strdup(cert);
    t->opt.key = t->words[2] = mem_strdup(key);
}
