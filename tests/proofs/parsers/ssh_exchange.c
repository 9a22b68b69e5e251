/* The messages of an SSH key exchange, for all inputs, in the client and in the server. */
#include "lib/ssh_keys.h"
#include "lib/ssh_session.h"

STUBS(slice_skip, ssh_rd_string, ssh_names_next, ssh_names_have, ssh_algorithms_agree,
      ssh_algorithm_fits, ssh_algorithm_plain, ssh_key_claimed, ssh_key_bits, ssh_verify,
      ssh_signature_is_by);
/* These send our queued messages, free our own key and create a digest. None gets peer bytes. */
IGNORES(ssh_flush, ssh_kex_free, digest_begin);

#include "ssh/proto/exchange.c"

/* ---- The state ---- */

static bool is_cipher_and_mac(const char *cipher, const char *mac)
{
    return cipher == an_aead_cipher || (cipher == a_cipher_with_mac && mac == a_mac);
}

static bool has_agreed(const struct ssh_exchange *x)
{
    return x->agreed[KEX] == a_method && x->agreed[HOST_KEY] == a_key_algorithm &&
           is_cipher_and_mac(x->agreed[CIPHER], x->agreed[MAC]) &&
           is_cipher_and_mac(x->agreed[CIPHER + 1], x->agreed[MAC + 1]);
}

static bool is_exchange(const struct ssh_session *s)
{
    const struct ssh_exchange *x = s->exchange;
    return is_buf(&x->kexinit) && is_buf(&x->hashed) && is_buf(&x->share) &&
           x->secret.n <= sizeof(x->secret.bytes) &&
           (x->step == AWAIT_KEXINIT || (has_agreed(x) && (s->role->is_server || x->kex)));
}

static bool is_session(const struct ssh_session *s)
{
    return (ssh_is_over(s) || is_first(s) == (s->phase == PHASE_KEYS)) && is_buf(&s->proof) &&
           (!s->exchange || is_exchange(s));
}

static void havoc_agreed(struct ssh_exchange *x)
{
    x->agreed[KEX] = any_bool() ? a_method : NULL;
    x->agreed[HOST_KEY] = any_bool() ? a_key_algorithm : NULL;
    for (size_t i = 0; i < 2; i++) {
        x->agreed[CIPHER + i] = any_bool() ? any_algorithm(SSH_FOR_CIPHER) : NULL;
        x->agreed[MAC + i] = any_bool() ? a_mac : NULL;
    }
}

/* The application may answer within the callback, or later. */
static void on_hashed(struct ssh_session *s, struct slice host_key, struct slice hash)
{
    CHECK(is_payload(host_key) && is_slice(hash));
    if (any_bool())
        exchange_trust(s);
}

static struct slice our_host_key(struct ssh_session *s, const char *algorithm)
{
    CHECK(s->role->is_server && algorithm == a_key_algorithm);
    return any_payload();
}

/* ssh_session.c proves that only a session in one of these phases gets here. Our own KEXINIT is
 * short, because it lists each supported algorithm at most twice. */
static struct ssh_session *any_session(bool is_server)
{
    static struct ssh_role role = {.hashed = on_hashed, .host_key = our_host_key};
    static struct ssh_session s;
    struct ssh_exchange *x = mem_alloc(sizeof(struct ssh_exchange));
    role.is_server = is_server;
    havoc_session(&s, &role);
    s.facts.version = any_string(SSH_VERSION_MAX);
    s.offer = any_buf();
    s.proof = any_buf();
    /* ssh_packet.c proves that `in` holds no partial packet after it has returned a payload. Only
     * ssh_packet_open fills this buffer, so `out` never holds one. */
    s.in.partial = s.out.partial = (struct buf){0};
    s.exchange = x;
    x->kexinit = any_buf();
    x->hashed = any_buf();
    x->share = any_buf();
    havoc_agreed(x);
    ASSUME(is_session(&s) && s.phase != PHASE_VERSION && !ssh_is_over(&s));
    ASSUME(x->kexinit.n <= SSH_PACKET_MAX);
    return &s;
}

