#include "pki/cfssl/handlers.h"

#include "core/base/base64.h"
#include "core/base/mem.h"
#include "core/base/text.h"
#include "core/crypto/digest.h"
#include "core/text/json_write.h"
#include "pki/cfssl/bundle.h"

#include <stdlib.h>

#define PREFIX "/api/v1/cfssl/"

/* A cached certificate, with the SHA-256 digest of the request that it was signed for. */
struct kept {
    uint8_t request[DIGEST_SHA256_LEN];
    int64_t renew_s;
    struct buf cert;
};

struct handlers {
    const struct cfssl *c;
    const struct signer *signer;
    /* The HMAC keys of each profile: [0] is auth_key and [1] is prev_auth_key. If auth_key is
     * empty, clients cannot use the profile. */
    struct secret (*keys)[2];
    struct kept *kept;
    size_t kept_n;
    size_t oldest;
    struct bundler bundler;
    bool bundles; /* -ca-bundle and -int-bundle were given */
};

/* The response that is being built for a request. */
struct answer {
    struct buf *out;
    bool wants_bundle;
};

enum rc handlers_new(struct cfssl *c, const struct signer *s, struct handlers **out)
{
    struct handlers *d = mem_zalloc(sizeof(*d));
    enum rc rc = RC_OK;
    bool any = false;
    *d = (struct handlers){.c = c, .signer = s};
    d->keys = mem_calloc(s->policy.n, sizeof(*d->keys));
    for (size_t i = 0; i < s->policy.n && rc == RC_OK; i++) {
        const struct node *json = s->policy.v[i].json;
        rc = policy_auth_key(c, &s->policy, json, "auth_key", &d->keys[i][0]);
        if (rc == RC_OK)
            rc = policy_auth_key(c, &s->policy, json, "prev_auth_key", &d->keys[i][1]);
        any = any || d->keys[i][0].n > 0;
    }
    if (rc == RC_OK && !any) {
        (void)err_set(&c->help, RC_INVALID,
                      "set \"auth_key\" in a profile of the -config file, and define that key in "
                      "\"auth_keys\"");
        rc = cfssl_fail(c, CFSSL_POLICY,
                        "no signing profile allows clients to request a certificate");
    }
    d->bundles = cfssl_flag(c, "ca-bundle") && cfssl_flag(c, "int-bundle");
    if (rc == RC_OK && d->bundles)
        rc = bundler_open(c, &d->bundler);
    if (rc == RC_OK)
        *out = d;
    else
        handlers_free(d);
    return rc;
}

void handlers_free(struct handlers *d)
{
    if (!d)
        return;
    for (size_t i = 0; i < d->signer->policy.n; i++) {
        secret_fini(&d->keys[i][0]);
        secret_fini(&d->keys[i][1]);
    }
    for (size_t i = 0; i < d->kept_n; i++)
        buf_fini(&d->kept[i].cert);
    bundler_close(&d->bundler);
    free(d->keys);
    free(d->kept);
    free(d);
}

/* ---- Cache of signed certificates ---- */

static struct kept *find_cached(const struct handlers *d, const uint8_t *request)
{
    for (size_t i = 0; i < d->kept_n; i++)
        if (memcmp(d->kept[i].request, request, DIGEST_SHA256_LEN) == 0)
            return &d->kept[i];
    return NULL;
}

/* Store a certificate in the cache. k is the existing cache entry for this request, or NULL. */
static void cache_certificate(struct handlers *d, struct kept *k, const uint8_t *request,
                              struct slice cert, int64_t renew_s)
{
    if (!k && d->kept_n < HANDLERS_CACHE_MAX) {
        d->kept = mem_realloc(d->kept, (d->kept_n + 1) * sizeof(*d->kept));
        k = &d->kept[d->kept_n++];
        *k = (struct kept){0};
    } else if (!k) {
        k = &d->kept[d->oldest];
        d->oldest = (d->oldest + 1) % HANDLERS_CACHE_MAX;
    }
    memcpy(k->request, request, DIGEST_SHA256_LEN);
    buf_clear(&k->cert);
    buf_append_slice(&k->cert, cert);
    k->renew_s = renew_s;
}

/* ---- authsign ---- */

/* Sign the certificate request in the JSON object t, applying the object's "hostname", "hosts" and
 * "subject" overrides. */
