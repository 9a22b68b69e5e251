/* The SSH key exchange (RFC 4253 7 to 9), both initial and rekeying, for client and server. The
 * messages are:
 *
 * client: KEXINIT, its public share, NEWKEYS
 * server: KEXINIT, its reply, NEWKEYS */
#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/secret.h"
#include "core/crypto/digest.h"
#include "ssh/proto/algorithms.h"
#include "ssh/proto/cert.h"
#include "ssh/proto/inner.h"
#include "ssh/proto/pattern.h"
#include "ssh/proto/sign.h"

#include <openssl/rand.h>

#define COOKIE        16u
#define STRICT_CLIENT "kex-strict-c-v00@openssh.com"
#define STRICT_SERVER "kex-strict-s-v00@openssh.com"
#define EXT_INFO      "ext-info-c" /* RFC 8308 2.1 */
/* Hard limit on the bytes sent under one key, even if RekeyLimit is higher or the peer does not
 * rekey. It ensures that a key encrypts fewer than 2^32 packets, because the 32-bit sequence
 * numbers serve as nonces (RFC 4344 section 3.1). */
#define KEY_BYTES_MAX (32ull << 30)

/* Indexes of the name lists in a KEXINIT. From CIPHER on, each list occurs twice: client to server,
 * then server to client. */
enum { KEX, HOST_KEY, CIPHER, MAC = CIPHER + 2, COMPRESSION = MAC + 2, LISTS = COMPRESSION + 4 };

/* The steps of an exchange, in order. AWAIT_OWNER waits for the application to sign the hash or to
 * trust the host key. */
enum step { AWAIT_KEXINIT, AWAIT_SHARE, AWAIT_OWNER, AWAIT_NEWKEYS };

struct ssh_exchange {
    enum step step;
    struct buf kexinit; /* our KEXINIT payload */
    struct buf hashed;  /* input of the exchange hash, except the shared secret */
    struct buf share;   /* our ephemeral public key */
    const char *agreed[COMPRESSION];
    bool wrong_guess; /* ignore the peer's next message: it guessed the method wrongly */
    bool ext_info;
    struct ssh_kex *kex;
    struct ssh_secret secret;
    uint8_t hash[SSH_HASH_LEN];
    uint64_t sent_ns;
};

static bool is_first(const struct ssh_session *s)
{
    return s->facts.exchanges == 0;
}

/* ---- Starting an exchange ---- */

static void begin(struct ssh_session *s)
{
    struct ssh_exchange *x = mem_zalloc(sizeof(*x));
    struct rd r = {.in = buf_slice(&s->offer)};
    struct slice kex = ssh_rd_string(&r);
    struct slice host_keys = ssh_rd_string(&r);
    struct slice ciphers = ssh_rd_string(&r);
    struct slice macs = ssh_rd_string(&r);
    struct slice marks = slice_str(!is_first(s)         ? ""
                                   : s->role->is_server ? "," STRICT_SERVER
                                                        : "," EXT_INFO "," STRICT_CLIENT);
    struct buf waiting = {0};
    ssh_flush(s, &waiting); /* queued messages must precede our KEXINIT */
    s->sealed = waiting;
    buf_append_u8(&x->kexinit, MSG_KEXINIT);
    must(RAND_bytes(buf_extend(&x->kexinit, COOKIE), COOKIE) == 1);
    ssh_pack(&x->kexinit, "urr", (uint32_t)(kex.n + marks.n), kex, marks);
    ssh_pack(&x->kexinit, "sssss", host_keys, ciphers, ciphers, macs, macs);
    ssh_pack(&x->kexinit, "ttttbu", "none", "none", "", "", false, 0u);
    ssh_send(s, MSG_KEXINIT, "r", slice_skip(buf_slice(&x->kexinit), 1));
    s->exchange = x;
    s->muted = true;
}

static void forget(struct ssh_session *s)
{
    struct ssh_exchange *x = s->exchange;
    if (!x)
        return;
    buf_fini(&x->kexinit);
    buf_fini(&x->hashed);
    buf_fini(&x->share);
    ssh_kex_free(x->kex);
    secret_wipe(x, sizeof(*x));
    free(x);
    s->exchange = NULL;
}

