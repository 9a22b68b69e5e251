#include "setup/mailbox/message.h"

#include "core/base/mem.h"
#include "core/base/secret.h"
#include "core/base/value.h"
#include "core/crypto/digest.h"
#include "core/x509/request.h"
#include "wire/mailbox.h"

#define MAC_LEN (2 * (size_t)DIGEST_SHA256_LEN)

static const char *const kind_names[MESSAGE_KINDS] = {"request", "answer", "receipt"};
static const char *const answer_states[ANSWER_STATES + 1] = {"pending", "refused", "granted",
                                                             "learner", "voter"};

#define REQUEST(name) offsetof(struct message_request, name)
static const struct field request_fields[] = {
    {"from", FIELD_TEXT, REQUEST(from)},
    {"at", FIELD_NUMBER, REQUEST(at_s)},
    {"nonce", FIELD_TEXT, REQUEST(nonce)},
    {"name", FIELD_TEXT, REQUEST(name)},
    {"peer_url", FIELD_TEXT, REQUEST(peer_url)},
    {"client_url", FIELD_TEXT, REQUEST(client_url)},
    {"client_csr", FIELD_TEXT, REQUEST(client_csr)},
    {"issuer_csr", FIELD_TEXT, REQUEST(issuer_csr)},
    {"ssh_host", FIELD_TEXT, REQUEST(ssh_host)},
    {0},
};

#define ANSWER(name) offsetof(struct message_answer, name)
static const struct field answer_fields[] = {
    {"request", FIELD_TEXT, ANSWER(request)},
    {"state", FIELD_WORD, ANSWER(state), answer_states},
    {"note", FIELD_TEXT, ANSWER(note)},
    {"name_taken", FIELD_BOOL, ANSWER(name_taken)},
    {"address_taken", FIELD_BOOL, ANSWER(address_taken)},
    {"admits_outbound", FIELD_BOOL, ANSWER(admits_outbound)},
    {"callers", FIELD_TEXTS, ANSWER(callers)},
    {"user", FIELD_TEXT, ANSWER(user)},
    {"endpoints", FIELD_TEXTS, ANSWER(endpoints)},
    {"initial_cluster", FIELD_TEXT, ANSWER(initial_cluster)},
    {"member_id", FIELD_ID, ANSWER(member_id)},
    {"cluster_id", FIELD_ID, ANSWER(cluster_id)},
    {"client_cert", FIELD_TEXT, ANSWER(client_cert)},
    {"servers", FIELD_TEXT, ANSWER(servers)},
    {"trust", FIELD_TEXT, ANSWER(trust)},
    {"route", FIELD_TEXT, ANSWER(route)},
    {"issuer_cert", FIELD_TEXT, ANSWER(issuer_cert)},
    {"server_cert", FIELD_TEXT, ANSWER(server_cert)},
    {"ca", FIELD_TEXT, ANSWER(ca)},
    {"members", FIELD_TEXT, ANSWER(members)},
    {"crl", FIELD_TEXT, ANSWER(crl)},
    {"members_crl", FIELD_TEXT, ANSWER(members_crl)},
    {0},
};

static const struct field receipt_fields[] = {
    {"request", FIELD_TEXT, offsetof(struct message_receipt, request)},
    {0},
};

static const struct field *const tables[MESSAGE_KINDS] = {request_fields, answer_fields,
                                                          receipt_fields};

/* Each kind has its own key, so that no message can be passed off as one of another kind. */
static void authenticate(const struct token *t, enum message_kind kind, struct slice json,
                         char out[MAC_LEN + 1])
{
    AUTO(mem_free_at) char *label = mem_printf("moat1 %s", kind_names[kind]);
    uint8_t key[DIGEST_SHA256_LEN];
    uint8_t mac[DIGEST_SHA256_LEN];
    digest_hmac(slice_of(t->seed, sizeof(t->seed)), slice_str(label), key);
    digest_hmac(slice_of(key, sizeof(key)), json, mac);
    secret_wipe(key, sizeof(key));
    value_hex_write(slice_of(mac, MAC_LEN / 2), out);
}