/* ---- Other modules ---- */

/* ssh_kex.c proves ssh_kex_answer and ssh_kex_finish, and ssh_packet.c the choice of the cipher.
 * ssh_kex_begin and ssh_kex_derive have no proof, because they parse nothing: the first creates our
 * own key, and the second hashes the shared secret. */

struct ssh_kex *ssh_kex_begin(const char *method, struct buf *share)
{
    CHECK(method == a_method);
    havoc_buf(share);
    return (struct ssh_kex *)any_bytes(1);
}

static enum rc any_secret(struct slice share, struct ssh_secret *out)
{
    CHECK(is_slice(share));
    HAVOC(*out);
    ASSUME(out->n <= sizeof(out->bytes));
    return ANY(enum rc);
}

enum rc ssh_kex_answer(const char *method, struct slice theirs, struct buf *share,
                       struct ssh_secret *out)
{
    CHECK(method == a_method);
    havoc_buf(share);
    return any_secret(theirs, out);
}

enum rc ssh_kex_finish(const struct ssh_kex *kex, struct slice theirs, struct ssh_secret *out)
{
    CHECK(kex);
    return any_secret(theirs, out);
}

void ssh_kex_derive(const struct ssh_secret *secret, const uint8_t hash[SSH_HASH_LEN],
                    const uint8_t session_id[SSH_HASH_LEN], bool to_server, struct ssh_keys *out)
{
    CHECK(secret->n <= sizeof(secret->bytes));
}

bool ssh_cipher_needs_mac(const char *cipher)
{
    CHECK(cipher == a_cipher_with_mac || cipher == an_aead_cipher);
    return cipher == a_cipher_with_mac;
}

void ssh_packets_key(struct ssh_packets *p, const char *cipher, const char *mac,
                     const struct ssh_keys *keys, bool sending)
{
    CHECK(is_cipher_and_mac(cipher, mac) && p->partial.n == 0);
}

void digest_add(struct digest *d, struct slice in)
{
    CHECK(is_slice(in));
}

void digest_end(struct digest *d, uint8_t out[DIGEST_SHA256_LEN])
{
    CHECK(can_write(out, DIGEST_SHA256_LEN));
}

int RAND_bytes(unsigned char *out, int n)
{
    CHECK(can_write(out, n));
    return 1;
}

/* ---- KEXINIT ---- */

enum rc stub_read_kexinit(struct slice payload, struct slice lists[LISTS], bool *guessed)
{
    CHECK(is_payload(payload));
    for (size_t i = 0; i < LISTS; i++)
        lists[i] = any_payload();
    *guessed = any_bool();
    return ANY(enum rc);
}

enum rc stub_negotiate(struct ssh_session *s, const struct slice *ours, const struct slice *theirs)
{
    for (size_t i = 0; i < LISTS; i++)
        CHECK(is_payload(ours[i]) && is_payload(theirs[i]));
    havoc_agreed(s->exchange);
    if (has_agreed(s->exchange) && any_bool())
        return RC_OK;
    s->phase = PHASE_ENDING;
    return RC_UNSUPPORTED;
}

void prove_lists(void)
{
    PLANTED("ssh/proto/exchange.c", "i < LISTS", "i <= LISTS");
    struct slice lists[LISTS];
    bool guessed;
    enum rc rc = read_kexinit(any_payload(), lists, &guessed);
    for (size_t i = 0; i < LISTS; i++)
        CHECK(is_payload(lists[i]));
    REACH(rc == RC_OK && guessed);
}