static void on_rekey(struct timer *t)
{
    exchange_if_due(CONTAINER_OF(t, struct ssh_session, rekey));
}

/* Return the ciphers to offer. Ciphers and MACs are negotiated independently (RFC 4253 section
 * 7.1). So if no MAC is enabled, omit the ciphers that need one; otherwise the peer might choose
 * one of them over a cipher that works. */
static char *ciphers_for(const char *setting, const char *macs)
{
    char *all = ssh_algorithms_select(SSH_FOR_CIPHER, setting);
    struct buf usable = {0};
    for (struct slice list = slice_str(all), one; !*macs && ssh_names_next(&list, &one);) {
        const char *name = ssh_algorithm_find(SSH_FOR_CIPHER, one);
        if (!ssh_cipher_needs_mac(name))
            buf_printf(&usable, "%s%s", usable.n ? "," : "", name);
    }
    if (usable.n == 0)
        return all;
    free(all);
    buf_append_u8(&usable, '\0');
    return (char *)usable.p;
}

void exchange_init(struct ssh_session *s, const struct ssh_offer *offer)
{
    AUTO(mem_free_at) char *kex = ssh_algorithms_select(SSH_FOR_KEX, offer->kex);
    AUTO(mem_free_at) char *host_keys = ssh_algorithms_select(SSH_FOR_HOSTS, offer->host_keys);
    AUTO(mem_free_at) char *macs = ssh_algorithms_select(SSH_FOR_MAC, offer->macs);
    AUTO(mem_free_at) char *ciphers = ciphers_for(offer->ciphers, macs);
    AUTO(buf_fini) struct buf usable = {0};
    for (struct slice list = slice_str(host_keys), one; ssh_names_next(&list, &one);) {
        const char *name = ssh_algorithm_find(SSH_FOR_HOSTS, one);
        if (!s->role->is_server || s->role->host_key(s, name).n > 0)
            buf_printf(&usable, "%s%s", usable.n ? "," : "", name);
    }
    ssh_pack(&s->offer, "tstt", kex, buf_slice(&usable), ciphers, macs);
    s->rekey.fire = on_rekey;
    ssh_session_rekey_after(s, 0, 0);
    begin(s);
}

void exchange_fini(struct ssh_session *s)
{
    forget(s);
    buf_fini(&s->offer);
    timer_stop(s->env->timers, &s->rekey);
}

void ssh_session_rekey_after(struct ssh_session *s, uint64_t bytes, uint32_t seconds)
{
    uint32_t before = s->rekey_s;
    s->rekey_bytes = bytes ? bytes : SSH_REKEY_BYTES;
    s->rekey_s = seconds ? seconds : SSH_REKEY_S;
    if (s->role && s->rekey_s != before)
        env_after(s->env, &s->rekey, (uint64_t)s->rekey_s * NS_PER_S);
}

void exchange_if_due(struct ssh_session *s)
{
    uint64_t in = s->facts.bytes_in - s->keyed_in;
    uint64_t out = s->facts.bytes_out + s->sealed.n - s->keyed_out;
    uint64_t used = in > out ? in : out;
    bool due = used >= s->rekey_bytes || used >= KEY_BYTES_MAX / 2 || !timer_active(&s->rekey);
    if (!s->role || !due)
        return;
    if (used >= KEY_BYTES_MAX)
        ssh_fail(s, RC_LIMIT, SSH_REASON_KEY_EXCHANGE,
                 "the session keys reached their usage limit, and rekeying did not complete");
    /* Do not start another key exchange until the previous NEWKEYS has been sent (s->sealed is
     * empty). Channel data can be sent together with that NEWKEYS. Without this wait, and with a
     * small RekeyLimit, the peer's traffic could trigger one exchange after another and block our
     * data forever. */
    if (s->phase == PHASE_READY && !s->exchange && s->sealed.n == 0)
        begin(s);
}

