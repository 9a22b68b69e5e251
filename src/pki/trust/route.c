#include "pki/trust/route.h"

#include "core/base/base64.h"
#include "core/base/ip.h"
#include "core/base/value.h"
#include "core/os/atomic_file.h"
#include "core/x509/der.h"
#include "core/x509/signed_text.h"
#include "pki/trust/bundle.h"
#include "ssh/proto/key.h"

#include <ctype.h>

#define PEM_LABEL  "MOAT SSH ROUTE"
#define SIGN_LABEL "moat route 1"
#define SSH_PORT   22u

static const struct field route_fields[] = {
    {"epoch", FIELD_NUMBER, offsetof(struct route, epoch)},
    {"number", FIELD_NUMBER, offsetof(struct route, number)},
    {"active", FIELD_BOOL, offsetof(struct route, active)},
    {"authorities", FIELD_TEXTS, offsetof(struct route, authorities)},
    {"hosts", FIELD_TEXTS, offsetof(struct route, hosts)},
    {0},
};

/* These lines end up in OpenSSH's files, so they must have no option, comment or line break. */
static bool is_bare_key(const char *line)
{
    AUTO(buf_fini) struct buf blob = {0};
    AUTO(buf_fini) struct buf again = {0};
    struct ssh_key key;
    if (ssh_line_read(slice_str(line), &blob, NULL) != RC_OK ||
        ssh_key_parse(buf_slice(&blob), &key, NULL) != RC_OK)
        return false;
    ssh_line_write(buf_slice(&blob), "", &again);
    return slice_is(buf_slice(&again), line);
}

static bool is_host_name(const char *name)
{
    for (const char *c = name; *c; c++)
        if (!isalnum((unsigned char)*c) && !strchr(".-_:", *c))
            return false;
    return *name;
}

bool route_host_parse(const char *line, struct arena *arena, struct route_host *out)
{
    struct slice rest = slice_str(line);
    uint64_t port = 0;
    out->owner = arena_string(arena, slice_take_until(&rest, ' '));
    out->name = arena_string(arena, slice_take_until(&rest, ' '));
    enum rc rc = value_digits(slice_take_until(&rest, ' '), 10, UINT16_MAX, &port);
    out->port = (unsigned)port;
    out->key = arena_string(arena, rest);
    return rc == RC_OK && port > 0 && is_host_name(out->name) && is_bare_key(out->key);
}

bool route_find_host(const struct route *r, const char *name, struct arena *arena,
                     struct route_host *out)
{
    for (size_t i = 0; i < r->hosts.n; i++)
        if (route_host_parse(r->hosts.v[i], arena, out) && ip_is_same_host(out->name, name))
            return true;
    return false;
}

int64_t route_epoch(const char *dir)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct trust_bundle pin;
    return trust_read(dir, &arena, &pin, NULL) == RC_OK ? pin.number + pin.generation : 0;
}

static void keep_encoded(struct route *r, struct slice signed_text, struct arena *arena)
{
    AUTO(buf_fini) struct buf pem = {0};
    pki_der_write_pem(PEM_LABEL, signed_text, &pem);
    r->pem = arena_string(arena, buf_slice(&pem));
    r->signed_text = arena_copy(arena, signed_text);
}

void route_sign(struct route *r, const struct pki_key *ca_key, struct arena *arena)
{
    AUTO(buf_fini) struct buf json = {0};
    AUTO(buf_fini) struct buf text = {0};
    fields_write(route_fields, r, &json);
    signed_text_write(SIGN_LABEL, ca_key, buf_slice(&json), &text);
    keep_encoded(r, buf_slice(&text), arena);
}

static bool is_well_formed(const struct route *r, struct arena *arena)
{
    for (size_t i = 0; i < r->authorities.n; i++)
        if (!is_bare_key(r->authorities.v[i]))
            return false;
    for (size_t i = 0; i < r->hosts.n; i++)
        if (!route_host_parse(r->hosts.v[i], arena, &(struct route_host){0}))
            return false;
    return r->number > 0 && r->number <= ROUTE_NUMBER_MAX;
}

enum rc route_parse(struct slice text, struct arena *arena, struct route *out, struct err *err)
{
    AUTO(buf_fini) struct buf bytes = {0};
    struct route r = {0};
    *out = r;
    enum rc rc = pki_der_take_pem(PEM_LABEL, &text, &bytes);
    if (rc == RC_NOT_FOUND)
        return err_set(err, rc, "the text contains no SSH route");
    if (rc != RC_OK ||
        fields_read(route_fields, signed_text_body(buf_slice(&bytes)), arena, &r) != RC_OK ||
        !is_well_formed(&r, arena))
        return err_set(err, RC_MALFORMED, "the SSH route is damaged or incomplete");
    keep_encoded(&r, buf_slice(&bytes), arena);
    *out = r;
    return RC_OK;
}

struct route route_read(const char *dir, struct arena *arena)
{
    AUTO(buf_fini) struct buf text = {0};
    struct route r = {0};
    if (atomic_file_read(arena_printf(arena, "%s/" ROUTE_FILE, dir), &text, NULL) == RC_OK)
        (void)!route_parse(buf_slice(&text), arena, &r, NULL);
    return r;
}

bool route_is_signed_by(const struct route *r, struct slice ca_certs)
{
    return r->pem && signed_text_verify_any(SIGN_LABEL, ca_certs, r->signed_text);
}

bool route_is_older(const struct route *a, const struct route *b)
{
    return a->epoch != b->epoch ? a->epoch < b->epoch : a->number < b->number;
}

const char *route_hosts_text(const struct route *r, struct arena *arena)
{
    AUTO(buf_fini) struct buf text = {0};
    struct route_host h;
    for (size_t i = 0; i < r->hosts.n && route_host_parse(r->hosts.v[i], arena, &h); i++) {
        if (h.port == SSH_PORT)
            buf_printf(&text, "%s %s\n", h.name, h.key);
        else
            buf_printf(&text, "[%s]:%u %s\n", h.name, h.port, h.key);
    }
    return arena_string(arena, buf_slice(&text));
}

const char *route_authorities_text(const struct route *r, struct arena *arena)
{
    AUTO(buf_fini) struct buf text = {0};
    for (size_t i = 0; i < r->authorities.n; i++)
        buf_printf(&text, "%s\n", r->authorities.v[i]);
    return arena_string(arena, buf_slice(&text));
}

const char *route_word(const struct route *r, struct arena *arena)
{
    AUTO(buf_fini) struct buf digits = {0};
    base64_encode(r->signed_text, &digits);
    return arena_printf(arena, ROUTE_WORD_PREFIX "%.*s.end", (int)digits.n, digits.p);
}

enum rc route_parse_word(const char *word, struct arena *arena, struct route *out, struct err *err)
{
    AUTO(buf_fini) struct buf pem = {0};
    const char *at = strstr(word, ROUTE_WORD_PREFIX);
    if (!at)
        return err_set(err, RC_NOT_FOUND, "an SSH route begins with \"" ROUTE_WORD_PREFIX "\"");
    buf_append_str(&pem, "-----BEGIN " PEM_LABEL "-----");
    for (at += strlen(ROUTE_WORD_PREFIX); *at && *at != '.'; at++)
        if (isascii(*at) && *at != '>') /* mail programs add such characters */
            buf_append(&pem, at, 1);
    return route_parse(buf_slice(&pem), arena, out, err);
}
