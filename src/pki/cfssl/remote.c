#include "pki/cfssl/remote.h"

#include "core/base/mem.h"
#include "core/base/text.h"
#include "core/crypto/digest.h"
#include "core/text/json_write.h"
#include "net/fetch/get.h"
#include "net/tls/tls.h"
#include "pki/cfssl/doc.h"

#include <stdlib.h>

/* ---- Sending requests ---- */

static enum rc ask_at(struct cfssl *c, const struct fetch_endpoint *at,
                      const struct fetch_get_options *page, struct buf *out)
{
    struct blocking_loop loop = {.stop_fd = -1};
    struct err err = {0};
    enum rc rc = blocking_loop_init(&loop, &err);
    if (rc == RC_OK)
        rc = fetch_get(&loop, at, page, blocking_deadline(REMOTE_MS), out, &err);
    blocking_loop_fini(&loop);
    return rc == RC_OK ? RC_OK
                       : cfssl_fail(c, CFSSL_HTTP, "failed POST to %s: %s", at->text,
                                    err.text[0] ? err.text : rc_text(rc));
}

/* POST the JSON to the remote server, and append the response body to out. */
static enum rc post(struct cfssl *c, const struct remote *r, const char *path, struct slice json,
                    struct buf *out)
{
    struct fetch_endpoint at;
    struct fetch_get_options page = {.path = path, .json = json};
    struct err err = {0};
    enum rc rc = RC_OK;
    fetch_endpoint_parse(slice_str(r->url), &at);
    if (at.host && !*at.port) {
        free(at.port);
        at.port = mem_strdup(at.bare ? REMOTE_PORT : at.tls ? "443" : "80");
    }
    if (at.tls) {
        page.tls =
            tls_new(&(struct tls_options){.cacert = flag_string(c->flags, "tls-remote-ca"),
                                          .cert = flag_string(c->flags, "mutual-tls-client-cert"),
                                          .key = flag_string(c->flags, "mutual-tls-client-key"),
                                          .protocols = "http/1.1"},
                    &err);
        rc = page.tls ? RC_OK : cfssl_fail(c, CFSSL_PLAIN, "%s", err.text);
    }
    if (rc == RC_OK)
        rc = ask_at(c, &at, &page, out);
    tls_destroy(page.tls);
    fetch_endpoint_fini(&at);
    return rc;
}

/* Send a request to one server, parse the response into t, and point *result at its "result"
 * field. */
static enum rc call_one(struct cfssl *c, const struct remote *r, const char *path,
                        struct slice json, struct doc *t, const struct node **result)
{
    bool success = false;
    const char *why = "Server request failed";
    *t = (struct doc){.path = r->url};
    enum rc rc = post(c, r, path, json, &t->bytes);
    struct slice text = text_trim(buf_slice(&t->bytes));
    if (rc == RC_OK && !slice_has_prefix(text, SLICE_LIT("{"))) {
        (void)err_set(&c->help, RC_INVALID,
                      "this response came from %s, which does not appear to be a cfssl server",
                      r->url);
        return cfssl_fail(c, CFSSL_HTTP, "%.*s", (int)text.n, (const char *)text.p);
    }
    if (rc == RC_OK)
        rc = doc_parse(c, CFSSL_HTTP, "", t);
    if (rc == RC_OK)
        rc = doc_bool(c, t, t->root, "success", &success);
    *result = doc_member(t->root, "result");
    if (rc != RC_OK || (success && *result))
        return rc;
    const struct node *errors = doc_member(t->root, "errors");
    if (errors && errors->first)
        rc = doc_string(c, t, errors->first, "message", &why);
    (void)err_set(&c->help, RC_INVALID, "this error was returned by %s", r->url);
    return rc == RC_OK ? cfssl_fail(c, CFSSL_HTTP, "%s", why) : rc;
}

/* r->url may list several servers, comma-separated. They are tried in order until one succeeds. */
static enum rc call_servers(struct cfssl *c, const struct remote *r, const char *path,
                            struct slice json, struct doc *t, const struct node **result)
{
    for (const char *rest = r->url;; rest += strcspn(rest, ",") + 1) {
        size_t n = strcspn(rest, ",");
        struct slice word = text_trim(slice_of(rest, n));
        AUTO(mem_free_at) char *url = mem_printf("%.*s", (int)word.n, (const char *)word.p);
        struct cfssl attempt = *c;
        enum rc rc = call_one(&attempt, &(struct remote){.url = url}, path, json, t, result);
        t->path = r->url;
        if (rc == RC_OK || !rest[n]) {
            *c = attempt;
            return rc;
        }
        cfssl_log(c, CFSSL_WARNING, "%s: %s; trying the next server", url, attempt.text.text);
        doc_fini(t);
    }
}

/* ---- The sign and info requests ---- */