/* ---- Algorithm negotiation ---- */

static enum rc read_kexinit(struct slice payload, struct slice lists[LISTS], bool *guessed)
{
    struct rd r = {.in = payload};
    (void)rd_bytes(&r, 1 + COOKIE);
    for (size_t i = 0; i < LISTS; i++)
        lists[i] = ssh_rd_string(&r);
    *guessed = rd_u8(&r);
    (void)rd_u32_big(&r); /* reserved */
    return rd_done(&r);
}

static enum rc mismatch(struct ssh_session *s, const char *what, struct slice theirs,
                        struct slice ours)
{
    char shown[SSH_TEXT_MAX];
    return ssh_fail(s, RC_UNSUPPORTED, SSH_REASON_KEY_EXCHANGE,
                    "no matching %s found. Their offer: %.400s; moat's: %.*s", what,
                    ssh_escape_text(theirs, shown), (int)ours.n, (const char *)ours.p);
}

static enum rc negotiate(struct ssh_session *s, const struct slice *ours,
                         const struct slice *theirs)
{
    static const struct {
        enum ssh_purpose purpose;
        const char *what;
    } lists[COMPRESSION] = {
        {SSH_FOR_KEX, "key exchange method"},
        {SSH_FOR_HOSTS, "host key type"},
        {SSH_FOR_CIPHER, "cipher"},
        {SSH_FOR_CIPHER, "cipher"},
        {SSH_FOR_MAC, "MAC"},
        {SSH_FOR_MAC, "MAC"},
    };
    const struct slice *client = s->role->is_server ? theirs : ours;
    const struct slice *server = s->role->is_server ? ours : theirs;
    const char **agreed = s->exchange->agreed;
    for (size_t i = 0; i < COMPRESSION; i++) {
        if (i >= MAC && !ssh_cipher_needs_mac(agreed[i - MAC + CIPHER]))
            continue;
        agreed[i] = ssh_algorithms_agree(lists[i].purpose, client[i], server[i]);
        if (!agreed[i])
            return mismatch(s, lists[i].what, theirs[i], ours[i]);
    }
    for (size_t i = COMPRESSION; i < COMPRESSION + 2; i++)
        if (!ssh_names_have(theirs[i], "none"))
            return mismatch(s, "compression method", theirs[i], ours[i]);
    s->facts.kex = agreed[KEX];
    s->facts.host_key = agreed[HOST_KEY];
    s->facts.cipher = agreed[CIPHER + s->role->is_server];
    return RC_OK;
}

static bool begin_alike(struct slice a, struct slice b)
{
    struct slice first;
    struct slice second;
    return ssh_names_next(&a, &first) && ssh_names_next(&b, &second) && slice_eq(first, second);
}

static enum rc take_kexinit(struct ssh_session *s, struct slice payload)
{
    struct ssh_exchange *x = s->exchange;
    struct slice sent = buf_slice(&x->kexinit);
    struct slice ours[LISTS];
    struct slice theirs[LISTS];
    bool guessed;
    if (read_kexinit(sent, ours, &guessed) != RC_OK ||
        read_kexinit(payload, theirs, &guessed) != RC_OK)
        return RC_MALFORMED;
    if (is_first(s)) {
        s->strict = ssh_names_have(theirs[KEX], s->role->is_server ? STRICT_CLIENT : STRICT_SERVER);
        x->ext_info = ssh_names_have(theirs[KEX], EXT_INFO);
        if (s->strict && s->in.sequence != 1)
            return RC_PROTOCOL;
    }
    if (negotiate(s, ours, theirs) != RC_OK)
        return RC_UNSUPPORTED;
    x->wrong_guess = guessed && !(begin_alike(ours[KEX], theirs[KEX]) &&
                                  begin_alike(ours[HOST_KEY], theirs[HOST_KEY]));
    x->step = AWAIT_SHARE;
    if (s->role->is_server) {
        ssh_pack(&x->hashed, "ttss", s->facts.version, SSH_VERSION, payload, sent);
        return RC_OK;
    }
    ssh_pack(&x->hashed, "ttss", SSH_VERSION, s->facts.version, sent, payload);
    x->kex = ssh_kex_begin(x->agreed[KEX], &x->share);
    x->sent_ns = env_now_ns(s->env);
    ssh_send(s, MSG_KEX_SHARE, "s", buf_slice(&x->share));
    return RC_OK;
}

