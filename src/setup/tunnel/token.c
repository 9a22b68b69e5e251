#include "setup/tunnel/token.h"

#include "core/base/must.h"
#include "core/base/secret.h"
#include "core/base/text.h"
#include "core/base/value.h"
#include "core/os/random.h"
#include "setup/mailbox/token.h"
#include "ssh/proto/key.h"

#define AT(field)         offsetof(struct tunnel_token, field)
#define SSH_PORT          22
#define FIRST_USER_PORT   1024
#define LOCAL_PORT_OFFSET 10000 /* port 22 becomes 10022 */

static const struct field fields[] = {
    {"name", FIELD_TEXT, AT(name)},
    {"id", FIELD_TEXT, AT(id)},
    {"expires", FIELD_NUMBER, AT(expires_s)},
    {"hub", FIELD_TEXT, AT(hub.address)},
    {"account", FIELD_TEXT, AT(hub.account)},
    {"key", FIELD_TEXT, AT(hub.key)},
    {"listen", FIELD_NUMBER, AT(listen)},
    {"share", FIELD_BOOL, AT(shares)},
    {"reach", FIELD_TEXTS, AT(reach)},
    {"inviter", FIELD_TEXT, AT(inviter)},
    {"inner", FIELD_TEXT, AT(inner.address)},
    {"inner_account", FIELD_TEXT, AT(inner.account)},
    {"inner_key", FIELD_TEXT, AT(inner.key)},
    {"inner_port", FIELD_NUMBER, AT(inner_port)},
    {"cluster", FIELD_TEXT, AT(cluster)},
    {"client_dir", FIELD_TEXT, AT(client_dir)},
    {"enrolled", FIELD_TEXT, AT(enrolled)},
    {"seed", FIELD_TEXT, AT(seed)},
    {0},
};

static bool hub_is_valid(const struct token_hub *h, struct arena *arena)
{
    char *account = arena_string(arena, slice_str(h->account));
    for (char *dot = account; (dot = strchr(dot, '.'));) /* as in first.last */
        *dot = '_';
    return enrol_address_parse(h->address, &(struct address){0}) && enrol_name_is_valid(account) &&
           *enrol_fingerprint(h->key, arena);
}

bool tunnel_token_read_json(struct slice json, struct arena *arena, struct tunnel_token *out)
{
    bool valid = fields_read(fields, json, arena, out) == RC_OK && enrol_name_is_valid(out->name) &&
                 hub_is_valid(&out->hub, arena) && out->reach.n <= ENROL_REACH_MAX &&
                 out->listen <= UINT16_MAX && out->inner_port <= UINT16_MAX &&
                 (out->listen > 0 || !out->shares);
    out->proxy = "";
    for (size_t i = 0; valid && i < out->reach.n; i++)
        valid = enrol_address_parse(out->reach.v[i], &(struct address){0});
    return valid && (!*out->inviter || (enrol_name_is_valid(out->inviter) && out->listen == 0 &&
                                        hub_is_valid(&out->inner, arena)));
}

void tunnel_token_write_json(const struct tunnel_token *t, struct buf *out)
{
    fields_write(fields, t, out);
}

enum rc tunnel_token_parse(struct slice text, struct arena *arena, struct tunnel_token *out,
                           struct err *err)
{
    AUTO(secret_buf_fini) struct buf body = {0};
    enum rc rc = token_unwrap(text, TUNNEL_TOKEN_VERSION, &body, err);
    if (rc != RC_OK)
        return rc;
    secret_buf_reserve(&body, TOKEN_SEED_BYTES); /* the seed is decoded there, only to check it */
    /* With inner_port, a token would choose a local port to expose. */
    if (!tunnel_token_read_json(slice_before(buf_slice(&body), '\0'), arena, out) ||
        (*out->enrolled ? *out->cluster || *out->seed
                        : !value_hex_read(slice_str(out->seed), TOKEN_SEED_BYTES, body.p)) ||
        out->inner_port > 0 || *out->client_dir ||
        (*out->cluster && (out->listen > 0 || *out->inviter)))
        return err_set(
            err, RC_MALFORMED,
            "the token is not valid, although its checksum is correct; ask for a new one");
    return RC_OK;
}

const char *tunnel_token_text(const struct tunnel_token *t, struct arena *arena)
{
    AUTO(secret_buf_fini) struct buf body = {0};
    AUTO(secret_buf_fini) struct buf text = {0};
    tunnel_token_write_json(t, &body);
    token_wrap(buf_slice(&body), TUNNEL_TOKEN_VERSION, &text);
    return arena_string(arena, buf_slice(&text));
}

const char *tunnel_token_new_seed(struct arena *arena)
{
    uint8_t *seed = arena_alloc(arena, TOKEN_SEED_BYTES);
    char *text = arena_alloc(arena, 2 * TOKEN_SEED_BYTES + 1);
    os_random(seed, TOKEN_SEED_BYTES);
    value_hex_write(slice_of(seed, TOKEN_SEED_BYTES), text);
    return text;
}

struct pki_key *tunnel_token_key(const struct tunnel_token *t)
{
    AUTO(token_fini) struct token plain = {0};
    AUTO(secret_buf_fini) struct buf pem = {0};
    struct pki_key *key = NULL;
    must(value_hex_read(slice_str(t->seed), sizeof(plain.seed), plain.seed));
    token_write_key(&plain, &pem);
    must(pki_key_read(buf_slice(&pem), NULL, &key, NULL) == RC_OK);
    return key;
}

const char *tunnel_token_public_key(const struct tunnel_token *t, struct arena *arena)
{
    AUTO(buf_fini) struct buf blob = {0};
    struct pki_key *key = tunnel_token_key(t);
    ssh_key_write(key, &blob);
    pki_key_free(key);
    return enrol_key_text(buf_slice(&blob), arena);
}

struct address tunnel_address(const char *valid)
{
    struct address a;
    must(enrol_address_parse(valid, &a));
    return a;
}

const char *tunnel_token_known_hosts(const struct tunnel_token *t, struct arena *arena)
{
    struct address a = tunnel_address(t->hub.address);
    const char *host = a.port == SSH_PORT ? a.name : arena_printf(arena, "[%s]:%u", a.name, a.port);
    const char *outer = arena_printf(arena, "%s %s\n", host, t->hub.key);
    return text_is_set(t->inviter)
               ? arena_printf(arena, "%s%s.share %s\n", outer, t->inviter, t->inner.key)
               : outer;
}

unsigned tunnel_token_local_port(const struct tunnel_token *t, size_t i)
{
    unsigned own = tunnel_address(t->reach.v[i]).port;
    unsigned port = own < FIRST_USER_PORT ? own + LOCAL_PORT_OFFSET : own;
    for (size_t k = 0; k < i; k++)
        port += tunnel_address(t->reach.v[k]).port == own;
    return port;
}