/* Write the subject in cfssl's request format: {"CN":...,"names":[{"O":...},...]}. */
static void add_subject(struct json_writer *w, const struct pki_list *subject)
{
    static const char *const names[PKI_ATTRIBUTES] = {
        [PKI_COUNTRY] = "C",      [PKI_PROVINCE] = "ST", [PKI_LOCALITY] = "L",
        [PKI_ORGANIZATION] = "O", [PKI_UNIT] = "OU",
    };
    const char *name = pki_list_find(subject, PKI_COMMON_NAME);
    const char *serial = pki_list_find(subject, PKI_SERIAL_NUMBER);
    json_begin_object(w, "subject");
    JSON_PUT(w, "CN", STR(name ? name : ""));
    if (serial)
        JSON_PUT(w, "SerialNumber", STR(serial));
    json_begin_array(w, "names");
    for (size_t i = 0; i < subject->n; i++)
        if (names[subject->v[i].kind])
            JSON_PUT_OBJECT(w, NULL, names[subject->v[i].kind], STR(subject->v[i].text));
    json_end(w);
    json_end(w);
}

/* Write the JSON body of a sign request. Include the subject and the hosts only if the user
 * overrides the values in the CSR. Sending the subject needlessly would lose data: the server would
 * drop those attributes of the CSR that this JSON format cannot express. */
static void write_request(const struct cfssl *c, const struct remote *r,
                          const struct pki_template *asked, const char *profile, struct slice csr,
                          struct buf *out)
{
    struct json_writer w = json_begin(out, JSON_GO);
    JSON_PUT(&w, "certificate_request", BYTES(csr), "profile", STR(profile));
    JSON_PUT(&w, "label", STR(flag_string(c->flags, "label")));
    JSON_PUT(&w, "crl_override", STR(flag_string(c->flags, "crl")));
    if (r->sets_subject)
        add_subject(&w, &asked->subject);
    if (cfssl_flag(c, "hostname")) {
        json_begin_array(&w, "hosts");
        for (size_t i = 0; i < asked->names.n; i++)
            json_put_value(&w, NULL, STR(asked->names.v[i].text));
        json_end(&w);
    }
    json_finish(&w);
}

/* Replace the request with an object that contains the request and its HMAC token, as the authsign
 * endpoint expects. */
static void authenticate_request(const struct remote *r, struct buf *request)
{
    uint8_t token[DIGEST_SHA256_LEN];
    struct buf out = {0};
    digest_hmac(secret_slice(&r->key), buf_slice(request), token);
    struct json_writer w = json_begin(&out, JSON_GO);
    json_base64(json_next(&w, "token"), slice_of(token, sizeof(token)));
    json_base64(json_next(&w, "request"), buf_slice(request));
    json_finish(&w);
    buf_fini(request);
    *request = out;
}

enum rc remote_sign(struct cfssl *c, const struct remote *r, const char *profile,
                    const struct pki_template *asked, struct slice csr, struct buf *out)
{
    struct buf request = {0};
    struct doc t = {0};
    const struct node *result = NULL;
    const char *cert = "";
    bool proved = r->key.n > 0;
    write_request(c, r, asked, profile, csr, &request);
    if (proved)
        authenticate_request(r, &request);
    enum rc rc = call_servers(c, r, proved ? "/api/v1/cfssl/authsign" : "/api/v1/cfssl/sign",
                              buf_slice(&request), &t, &result);
    if (rc == RC_OK)
        rc = doc_string(c, &t, result, "certificate", &cert);
    if (rc == RC_OK && !*cert)
        rc = cfssl_fail(c, CFSSL_HTTP, "response doesn't contain certificate.");
    if (rc == RC_OK)
        buf_append_str(out, cert);
    doc_fini(&t);
    buf_fini(&request);
    return rc;
}

enum rc remote_info(struct cfssl *c, const struct remote *r, const char *profile, struct buf *out)
{
    struct buf request = {0};
    struct doc t = {0};
    const struct node *result = NULL;
    const char *cert = "";
    const char *life = "";
    JSON_WRITE(&request, JSON_GO, "label", STR(flag_string(c->flags, "label")), "profile",
               STR(profile));
    enum rc rc = call_servers(c, r, "/api/v1/cfssl/info", buf_slice(&request), &t, &result);
    if (rc == RC_OK)
        rc = doc_string(c, &t, result, "certificate", &cert);
    if (rc == RC_OK)
        rc = doc_string(c, &t, result, "expiry", &life);
    if (rc == RC_OK) {
        const struct node *usages = doc_member(result, "usages");
        struct json_writer w = json_begin(out, JSON_GO);
        JSON_PUT(&w, "certificate", STR(cert));
        json_begin_array(&w, "usages");
        for (const struct node *n = usages ? usages->first : NULL; n; n = n->next)
            json_put_value(&w, NULL, STR(n->text ? n->text : ""));
        json_end(&w);
        JSON_PUT(&w, "expiry", STR(life));
        json_finish(&w);
    }
    doc_fini(&t);
    buf_fini(&request);
    return rc;
}