static enum rc sign_asked(struct handlers *d, struct cfssl *c, const struct doc *t,
                          const char *profile, struct buf *cert)
{
    const struct node *subject = doc_member(t->root, "subject");
    const char *csr = "";
    const char *hosts = "";
    struct pki_template asked = {0};
    struct pki_key *key = NULL;
    struct err err = {0};
    enum rc rc = doc_string(c, t, t->root, "certificate_request", &csr);
    if (rc == RC_OK && !*csr)
        rc = cfssl_fail(c, CFSSL_PLAIN, "missing parameter 'certificate_request'");
    if (rc == RC_OK && request_parse(slice_str(csr), &asked, &key, &err) != RC_OK)
        rc = cfssl_fail(c, CFSSL_CSR_PARSE, "%s", err.text);
    if (rc == RC_OK)
        rc = doc_string(c, t, t->root, "hostname", &hosts);
    if (rc == RC_OK && *hosts) {
        request_replace_hosts(&asked);
        request_set_hosts(c, &asked.names, hosts);
    } else if (rc == RC_OK && doc_member(t->root, "hosts")) {
        request_replace_hosts(&asked);
        rc = request_hosts(c, t, t->root, &asked.names);
    }
    if (rc == RC_OK && subject)
        rc = request_override(c, t, subject, &asked.subject);
    if (rc == RC_OK)
        rc = cfssl_signer_sign(c, d->signer, profile, &asked, key, cert);
    pki_template_fini(&asked);
    pki_key_free(key);
    return rc;
}

static bool is_authenticated(const struct secret keys[2], struct slice token, struct slice request)
{
    uint8_t wanted[DIGEST_SHA256_LEN];
    bool proved = false;
    for (size_t i = 0; i < 2; i++) {
        digest_hmac(secret_slice(&keys[i]), request, wanted);
        proved |= keys[i].n > 0 && secret_eq(token, slice_of(wanted, sizeof(wanted)));
    }
    return proved;
}

/* Verify the token, an HMAC of the request, and then sign. Only the request's "profile" field,
 * which selects the HMAC key, is used before the token is verified. */
static enum rc sign_authenticated(struct handlers *d, struct cfssl *c, struct slice token,
                                  struct slice request, struct buf *cert, bool *wants_bundle)
{
    const struct policy *policy = &d->signer->policy;
    uint8_t digest[DIGEST_SHA256_LEN];
    const char *name = "";
    struct doc t = {.path = "the request"};
    buf_append_slice(&t.bytes, request);
    enum rc rc = doc_parse(c, CFSSL_PLAIN, "", &t);
    if (rc == RC_OK)
        rc = doc_string(c, &t, t.root, "profile", &name);
    const struct profile *profile = policy_profile(c, policy, name);
    const struct secret *keys = d->keys[profile - policy->v];
    if (rc == RC_OK && keys[0].n == 0)
        rc = cfssl_fail(c, CFSSL_PLAIN, "no authentication provider");
    else if (rc == RC_OK && !is_authenticated(keys, token, request))
        rc = cfssl_fail(c, CFSSL_PLAIN, "invalid token");
    if (rc == RC_OK)
        rc = doc_bool(c, &t, t.root, "bundle", wants_bundle);
    digest_sha256(request, digest);
    struct kept *k = find_cached(d, digest);
    if (rc == RC_OK && k && c->now_s < k->renew_s) {
        buf_append_slice(cert, buf_slice(&k->cert));
    } else if (rc == RC_OK) {
        struct pki_life life = policy_life(policy, profile, c->now_s);
        rc = sign_asked(d, c, &t, name, cert);
        if (rc == RC_OK)
            cache_certificate(d, k, digest, buf_slice(cert),
                              life.from_s + (life.to_s - life.from_s) / 3 * 2);
    }
    doc_fini(&t);
    return rc;
}

static enum rc auth_sign(struct handlers *d, struct cfssl *c, const struct doc *t, struct answer *a)
{
    const char *texts[2] = {"", ""};
    struct buf token = {0};
    struct buf request = {0};
    struct buf cert = {0};
    enum rc rc = doc_string(c, t, t->root, "token", &texts[0]);
    if (rc == RC_OK)
        rc = doc_string(c, t, t->root, "request", &texts[1]);
    if (rc == RC_OK && (base64_decode(slice_str(texts[0]), &token) != RC_OK ||
                        base64_decode(slice_str(texts[1]), &request) != RC_OK))
        rc = cfssl_fail(c, CFSSL_PLAIN, "\"token\" and \"request\" must be in base64");
    if (rc == RC_OK)
        rc = sign_authenticated(d, c, buf_slice(&token), buf_slice(&request), &cert,
                                &a->wants_bundle);
    struct json_writer w = json_begin(a->out, JSON_GO);
    if (rc == RC_OK && a->wants_bundle && d->bundles)
        rc = bundler_answer(c, &d->bundler, buf_slice(&cert), json_next(&w, "bundle"));
    JSON_PUT(&w, "certificate", BYTES(buf_slice(&cert)));
    json_finish(&w);
    buf_fini(&token);
    buf_fini(&request);
    buf_fini(&cert);
    return rc;
}