char *message_key(const char *invitation_id, enum message_kind kind)
{
    return mem_printf(MAILBOX_INVITE_PREFIX "%s/%s", invitation_id, kind_names[kind]);
}

void message_write(const struct token *t, enum message_kind kind, const void *message,
                   struct buf *out)
{
    AUTO(buf_fini) struct buf json = {0};
    char mac[MAC_LEN + 1];
    fields_write(tables[kind], message, &json);
    authenticate(t, kind, buf_slice(&json), mac);
    buf_printf(out, "%s ", mac);
    buf_append_slice(out, buf_slice(&json));
}

enum rc message_read(const struct token *t, enum message_kind kind, struct slice text,
                     struct arena *arena, void *out)
{
    char mac[MAC_LEN + 1];
    size_t max = kind == MESSAGE_REQUEST ? MESSAGE_REQUEST_BYTES_MAX : MESSAGE_BYTES_MAX;
    if (text.n <= MAC_LEN || text.n > max || text.p[MAC_LEN] != ' ')
        return RC_MALFORMED;
    struct slice json = slice_skip(text, MAC_LEN + 1);
    authenticate(t, kind, json, mac);
    if (!secret_eq(slice_of(text.p, MAC_LEN), slice_of(mac, MAC_LEN)))
        return RC_PERMISSION;
    return fields_read(tables[kind], json, arena, out);
}

void message_binding(const struct message_request *r, char out[MESSAGE_ID_LEN + 1])
{
    AUTO(mem_free_at)
    char *text = mem_printf("%s\n%s\n%s\n%s\n%s%s", r->nonce, r->name, r->peer_url, r->client_url,
                            r->issuer_csr, r->ssh_host);
    message_id(slice_str(text), out);
}

bool message_is_bound(const struct message_request *r)
{
    struct pki_template t = {0};
    struct pki_key *key = NULL;
    char binding[MESSAGE_ID_LEN + 1];
    message_binding(r, binding);
    enum rc rc = pki_request_read(slice_str(r->client_csr), &t, &key, NULL);
    const char *name = rc == RC_OK ? pki_list_find(&t.subject, PKI_COMMON_NAME) : NULL;
    bool bound = name && strcmp(name, binding) == 0;
    pki_key_free(key);
    pki_template_fini(&t);
    return bound;
}

struct pki_key *message_csr_key(const char *csr)
{
    struct pki_template ignored = {0};
    struct pki_key *key = NULL;
    enum rc rc = pki_request_read(slice_str(csr), &ignored, &key, NULL);
    pki_template_fini(&ignored);
    return rc == RC_OK ? key : NULL;
}

static bool have_same_key(const char *csr, const char *other_csr)
{
    struct pki_key *key = message_csr_key(csr);
    struct pki_key *other = message_csr_key(other_csr);
    bool same = key && other && pki_key_same(key, other);
    pki_key_free(key);
    pki_key_free(other);
    return same;
}

bool message_same_key(const struct message_request *a, const struct message_request *b)
{
    return have_same_key(a->client_csr, b->client_csr);
}

bool message_same_request(const struct message_request *a, const struct message_request *b)
{
    return message_same_key(a, b) && strcmp(a->name, b->name) == 0 &&
           strcmp(a->peer_url, b->peer_url) == 0 && strcmp(a->client_url, b->client_url) == 0 &&
           strcmp(a->ssh_host, b->ssh_host) == 0 &&
           ((!*a->issuer_csr && !*b->issuer_csr) || have_same_key(a->issuer_csr, b->issuer_csr));
}

void message_id(struct slice text, char out[MESSAGE_ID_LEN + 1])
{
    uint8_t hash[DIGEST_SHA256_LEN];
    digest_sha256(text, hash);
    value_hex_write(slice_of(hash, MESSAGE_ID_LEN / 2), out);
}