void prove_negotiate(void)
{
    PLANTED("ssh/proto/exchange.c", "if (!agreed[i])", "if (i == KEX && !agreed[i])");
    struct ssh_role role = {.is_server = any_bool()};
    struct ssh_exchange x = {0};
    struct ssh_session s = {.role = &role, .exchange = &x, .phase = any_up_to(PHASE_READY)};
    struct slice ours[LISTS];
    struct slice theirs[LISTS];
    havoc_agreed(&x);
    for (size_t i = 0; i < LISTS; i++) {
        ours[i] = any_payload();
        theirs[i] = any_payload();
    }
    enum rc rc = negotiate(&s, ours, theirs);
    CHECK(rc == RC_OK ? has_agreed(&x) && s.facts.host_key == a_key_algorithm : ssh_is_over(&s));
    REACH(rc == RC_OK);
}

void prove_kexinit(void)
{
    STUBS(read_kexinit, negotiate);
    PLANTED("ssh/proto/exchange.c", "&first) && ssh_names_next", "&first) | ssh_names_next");
    struct ssh_session *s = any_session(any_bool());
    ASSUME(s->exchange->step == AWAIT_KEXINIT); /* see stub_take_kexinit */
    enum rc rc = take_kexinit(s, any_payload());
    CHECK(is_session(s));
    REACH(rc == RC_OK && s->exchange->wrong_guess);
}

/* ---- Key shares ---- */

void prove_share(void)
{
    PLANTED("ssh/proto/exchange.c", "share = ssh_rd_string(r);\n    struct slice host_key",
            "share = slice_of(r->in.p, 32);\n    struct slice host_key");
    struct ssh_session *s = any_session(true);
    ASSUME(s->exchange->step == AWAIT_SHARE); /* see stub_take_share */
    enum rc rc = take_share(s, &(struct rd){any_payload(), any_bool()});
    CHECK(is_session(s));
    CHECK(rc != RC_OK || !is_first(s) || (is_slice(s->facts.id) && s->facts.id.n == SSH_HASH_LEN));
    REACH(rc == RC_OK && s->exchange->step == AWAIT_NEWKEYS);
}

void prove_reply(void)
{
    PLANTED("ssh/proto/exchange.c", "&key, &err) != RC_OK", "&key, &err) == RC_MALFORMED");
    struct ssh_session *s = any_session(false);
    ASSUME(s->exchange->step == AWAIT_SHARE); /* see stub_take_reply */
    enum rc rc = take_reply(s, &(struct rd){any_payload(), any_bool()});
    CHECK(is_session(s));
    REACH(rc == RC_OK && s->exchange->step == AWAIT_NEWKEYS);
}

/* ---- The order of the messages ---- */

enum rc stub_take_kexinit(struct ssh_session *s, struct slice payload)
{
    CHECK(is_session(s) && s->exchange->step == AWAIT_KEXINIT && is_payload(payload));
    return ANY(enum rc);
}

enum rc stub_take_share(struct ssh_session *s, struct rd *r)
{
    CHECK(s->role->is_server && s->exchange->step == AWAIT_SHARE && is_payload(r->in));
    return ANY(enum rc);
}

enum rc stub_take_reply(struct ssh_session *s, struct rd *r)
{
    CHECK(!s->role->is_server && s->exchange->step == AWAIT_SHARE && is_payload(r->in));
    return ANY(enum rc);
}

/* This also proves that begin creates a valid state. */
void prove_handle(void)
{
    STUBS(take_kexinit, take_share, take_reply);
    PLANTED("ssh/proto/exchange.c", "x->step == AWAIT_NEWKEYS && ", "");
    struct ssh_session *s = any_session(any_bool());
    if (any_bool())
        s->exchange = NULL;
    ASSUME(s->facts.exchanges < UINT64_MAX); /* no session lasts for 2^64 exchanges */
    (void)exchange_wants(s, ANY(unsigned));
    enum rc rc = exchange_handle(s, any_payload());
    CHECK(is_session(s));
    REACH(rc == RC_OK && !s->exchange);
}