/* ---- info ---- */

static enum rc info(struct handlers *d, struct cfssl *c, const struct doc *t, struct answer *a)
{
    const char *name = "";
    enum rc rc = doc_string(c, t, t->root, "profile", &name);
    if (rc == RC_OK)
        signer_info(c, d->signer, name, a->out);
    return rc;
}

/* ---- health ---- */

static enum rc health(struct handlers *d, struct cfssl *c, const struct doc *t, struct answer *a)
{
    (void)d;
    (void)c;
    (void)t;
    buf_append_str(a->out, "{\"healthy\":true}");
    return RC_OK;
}

/* ---- Routing requests ---- */

static void write_error(const struct cfssl *c, unsigned status, struct buf *out)
{
    buf_clear(out);
    buf_append_str(out, "{\"success\":false,\"result\":null,\"errors\":[");
    JSON_WRITE(out, JSON_GO, "code", U64(c->code == CFSSL_PLAIN ? status : (unsigned)c->code),
               "message", STR(c->text.text));
    buf_append_str(out, "],\"messages\":[]}\n");
}

static const struct service {
    const char *path;
    const char *method;
    enum rc (*run)(struct handlers *d, struct cfssl *c, const struct doc *t, struct answer *a);
} services[] = {{PREFIX "authsign", "POST", auth_sign},
                {PREFIX "health", "GET", health},
                {PREFIX "info", "POST", info}};

static bool is_disabled(const struct cfssl *c, const struct service *s)
{
    for (const char *rest = flag_string(c->flags, "disable"); *rest;) {
        size_t n = strcspn(rest, ",");
        if (slice_eq(text_trim(slice_of(rest, n)), slice_str(s->path + strlen(PREFIX))))
            return true;
        rest += n + (rest[n] == ',');
    }
    return false;
}

static enum rc run(struct handlers *d, struct cfssl *c, const struct service *s, struct slice body,
                   struct buf *out)
{
    struct doc t = {.path = "the request"};
    struct answer a = {.out = out};
    enum rc rc = RC_OK;
    if (strcmp(s->method, "POST") == 0) {
        buf_append_slice(&t.bytes, body);
        rc = doc_parse(c, CFSSL_PLAIN, "", &t);
    }
    buf_append_str(out, "{\"success\":true,\"result\":");
    if (rc == RC_OK)
        rc = doc_expect(c, &t, t.root, "the request", NODE_OBJECT);
    if (rc == RC_OK)
        rc = s->run(d, c, &t, &a);
    buf_append_str(out, ",\"errors\":[],\"messages\":[");
    if (a.wants_bundle && !d->bundles)
        JSON_WRITE(
            out, JSON_GO, "code", I64(CFSSL_REQUEST), "message",
            STR("This request requires a bundler, but one is not initialized for the API server."));
    buf_append_str(out, "]}\n");
    doc_fini(&t);
    return rc;
}

unsigned handlers_respond(struct handlers *d, struct slice method, struct slice path,
                          struct slice body, int64_t now_s, struct buf *out)
{
    struct cfssl c = *d->c;
    size_t i = 0;
    unsigned status = 400;
    c.now_s = now_s;
    while (i < ARRAY_LEN(services) && !slice_eq(path, slice_str(services[i].path)))
        i++;
    if (i == ARRAY_LEN(services)) {
        status = 404;
        (void)cfssl_fail(&c, CFSSL_PLAIN,
                         "this server provides only %sinfo, %sauthsign and %shealth; to have a "
                         "certificate signed, use a profile with \"auth_remote\"",
                         PREFIX, PREFIX, PREFIX);
    } else if (is_disabled(&c, &services[i])) {
        status = 404;
        (void)cfssl_fail(&c, CFSSL_PLAIN, "%s is disabled by -disable", services[i].path);
    } else if (!slice_eq(method, slice_str(services[i].method))) {
        status = 405;
        (void)cfssl_fail(&c, CFSSL_PLAIN, "Method is not allowed:\"%.*s\"", (int)method.n,
                         (const char *)method.p);
    } else if (run(d, &c, &services[i], body, out) == RC_OK) {
        status = 200;
    }
    if (status != 200)
        write_error(&c, status, out);
    return status;
}
