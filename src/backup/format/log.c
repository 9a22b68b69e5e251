/* log - encodes and decodes the records of a log object (docs/internals/formats/backup.md). */
#include "backup/format/log.h"

#include "backup/format/inner.h"
#include "core/base/must.h"
#include "core/base/rd.h"
#include "core/base/secret.h"
#include "core/base/wr.h"
#include "core/crypto/digest.h"

#include <inttypes.h>

enum type { REVISION = 'R', PUT = 'P', DELETE = 'D', LEASE = 'L' };

struct record {
    uint8_t type; /* enum type */
    struct slice bytes;
    int64_t numbers[2]; /* a revision and its arrival time, or a lease and its TTL */
    struct backup_event event;
};

static void hash_revision_number(struct digest *hash, int64_t revision)
{
    uint8_t bytes[sizeof(uint64_t)];
    store_u64_big(bytes, (uint64_t)revision);
    digest_add(hash, slice_of(bytes, sizeof(bytes)));
}

/* Move *at past the revision whose number and events `hash` has received. */
static void advance(struct backup_position *at, struct digest *hash, struct digest_key *key)
{
    uint8_t sha256[BACKUP_DIGEST_LEN];
    digest_restart(hash, sha256);
    digest_key_hmac(key, slice_of(sha256, sizeof(sha256)), at->events);
    digest_add(hash, slice_of(at->digest, sizeof(at->digest)));
    digest_add(hash, slice_of(at->events, sizeof(at->events)));
    digest_restart(hash, at->digest);
}

/* ---- Writing ---- */

void backup_log_builder_init(struct backup_log_builder *b,
                             const uint8_t digest_key[BACKUP_DIGEST_LEN],
                             const struct backup_position *after)
{
    *b = (struct backup_log_builder){.at = *after, .hash = digest_begin()};
    b->key = digest_key_new(slice_of(digest_key, BACKUP_DIGEST_LEN));
}

void backup_log_builder_fini(struct backup_log_builder *b)
{
    buf_fini(&b->records);
    digest_abandon(b->hash);
    digest_key_free(b->key);
    secret_wipe(b, sizeof(*b));
}

static void append_pair(struct backup_log_builder *b, enum type type, int64_t x, int64_t y)
{
    size_t start = b->records.n;
    buf_append_u8(&b->records, (uint8_t)type);
    buf_append_varint(&b->records, (uint64_t)x);
    buf_append_varint(&b->records, (uint64_t)y);
    b->size += b->records.n - start;
}

void backup_log_begin_revision(struct backup_log_builder *b, int64_t arrival_ms)
{
    int64_t revision = b->at.revision + 1;
    must(!b->in_revision);
    b->in_revision = true;
    if (arrival_ms > b->last_ms)
        b->last_ms = arrival_ms;
    if (b->first == 0) {
        b->first = revision;
        b->first_ms = b->last_ms;
        memcpy(b->before, b->at.digest, sizeof(b->before));
    }
    append_pair(b, REVISION, revision, b->last_ms);
    hash_revision_number(b->hash, revision);
}

void backup_log_add_event(struct backup_log_builder *b, const struct backup_event *e)
{
    size_t start = b->records.n;
    must(b->in_revision);
    buf_append_u8(&b->records, e->deleted ? DELETE : PUT);
    buf_append_sized(&b->records, e->key);
    if (!e->deleted) {
        buf_append_sized(&b->records, e->value);
        buf_append_varint(&b->records, (uint64_t)e->create_revision);
        buf_append_varint(&b->records, (uint64_t)e->version);
        buf_append_varint(&b->records, (uint64_t)e->lease);
    }
    digest_add(b->hash, slice_skip(buf_slice(&b->records), start));
    b->size += b->records.n - start;
}

void backup_log_end_revision(struct backup_log_builder *b)
{
    must(b->in_revision);
    b->in_revision = false;
    b->at.revision++;
    advance(&b->at, b->hash, b->key);
}

void backup_log_add_lease(struct backup_log_builder *b, int64_t id, int64_t ttl_s)
{
    append_pair(b, LEASE, id, ttl_s);
}

void backup_log_end_object(struct backup_log_builder *b, struct backup_header *h)
{
    must(b->first > 0 && !b->in_revision);
    h->name.kind = BACKUP_LOG;
    h->name.first = b->first;
    h->name.last = b->at.revision;
    h->name.time_ms = b->last_ms;
    h->at = b->at;
    h->log.first_ms = b->first_ms;
    memcpy(h->log.before, b->before, sizeof(b->before));
    b->first = 0;
    b->first_ms = 0;
    b->size = 0;
}

