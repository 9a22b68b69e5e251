/* age - the payload of an age stream: a nonce, and chunks that are numbered by their own nonces.
 *
 * The last chunk is encrypted with a flag, which is what detects truncation. Both directions
 * therefore hold a full chunk back until more input shows that it is not the last. */
#include "core/age/age.h"

#include "core/age/age_header.h"
#include "core/age/primitives.h"
#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/secret.h"
#include "core/os/random.h"

#include <stdlib.h>

#define PAYLOAD_NONCE_LEN 16
#define ENCRYPTED_LEN     (AGE_CHUNK_LEN + SEAL_TAG_LEN)

struct payload {
    uint8_t key[SEAL_KEY_LEN];
    uint64_t chunks; /* encrypted or decrypted so far */
    struct buf held; /* the start of the next chunk, or all of it */
};

struct age_writer {
    struct payload payload;
};

struct age_reader {
    const struct age_identity *ids;
    size_t ids_n;
    struct seal_sink sink;
    bool in_payload; /* until then, payload.held collects the header */
    struct payload payload;
    struct buf plain;
};

static void payload_init(struct payload *p, uint8_t file_key[AGE_FILE_KEY_LEN],
                         const uint8_t nonce[PAYLOAD_NONCE_LEN])
{
    seal_hkdf(slice_of(file_key, AGE_FILE_KEY_LEN), slice_of(nonce, PAYLOAD_NONCE_LEN), "payload",
              p->key);
    secret_wipe(file_key, AGE_FILE_KEY_LEN);
}

static void payload_fini(struct payload *p)
{
    secret_wipe(p->key, sizeof(p->key));
    secret_buf_fini(&p->held);
}

/* Take the next chunk that is followed by more input, or hold the rest of `in` and return false.
 * The chunk is valid until the next call. It is not copied if it lies within `in`. */
static bool next_chunk(struct payload *p, struct slice *in, size_t size, struct slice *chunk)
{
    size_t missing = size - p->held.n;
    if (in->n <= missing) {
        buf_append_slice(&p->held, *in);
        return false;
    }
    *chunk = slice_of(in->p, missing);
    *in = slice_skip(*in, missing);
    if (p->held.n > 0) {
        buf_append_slice(&p->held, *chunk);
        *chunk = buf_slice(&p->held);
        buf_clear(&p->held);
    }
    return true;
}

/* An 11-byte big-endian counter, and the flag. */
static void next_nonce(struct payload *p, bool last, uint8_t out[SEAL_NONCE_LEN])
{
    memset(out, 0, SEAL_NONCE_LEN);
    for (unsigned i = 0; i < sizeof(p->chunks); i++)
        out[SEAL_NONCE_LEN - 2 - i] = (uint8_t)(p->chunks >> 8 * i);
    out[SEAL_NONCE_LEN - 1] = last;
    p->chunks++;
}

/* ---- Encryption ---- */

struct age_writer *age_writer_new(const struct age_recipient *to, size_t n, struct buf *out)
{
    uint8_t file_key[AGE_FILE_KEY_LEN];
    must(n > 0 && n <= AGE_RECIPIENTS_MAX);
    struct age_writer *w = mem_zalloc(sizeof(*w));
    os_random(file_key, sizeof(file_key));
    age_header_write(to, n, file_key, out);
    uint8_t *nonce = buf_extend(out, PAYLOAD_NONCE_LEN);
    os_random(nonce, PAYLOAD_NONCE_LEN);
    payload_init(&w->payload, file_key, nonce);
    return w;
}

static void encrypt_chunk(struct payload *p, struct slice chunk, bool last, struct buf *out)
{
    uint8_t nonce[SEAL_NONCE_LEN];
    next_nonce(p, last, nonce);
    seal_encrypt(p->key, nonce, chunk, buf_extend(out, chunk.n + SEAL_TAG_LEN));
}

void age_writer_add(struct age_writer *w, struct slice plain, struct buf *out)
{
    struct slice chunk;
    while (next_chunk(&w->payload, &plain, AGE_CHUNK_LEN, &chunk))
        encrypt_chunk(&w->payload, chunk, false, out);
}

void age_writer_finish(struct age_writer *w, struct buf *out)
{
    encrypt_chunk(&w->payload, buf_slice(&w->payload.held), true, out);
}

