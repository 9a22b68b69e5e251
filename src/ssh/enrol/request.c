#include "ssh/enrol/request.h"

#include "core/base/must.h"
#include "core/base/rd.h"
#include "core/text/time_text.h"
#include "ssh/config/words.h"
#include "ssh/enrol/store.h"
#include "ssh/proto/sign.h"

#define LABEL      "moat hub enrolment 1"
#define KEY_PREFIX SLICE_LIT("\0\0\0\013ssh-ed25519\0\0\0\040")

_Static_assert(sizeof(struct enrol_request) == 330, "the wire format has no padding");

static uint32_t number_of(const uint8_t field[4])
{
    return rd_u32_big(&(struct rd){slice_of(field, 4)});
}

static struct buf signed_bytes(const struct enrol_request *q, const char *host)
{
    struct buf bytes = {0};
    buf_printf(&bytes, LABEL "\n%s\n", host);
    buf_append(&bytes, q, offsetof(struct enrol_request, signature));
    return bytes;
}

static void put_signature(const struct pki_key *key, const struct buf *bytes, uint8_t *field)
{
    AUTO(buf_fini) struct buf signature = {0};
    ssh_sign(key, buf_slice(bytes), &signature);
    must(signature.n == ENROL_SIGNATURE_LEN);
    memcpy(field, signature.p, signature.n);
}

void enrol_request_put_key(const struct pki_key *key, uint8_t field[ENROL_KEY_LEN])
{
    AUTO(buf_fini) struct buf blob = {0};
    ssh_key_write(key, &blob);
    must(blob.n == ENROL_KEY_LEN);
    memcpy(field, blob.p, blob.n);
}

void enrol_request_sign(struct enrol_request *q, const char *host, const struct pki_key *signer,
                        const struct pki_key *key)
{
    enrol_request_put_key(signer, q->signer);
    if (key)
        enrol_request_put_key(key, q->key);
    AUTO(buf_fini) struct buf bytes = signed_bytes(q, host);
    put_signature(signer, &bytes, q->signature);
    if (key)
        put_signature(key, &bytes, q->key_signature);
}

bool enrol_request_read(struct slice body, struct enrol_request *out)
{
    if (body.n != sizeof(*out))
        return false;
    memcpy(out, body.p, body.n);
    return out->kind <= ENROL_REVOKE_GUEST && out->name[ENROL_NAME_MAX] == '\0' &&
           slice_has_prefix(slice_of(out->signer, ENROL_KEY_LEN), KEY_PREFIX) &&
           (out->kind == ENROL_REVOKE_GUEST ||
            slice_has_prefix(slice_of(out->key, ENROL_KEY_LEN), KEY_PREFIX)) &&
           (out->kind == ENROL_JOIN || enrol_name_is_valid(out->name)) &&
           number_of(out->valid_s) <= ENROL_VALID_S_MAX;
}

/* ---- In the privileged helper ---- */

struct change {
    struct enrol_request q;
    struct enrol_records *all;
    struct enrol_record *signer;
    const char *key, *from;
    int64_t now_s;
    const char *revoked; /* the key or token of the guest that is revoked or replaced, or "" */
};

static bool has_signed(const struct change *c, const uint8_t *key, const uint8_t *signature)
{
    AUTO(buf_fini) struct buf bytes = signed_bytes(&c->q, c->signer->host);
    struct ssh_key parsed;
    return ssh_key_parse(slice_of(key, ENROL_KEY_LEN), &parsed, NULL) == RC_OK &&
           ssh_verify(&parsed, buf_slice(&bytes), slice_of(signature, ENROL_SIGNATURE_LEN)) ==
               RC_OK;
}

static bool authenticate(struct change *c)
{
    const struct enrol_request *q = &c->q;
    const char *signer = enrol_key_text(slice_of(q->signer, ENROL_KEY_LEN), &c->all->arena);
    c->signer = enrol_find_key(c->all, signer);
    if (!c->signer || !has_signed(c, q->signer, q->signature))
        return false;
    if (q->kind == ENROL_JOIN)
        return strcmp(c->signer->token, signer) == 0 && has_signed(c, q->key, q->key_signature);
    return strcmp(c->signer->key, signer) == 0 && c->signer->shares &&
           !enrol_has_expired(c->signer, c->now_s);
}