/* ---- The shared secret and the host key signature ---- */

/* Compute the exchange hash (RFC 5656 section 4). The first hash also becomes the session ID. */
static struct slice hash(struct ssh_session *s, struct slice host_key, struct slice of_client,
                         struct slice of_server)
{
    struct ssh_exchange *x = s->exchange;
    struct digest *d = digest_begin();
    ssh_pack(&x->hashed, "sss", host_key, of_client, of_server);
    digest_add(d, buf_slice(&x->hashed));
    digest_add(d, slice_of(x->secret.bytes, x->secret.n));
    digest_end(d, x->hash);
    if (is_first(s)) {
        memcpy(s->id, x->hash, SSH_HASH_LEN);
        s->facts.id = slice_of(s->id, SSH_HASH_LEN);
    }
    return slice_of(x->hash, SSH_HASH_LEN);
}

static void ask_owner(struct ssh_session *s, struct slice host_key, struct slice hashed)
{
    s->exchange->step = AWAIT_OWNER;
    s->asking = true;
    s->role->hashed(s, host_key, hashed);
}

static enum rc take_share(struct ssh_session *s, struct rd *r)
{
    struct ssh_exchange *x = s->exchange;
    struct slice share = ssh_rd_string(r);
    struct slice host_key = s->role->host_key(s, x->agreed[HOST_KEY]);
    if (rd_done(r) != RC_OK ||
        ssh_kex_answer(x->agreed[KEX], share, &x->share, &x->secret) != RC_OK)
        return RC_MALFORMED;
    ask_owner(s, host_key, hash(s, host_key, share, buf_slice(&x->share)));
    return RC_OK;
}

static enum rc take_reply(struct ssh_session *s, struct rd *r)
{
    struct ssh_exchange *x = s->exchange;
    struct slice host_key = ssh_rd_string(r);
    struct slice share = ssh_rd_string(r);
    struct slice signature = ssh_rd_string(r);
    struct ssh_key key;
    struct err err = {0};
    if (is_first(s))
        s->rtt_ns = env_now_ns(s->env) - x->sent_ns;
    if (rd_done(r) != RC_OK || !ssh_algorithm_fits(x->agreed[HOST_KEY], host_key) ||
        ssh_kex_finish(x->kex, share, &x->secret) != RC_OK)
        return RC_MALFORMED;
    if (ssh_key_claimed(host_key, &key, &err) != RC_OK)
        return ssh_fail(s, RC_PROTOCOL, SSH_REASON_HOST_KEY, "invalid server host key: %s",
                        err.text);
    struct slice hashed = hash(s, host_key, buf_slice(&x->share), share);
    if (key.type->kind == PKI_RSA &&
        (ssh_key_bits(&key) < PKI_RSA_BITS_MIN || ssh_key_bits(&key) > PKI_RSA_BITS_MAX))
        return ssh_fail(s, RC_UNSUPPORTED, SSH_REASON_HOST_KEY,
                        "Bad server host key: Invalid key length: the RSA key has %u bits, and "
                        "moat needs at least %u and at most %u. Give the server an Ed25519 key.",
                        ssh_key_bits(&key), PKI_RSA_BITS_MIN, PKI_RSA_BITS_MAX);
    if (!ssh_signature_is_by(signature, ssh_algorithm_plain(x->agreed[HOST_KEY])) ||
        ssh_verify(&key, hashed, signature) != RC_OK)
        return ssh_fail(s, RC_PROTOCOL, SSH_REASON_HOST_KEY,
                        "incorrect signature: the server did not prove that it owns its host key");
    if (is_first(s))
        buf_append_slice(&s->proof, signature);
    ask_owner(s, host_key, hashed);
    return RC_OK;
}

/* ---- New keys ---- */