void age_writer_free(struct age_writer *w)
{
    if (!w)
        return;
    payload_fini(&w->payload);
    free(w);
}

/* ---- Decryption ---- */

struct age_reader *age_reader_new(const struct age_identity *ids, size_t n, struct seal_sink sink)
{
    struct age_reader *r = mem_alloc(sizeof(*r));
    *r = (struct age_reader){.ids = ids, .ids_n = n, .sink = sink};
    return r;
}

/* Consume the header and the payload's nonce from `in`, as far as they have arrived. */
static enum rc read_header(struct age_reader *r, struct slice *in, struct err *err)
{
    uint8_t file_key[AGE_FILE_KEY_LEN];
    struct buf *held = &r->payload.held;
    size_t before = held->n;
    size_t n = 0;
    buf_append(held, in->p, in->n < AGE_HEADER_MAX - before ? in->n : AGE_HEADER_MAX - before);
    enum rc rc = age_header_measure(buf_slice(held), &n, err);
    if (rc == RC_AGAIN || (rc == RC_OK && held->n < n + PAYLOAD_NONCE_LEN)) {
        if (held->n == AGE_HEADER_MAX)
            return err_set(err, RC_CORRUPT, "the age header is longer than %u bytes",
                           AGE_HEADER_MAX);
        return RC_OK;
    }
    if (rc == RC_OK)
        rc = age_header_read(slice_of(held->p, n), r->ids, r->ids_n, file_key, err);
    if (rc != RC_OK)
        return rc;
    payload_init(&r->payload, file_key, held->p + n);
    *in = slice_skip(*in, n + PAYLOAD_NONCE_LEN - before);
    buf_clear(held);
    r->in_payload = true;
    return RC_OK;
}

static enum rc decrypt_chunk(struct age_reader *r, struct slice chunk, bool last, struct err *err)
{
    uint8_t nonce[SEAL_NONCE_LEN];
    /* Only an empty stream may end with an empty chunk. */
    size_t size_min = SEAL_TAG_LEN + (r->payload.chunks > 0);
    next_nonce(&r->payload, last, nonce);
    buf_reserve(&r->plain, chunk.n);
    if (chunk.n < size_min || !seal_decrypt(r->payload.key, nonce, chunk, r->plain.p))
        return err_set(err, RC_CORRUPT, "the encrypted data is %s",
                       last ? "truncated or altered" : "altered");
    return r->sink.write(r->sink.arg, slice_of(r->plain.p, chunk.n - SEAL_TAG_LEN), err);
}

enum rc age_reader_add(struct age_reader *r, struct slice in, struct err *err)
{
    struct slice chunk;
    enum rc rc = r->in_payload ? RC_OK : read_header(r, &in, err);
    while (rc == RC_OK && r->in_payload && next_chunk(&r->payload, &in, ENCRYPTED_LEN, &chunk))
        rc = decrypt_chunk(r, chunk, false, err);
    return rc;
}

enum rc age_reader_finish(struct age_reader *r, struct err *err)
{
    if (!r->in_payload)
        return err_set(err, RC_CORRUPT, "the encrypted data is truncated within its header");
    return decrypt_chunk(r, buf_slice(&r->payload.held), true, err);
}

void age_reader_free(struct age_reader *r)
{
    if (!r)
        return;
    payload_fini(&r->payload);
    secret_buf_fini(&r->plain);
    free(r);
}

/* ---- Whole messages ---- */

void age_encrypt(const struct age_recipient *to, struct slice plain, struct buf *out)
{
    struct age_writer *w = age_writer_new(to, 1, out);
    age_writer_add(w, plain, out);
    age_writer_finish(w, out);
    age_writer_free(w);
}

static enum rc collect(void *arg, struct slice bytes, struct err *err)
{
    (void)err;
    secret_buf_reserve(arg, bytes.n);
    buf_append_slice(arg, bytes);
    return RC_OK;
}

enum rc age_decrypt(const struct age_identity *id, struct slice in, struct buf *out,
                    struct err *err)
{
    struct age_reader *r = age_reader_new(id, 1, (struct seal_sink){collect, out});
    enum rc rc = age_reader_add(r, in, err);
    if (rc == RC_OK)
        rc = age_reader_finish(r, err);
    age_reader_free(r);
    return rc;
}