static enum rc check_key_is_new(const struct change *c, struct err *err)
{
    if (enrol_find_key(c->all, c->key))
        return err_set(err, RC_PERMISSION, "the key is already authorized under another name");
    return RC_OK;
}

static const char *utc_text(int64_t at_s, char out[SSHCONF_DATE_MAX])
{
    return *time_text(at_s, TIME_TEXT_PLAIN, out, SSHCONF_DATE_MAX) ? out : "?";
}

static enum rc join(const struct change *c, struct err *err)
{
    struct enrol_record *r = c->signer;
    char date[SSHCONF_DATE_MAX];
    if (strcmp(r->key, c->key) == 0)
        return err_set(err, RC_END, "the key is already enrolled");
    if (*r->key)
        return err_set(err, RC_PERMISSION, "the token was already used at %s from %s",
                       utc_text(r->used_s, date), r->used_from);
    if (enrol_has_expired(r, c->now_s))
        return err_set(err, RC_PERMISSION, "the token expired at %s, by the hub's clock",
                       utc_text(r->expires_s, date));
    enum rc rc = check_key_is_new(c, err);
    r->key = c->key;
    r->used_s = c->now_s;
    r->used_from = c->from;
    return rc;
}

static enum rc change_guest(struct change *c, struct err *err)
{
    struct enrol_records *all = c->all;
    const struct enrol_record inviter = *c->signer;
    struct enrol_record guest = ENROL_RECORD_INIT;
    uint32_t for_s = number_of(c->q.for_s);
    const char *names = "";
    size_t others = 0;
    if (number_of(c->q.counter) != c->signer->counter++)
        return err_set(err, RC_VERSION, "%lld", (long long)inviter.counter);
    guest.name = arena_printf(&all->arena, "%s/%s", inviter.name, c->q.name);
    for (size_t i = all->n; i-- > 0;) {
        struct enrol_record *r = &all->v[i];
        if (!enrol_is_guest_of(r, inviter.name))
            continue;
        bool is_named = strcmp(r->name, guest.name) == 0;
        if (is_named)
            c->revoked = *r->key ? r->key : r->token;
        if (is_named || enrol_has_expired(r, c->now_s))
            enrol_remove(all, r);
        else if (others++ < ENROL_GUESTS_MAX)
            names = arena_printf(&all->arena, " %s%s", strchr(r->name, '/') + 1, names);
    }
    if (c->q.kind == ENROL_REVOKE_GUEST)
        return RC_OK;
    if (others >= ENROL_GUESTS_MAX)
        return err_set(err, RC_PERMISSION,
                       "%s already has %u guests; remove one with `moat share --revoke NAME`:%s",
                       inviter.name, ENROL_GUESTS_MAX, names);
    *(c->q.kind == ENROL_ADD_GUEST ? &guest.key : &guest.token) = c->key;
    guest.expires_s = c->now_s + number_of(c->q.valid_s);
    guest.until_s = inviter.until_s;
    if (for_s > 0 && (guest.until_s == 0 || c->now_s + for_s < guest.until_s))
        guest.until_s = c->now_s + for_s;
    guest.host = inviter.host;
    texts_add(&guest.reach, &all->arena, inviter.name);
    enum rc rc = check_key_is_new(c, err);
    enrol_put(all, guest);
    return rc;
}

enum rc enrol_request_execute(struct slice body, const char *dir_path, const char *from,
                              int64_t now_s, struct err *err)
{
    AUTO(enrol_store_close) struct enrol_store store = {.dir = -1};
    struct change c = {
        .all = &store.records, .key = "", .from = from, .now_s = now_s, .revoked = ""};
    if (!enrol_request_read(body, &c.q))
        return err_set(err, RC_PERMISSION, "the enrolment request is malformed");
    enum rc rc = enrol_store_open(&store, dir_path, err);
    if (rc != RC_OK)
        return rc;
    if (!authenticate(&c))
        return err_set(err, RC_PERMISSION, "the request is not signed by a key that may send it");
    if (c.q.kind != ENROL_REVOKE_GUEST)
        c.key = enrol_key_text(slice_of(c.q.key, ENROL_KEY_LEN), &c.all->arena);
    rc = c.q.kind == ENROL_JOIN ? join(&c, err) : change_guest(&c, err);
    if (rc == RC_OK)
        rc = enrol_store_save(&store, err);
    return rc == RC_OK ? err_set(err, rc, "%s", enrol_fingerprint(c.revoked, &c.all->arena)) : rc;
}