static void use_keys(struct ssh_session *s, bool sending)
{
    const struct ssh_exchange *x = s->exchange;
    struct ssh_packets *packets = sending ? &s->out : &s->in;
    bool to_client = sending == s->role->is_server;
    struct ssh_keys keys;
    ssh_kex_derive(&x->secret, x->hash, s->id, !to_client, &keys);
    ssh_packets_key(packets, x->agreed[CIPHER + to_client], x->agreed[MAC + to_client], &keys,
                    sending);
    secret_wipe(&keys, sizeof(keys));
    if (s->strict)
        packets->sequence = 0;
}

void exchange_trust(struct ssh_session *s)
{
    if (ssh_is_over(s))
        return;
    must(s->exchange && s->exchange->step == AWAIT_OWNER);
    ssh_send(s, MSG_NEWKEYS, "");
    use_keys(s, true);
    s->exchange->step = AWAIT_NEWKEYS;
    s->keyed_out = s->facts.bytes_out + s->sealed.n;
    s->muted = false;
    ssh_resume(s);
}

void exchange_prove(struct ssh_session *s, struct slice signature)
{
    struct ssh_exchange *x = s->exchange;
    if (ssh_is_over(s))
        return;
    must(x);
    ssh_send(s, MSG_KEX_REPLY, "sss", s->role->host_key(s, x->agreed[HOST_KEY]),
             buf_slice(&x->share), signature);
    x->sent_ns = env_now_ns(s->env);
    exchange_trust(s);
    if (!x->ext_info)
        return;
    AUTO(mem_free_at) char *names = ssh_algorithms_select(SSH_FOR_USERS, "-*-cert-*");
    ssh_send(s, MSG_EXT_INFO, "utttt", 2u, "server-sig-algs", names, HOSTBOUND_EXTENSION, "0");
}

static enum rc take_newkeys(struct ssh_session *s, const struct rd *r)
{
    if (is_first(s) && s->role->is_server)
        s->rtt_ns = env_now_ns(s->env) - s->exchange->sent_ns;
    if (is_first(s))
        ssh_set_phase(s, PHASE_SERVICE);
    use_keys(s, false);
    forget(s);
    s->facts.exchanges++;
    s->keyed_in = s->facts.bytes_in;
    env_after(s->env, &s->rekey, (uint64_t)s->rekey_s * NS_PER_S);
    return rd_done(r);
}

bool exchange_is_joined(const struct ssh_session *s)
{
    return s->exchange && s->exchange->step != AWAIT_KEXINIT;
}

bool exchange_wants(const struct ssh_session *s, unsigned type)
{
    const struct ssh_exchange *x = s->exchange;
    if (type == MSG_KEXINIT || type == MSG_NEWKEYS)
        return true;
    if (x && x->wrong_guess)
        return type > MSG_NEWKEYS && type < MSG_USERAUTH_REQUEST;
    return x && (type == MSG_KEX_SHARE || type == MSG_KEX_REPLY);
}

enum rc exchange_handle(struct ssh_session *s, struct slice payload)
{
    struct rd r = {.in = payload};
    unsigned type = rd_u8(&r);
    if (type == MSG_KEXINIT && !s->exchange &&
        s->phase == PHASE_READY) /* no rekeying before the login */
        begin(s);
    struct ssh_exchange *x = s->exchange;
    if (!x)
        return RC_PROTOCOL;
    if (x->wrong_guess) {
        x->wrong_guess = false;
        return type >= MSG_KEX_SHARE ? RC_OK : RC_PROTOCOL;
    }
    if (x->step == AWAIT_KEXINIT && type == MSG_KEXINIT)
        return take_kexinit(s, payload);
    if (x->step == AWAIT_SHARE && type == (s->role->is_server ? MSG_KEX_SHARE : MSG_KEX_REPLY))
        return s->role->is_server ? take_share(s, &r) : take_reply(s, &r);
    return x->step == AWAIT_NEWKEYS && type == MSG_NEWKEYS ? take_newkeys(s, &r) : RC_PROTOCOL;
}