/* ---- Reading ---- */

static struct slice read_bytes(struct rd *r)
{
    uint64_t n = rd_varint(r);
    return rd_bytes(r, n > SIZE_MAX ? SIZE_MAX : (size_t)n);
}

/* Returns false, and leaves *rest unchanged, at the end or if the record is malformed. */
static bool take_record(struct slice *rest, struct record *out)
{
    struct rd r = {*rest, false};
    *out = (struct record){.type = rd_u8(&r)};
    if (out->type == REVISION || out->type == LEASE) {
        out->numbers[0] = (int64_t)rd_varint(&r);
        out->numbers[1] = (int64_t)rd_varint(&r);
    } else if (out->type == DELETE) {
        out->event.deleted = true;
        out->event.key = read_bytes(&r);
    } else if (out->type == PUT) {
        out->event.key = read_bytes(&r);
        out->event.value = read_bytes(&r);
        out->event.create_revision = (int64_t)rd_varint(&r);
        out->event.version = (int64_t)rd_varint(&r);
        out->event.lease = (int64_t)rd_varint(&r);
    } else {
        return false;
    }
    if (r.failed)
        return false;
    out->bytes = slice_of(rest->p, rest->n - r.in.n);
    *rest = r.in;
    return true;
}

void backup_log_reader_init(struct backup_log_reader *r, const struct backup_header *h,
                            struct slice records, const uint8_t *digest_key)
{
    *r = (struct backup_log_reader){.rest = records, .at.revision = h->name.first - 1, .header = h};
    if (!digest_key)
        return;
    r->key = digest_key_new(slice_of(digest_key, BACKUP_DIGEST_LEN));
    r->hash = digest_begin();
    memcpy(r->at.digest, h->log.before, sizeof(r->at.digest));
}

void backup_log_reader_fini(struct backup_log_reader *r)
{
    digest_abandon(r->hash);
    digest_key_free(r->key);
    r->hash = NULL;
    r->key = NULL;
}

static enum rc malformed(const struct backup_log_reader *r, struct err *err)
{
    char name[BACKUP_NAME_MAX];
    return backup_damaged(err, backup_name_text(&r->header->name, name),
                          "is damaged: its records are malformed after revision %" PRId64,
                          r->at.revision);
}

/* Read up to the next revision's record or the end. Returns false if a record is malformed. */
static bool read_events(struct backup_log_reader *r, struct backup_revision *revision)
{
    struct record record;
    revision->records = r->rest;
    while (r->rest.n > 0 && r->rest.p[0] != REVISION) {
        if (!take_record(&r->rest, &record))
            return false;
        if (record.type == LEASE)
            continue;
        revision->events_n++;
        if (r->key)
            digest_add(r->hash, record.bytes);
    }
    revision->records.n -= r->rest.n;
    return true;
}

enum rc backup_log_next(struct backup_log_reader *r, struct backup_revision *out, struct err *err)
{
    const struct backup_header *h = r->header;
    struct record record;
    char name[BACKUP_NAME_MAX];
    if (r->at.revision == h->name.last)
        return RC_END;
    do {
        if (!take_record(&r->rest, &record))
            return malformed(r, err);
    } while (record.type == LEASE);
    if (record.type != REVISION || record.numbers[0] != r->at.revision + 1)
        return malformed(r, err);

    struct backup_revision revision = {.arrival_ms = record.numbers[1]};
    bool last = record.numbers[0] == h->name.last;
    if (r->key)
        hash_revision_number(r->hash, record.numbers[0]);
    if (!read_events(r, &revision) || revision.events_n == 0 || (last && r->rest.n > 0))
        return malformed(r, err);
    r->at.revision++;
    if (r->key)
        advance(&r->at, r->hash, r->key);
    if (r->key && last && memcmp(r->at.digest, h->at.digest, sizeof(r->at.digest)) != 0)
        return backup_damaged(err, backup_name_text(&h->name, name),
                              "is damaged: its events do not match the digest in its header");
    revision.at = r->at;
    *out = revision;
    return RC_OK;
}

bool backup_revision_next_event(struct backup_revision *revision, struct backup_event *out)
{
    struct record record;
    while (take_record(&revision->records, &record)) {
        if (record.type == PUT || record.type == DELETE) {
            *out = record.event;
            return true;
        }
    }
    return false;
}

bool backup_log_next_lease(struct slice *records, int64_t *id, int64_t *ttl_s)
{
    struct record record;
    while (take_record(records, &record)) {
        if (record.type == LEASE) {
            *id = record.numbers[0];
            *ttl_s = record.numbers[1];
            return true;
        }
    }
    return false;
}
