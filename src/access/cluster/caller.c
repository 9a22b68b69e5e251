#include "access/cluster/caller.h"

#include "core/base/base64.h"
#include "core/os/atomic_file.h"
#include "core/text/json_lex.h"
#include "core/x509/cert.h"

/* A JSON Web Token names its user, but etcd's simple tokens do not. The server has already verified
 * the token when this name is used. */
static struct slice name_in_token(struct slice token, struct arena *a)
{
    AUTO(buf_fini) struct buf claims = {0};
    AUTO(buf_fini) struct buf scratch = {0};
    struct slice name = {0};
    bool first = true;
    slice_take_until(&token, '.');
    struct slice payload = slice_take_until(&token, '.');
    if (token.n == 0 || base64_decode(payload, &claims) != RC_OK)
        return name;
    struct json_lex l = {.all = buf_slice(&claims)};
    while (json_each(&l, "{}", &first)) {
        if (slice_is(json_name(&l, &scratch), "username"))
            name = arena_copy(a, json_text(&l, &scratch));
        else
            json_skip(&l, &scratch);
    }
    return name;
}

/* Servers differ in which of several common names they use, so such a certificate names nobody. */
static struct slice name_in_certificate(const char *path, struct arena *a)
{
    AUTO(buf_fini) struct buf pem = {0};
    struct pki_cert *cert = NULL;
    struct pki_template t = {0};
    struct slice name = {0};
    size_t names = 0;
    if (atomic_file_read(path, &pem, NULL) == RC_OK &&
        pki_cert_read(buf_slice(&pem), &cert, NULL) == RC_OK)
        (void)!pki_cert_template(cert, &t, NULL);
    for (size_t i = 0; i < t.subject.n; i++) {
        if (t.subject.v[i].kind == PKI_COMMON_NAME) {
            name = arena_copy(a, slice_str(t.subject.v[i].text));
            names++;
        }
    }
    pki_template_fini(&t);
    pki_cert_free(cert);
    return names == 1 ? name : (struct slice){0};
}

struct access_caller access_caller_of(const struct connect_settings *settings, struct arena *a)
{
    if (settings->token.n > 0)
        return (struct access_caller){CALLER_TOKEN, name_in_token(settings->token, a)};
    if (settings->user.n > 0 && settings->password.n > 0)
        return (struct access_caller){CALLER_PASSWORD, settings->user, settings->password};
    if (*settings->tls.cert)
        return (struct access_caller){CALLER_CERTIFICATE,
                                      name_in_certificate(settings->tls.cert, a)};
    return (struct access_caller){CALLER_ANONYMOUS};
}
