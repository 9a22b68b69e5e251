#include "backup/seal/stream.h"

#include "core/base/mem.h"
#include "core/base/must.h"

#include <stdlib.h>
#include <zstd.h>

#define PIECE_LEN (128u << 10) /* zstd's block size */
/* The writer often shares a machine with a member. zstd's default level makes text 10% smaller, but
 * takes up to seven times the processor time for values that do not compress. */
#define ZSTD_LEVEL 1

struct sealer {
    ZSTD_CCtx *zstd;
    struct age_writer *age; /* NULL for plaintext */
    struct buf header;      /* age's header, until the first output */
    uint8_t piece[PIECE_LEN];
};

struct unsealer {
    struct age_reader *age; /* NULL for plaintext */
    ZSTD_DCtx *zstd;
    bool complete; /* the input so far ends with a whole frame */
    struct seal_sink sink;
    uint8_t piece[PIECE_LEN];
};

struct sealer *sealer_new(const struct backup_keys *keys)
{
    struct sealer *s = mem_alloc(sizeof(*s));
    s->zstd = ZSTD_createCCtx();
    must(s->zstd && !ZSTD_isError(ZSTD_CCtx_setParameter(s->zstd, ZSTD_c_checksumFlag, 1)));
    must(!ZSTD_isError(ZSTD_CCtx_setParameter(s->zstd, ZSTD_c_compressionLevel, ZSTD_LEVEL)));
    s->header = (struct buf){0};
    s->age =
        keys->plaintext ? NULL : age_writer_new(keys->recipients, keys->recipients_n, &s->header);
    return s;
}

static void compress(struct sealer *s, struct slice plain, ZSTD_EndDirective mode, struct buf *out)
{
    ZSTD_inBuffer in = {plain.p, plain.n, 0};
    size_t unwritten;
    buf_append_slice(out, buf_slice(&s->header));
    buf_clear(&s->header);
    do {
        ZSTD_outBuffer piece = {s->piece, sizeof(s->piece), 0};
        unwritten = ZSTD_compressStream2(s->zstd, &piece, &in, mode);
        must(!ZSTD_isError(unwritten)); /* only allocation can fail */
        if (s->age)
            age_writer_add(s->age, slice_of(s->piece, piece.pos), out);
        else
            buf_append(out, s->piece, piece.pos);
    } while (mode == ZSTD_e_end ? unwritten > 0 : in.pos < in.size);
    if (mode == ZSTD_e_end && s->age)
        age_writer_finish(s->age, out);
}

void sealer_add(struct sealer *s, struct slice plain, struct buf *out)
{
    compress(s, plain, ZSTD_e_continue, out);
}

void sealer_finish(struct sealer *s, struct buf *out)
{
    compress(s, (struct slice){0}, ZSTD_e_end, out);
}

void sealer_free(struct sealer *s)
{
    if (!s)
        return;
    ZSTD_freeCCtx(s->zstd);
    age_writer_free(s->age);
    buf_fini(&s->header);
    free(s);
}

static enum rc decompress(void *arg, struct slice compressed, struct err *err)
{
    struct unsealer *u = arg;
    ZSTD_inBuffer in = {compressed.p, compressed.n, 0};
    bool more = compressed.n > 0;
    while (more) {
        ZSTD_outBuffer piece = {u->piece, sizeof(u->piece), 0};
        size_t expected = ZSTD_decompressStream(u->zstd, &piece, &in);
        if (ZSTD_isError(expected))
            return err_set(err, RC_CORRUPT, "the compressed data is damaged (zstd: %s)",
                           ZSTD_getErrorName(expected));
        u->complete = expected == 0;
        enum rc rc =
            piece.pos > 0 ? u->sink.write(u->sink.arg, slice_of(u->piece, piece.pos), err) : RC_OK;
        if (rc != RC_OK)
            return rc;
        /* After a full piece, zstd may hold more output even if it has consumed all input. */
        more = in.pos < in.size || (piece.pos == piece.size && !u->complete);
    }
    return RC_OK;
}

struct unsealer *unsealer_new(const struct backup_keys *keys, struct seal_sink sink)
{
    struct unsealer *u = mem_alloc(sizeof(*u));
    u->age = keys->plaintext ? NULL
                             : age_reader_new(keys->identities, keys->identities_n,
                                              (struct seal_sink){decompress, u});
    u->zstd = ZSTD_createDCtx();
    must(u->zstd);
    u->complete = false;
    u->sink = sink;
    return u;
}

enum rc unsealer_add(struct unsealer *u, struct slice sealed, struct err *err)
{
    return u->age ? age_reader_add(u->age, sealed, err) : decompress(u, sealed, err);
}

enum rc unsealer_finish(struct unsealer *u, struct err *err)
{
    enum rc rc = u->age ? age_reader_finish(u->age, err) : RC_OK;
    if (rc == RC_OK && !u->complete)
        return err_set(err, RC_CORRUPT, "the compressed data is truncated");
    return rc;
}

void unsealer_free(struct unsealer *u)
{
    if (!u)
        return;
    age_reader_free(u->age);
    ZSTD_freeDCtx(u->zstd);
    free(u);
}

/* zstd gets the message in one call, and so sizes its memory for the message. */
void seal_bytes(const struct backup_keys *keys, struct slice plain, struct buf *out)
{
    struct sealer *s = sealer_new(keys);
    compress(s, plain, ZSTD_e_end, out);
    sealer_free(s);
}

struct collector {
    struct buf *out;
    size_t start;
    size_t max;
};

static enum rc collect(void *arg, struct slice bytes, struct err *err)
{
    struct collector *c = arg;
    if (bytes.n > c->max - (c->out->n - c->start))
        return err_set(err, RC_LIMIT, "the uncompressed data is larger than %zu bytes", c->max);
    buf_append_slice(c->out, bytes);
    return RC_OK;
}

enum rc unseal_bytes(const struct backup_keys *keys, struct slice sealed, size_t max,
                     struct buf *out, struct err *err)
{
    struct collector c = {out, out->n, max};
    struct unsealer *u = unsealer_new(keys, (struct seal_sink){collect, &c});
    enum rc rc = unsealer_add(u, sealed, err);
    if (rc == RC_OK)
        rc = unsealer_finish(u, err);
    unsealer_free(u);
    if (rc != RC_OK)
        out->n = c.start;
    return rc;
}
