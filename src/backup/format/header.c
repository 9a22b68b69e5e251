/* header - the line of JSON at the start of a signed object.
 *
 * One table describes the members for writing and for parsing. A reader skips members that it does
 * not know, so a later release can add some without a new format version. */
#include "backup/format/inner.h"

#include "core/base/text.h"
#include "core/base/value.h"
#include "core/text/json_lex.h"
#include "core/text/json_write.h"

#include <inttypes.h>

#define OPENING "{\"moat_backup\":"

enum type {
    NAME,
    OPTIONAL_NAME,
    COUNT,
    OPTIONAL_COUNT,
    UNSIGNED,
    CLUSTER,
    DIGEST,
    FLAG,
    TIMELINE,
    CAUSE,
    MESSAGE
};

#define ALL        (~0u)
#define POSITIONED (TO(BACKUP_MANIFEST) | TO(BACKUP_LOG) | TO(BACKUP_MARK))
#define AT(field)  offsetof(struct backup_header, field)

static const struct member {
    const char *name;
    unsigned kinds;
    enum type type;
    size_t offset;
} members[] = {
    {"name", ALL, NAME, AT(name)},
    {"body_size", ALL, COUNT, AT(body_size)},
    {"body_sha256", ALL, DIGEST, AT(body_sha256)},
    {"cluster_id", POSITIONED | TO(BACKUP_META), CLUSTER, AT(cluster_id)},
    {"term", POSITIONED | TO(BACKUP_META), UNSIGNED, AT(term)},
    {"meta", TO(BACKUP_LOG) | TO(BACKUP_MARK) | TO(BACKUP_META), OPTIONAL_NAME, AT(meta)},
    {"digest", POSITIONED, DIGEST, AT(at.digest)},
    {"events_digest", POSITIONED, DIGEST, AT(at.events)},
    {"complete_ms", POSITIONED, COUNT, AT(complete_ms)},
    {"rank_ms", POSITIONED, OPTIONAL_COUNT, AT(rank_ms)},
    {"digest_before", TO(BACKUP_LOG), DIGEST, AT(log.before)},
    {"first_ms", TO(BACKUP_LOG), COUNT, AT(log.first_ms)},
    {"following_ms", TO(BACKUP_LOG), COUNT, AT(log.following_ms)},
    {"compact_revision", TO(BACKUP_MANIFEST), COUNT, AT(base.compact_revision)},
    {"snapshot_size", TO(BACKUP_MANIFEST), COUNT, AT(base.snapshot_size)},
    {"size", TO(BACKUP_MANIFEST), COUNT, AT(base.size)},
    {"part_size", TO(BACKUP_MANIFEST), COUNT, AT(base.part_size)},
    {"cause", TO(BACKUP_MANIFEST), CAUSE, AT(base.origin.cause)},
    {"previous_timeline", TO(BACKUP_MANIFEST), TIMELINE, AT(base.origin.timeline)},
    {"previous_revision", TO(BACKUP_MANIFEST), COUNT, AT(base.origin.revision)},
    {"first_revision", TO(BACKUP_MANIFEST), OPTIONAL_COUNT, AT(base.origin.first_revision)},
    {"restored_revisions", TO(BACKUP_MANIFEST), OPTIONAL_COUNT, AT(base.origin.restored_revisions)},
    {"previous_base", TO(BACKUP_MANIFEST), OPTIONAL_NAME, AT(base.previous)},
    {"passed", TO(BACKUP_DRILL), FLAG, AT(drill.passed)},
    {"timeline", TO(BACKUP_DRILL), TIMELINE, AT(drill.timeline)},
    {"revision", TO(BACKUP_DRILL), COUNT, AT(drill.revision)},
    {"duration_ms", TO(BACKUP_DRILL), COUNT, AT(drill.duration_ms)},
    {"message", TO(BACKUP_DRILL), MESSAGE, AT(drill.message)},
    {"plaintext", TO(BACKUP_MARKER), FLAG, AT(marker.plaintext)},
    {"created_ms", TO(BACKUP_MARKER), COUNT, AT(marker.created_ms)},
    {"writer_key", TO(BACKUP_MARKER), DIGEST, AT(marker.writer_verify.key)},
    {"drill_key", TO(BACKUP_MARKER), DIGEST, AT(marker.drill_verify.key)},
};
_Static_assert(ARRAY_LEN(members) <= 32, "one bit for each member");
_Static_assert(SIGN_KEY_LEN == BACKUP_DIGEST_LEN, "keys are written like digests");

static const struct {
    const char *word;
    const char *text;
} causes[] = {
    [BACKUP_CAUSE_UNKNOWN] = {"unknown", "of a cause that this version of moat does not know"},
    [BACKUP_CAUSE_FIRST] = {"first", "the backup was empty"},
    [BACKUP_CAUSE_COMPACTED] = {"compacted",
                                "the cluster compacted revisions that the writer needed"},
    [BACKUP_CAUSE_DIVERGED] = {"diverged", "the cluster's history changed, as after a restore"},
    [BACKUP_CAUSE_OTHER_CLUSTER] = {"other_cluster", "the cluster ID changed"},
    [BACKUP_CAUSE_DAMAGED] = {"damaged", "objects are missing or damaged"},
    [BACKUP_CAUSE_OVERSIZED] = {"oversized", "a revision was too large for a log object"},
    [BACKUP_CAUSE_CLOCK] = {"clock", "the writer's clock was set back"},
};

const char *backup_cause_word(enum backup_cause cause)
{
    return causes[cause].word;
}

const char *backup_cause_text(enum backup_cause cause)
{
    return causes[cause].text;
}

void backup_hex_append(struct buf *out, const uint8_t bytes[BACKUP_DIGEST_LEN])
{
    static const char digits[] = "0123456789abcdef";
    for (size_t i = 0; i < BACKUP_DIGEST_LEN; i++) {
        buf_append_u8(out, (uint8_t)digits[bytes[i] >> 4]);
        buf_append_u8(out, (uint8_t)digits[bytes[i] & 15]);
    }
}

static void write_value(enum type type, const void *field, struct buf *out)
{
    char name[BACKUP_NAME_MAX];
    switch (type) {
    case NAME:
    case OPTIONAL_NAME:
        buf_printf(out, "\"%s\"", backup_name_text(field, name));
        break;
    case OPTIONAL_COUNT:
    case COUNT: /* etcd reports -1 as the compaction revision of a new cluster */
        json_signed(out, *(const int64_t *)field < 0 ? 0 : *(const int64_t *)field);
        break;
    case UNSIGNED:
        json_unsigned(out, *(const uint64_t *)field);
        break;
    case CLUSTER:
        buf_printf(out, "\"%016" PRIx64 "\"", *(const uint64_t *)field);
        break;
    case DIGEST:
        buf_append_u8(out, '"');
        backup_hex_append(out, field);
        buf_append_u8(out, '"');
        break;
    case FLAG:
        buf_append_str(out, *(const bool *)field ? "true" : "false");
        break;
    case CAUSE:
        buf_printf(out, "\"%s\"", backup_cause_word(*(const enum backup_cause *)field));
        break;
    case TIMELINE:
    case MESSAGE:
        json_quote(out, JSON_PROTO, slice_str(field));
        break;
    }
}

void backup_header_write(const struct backup_header *h, struct buf *out)
{
    buf_printf(out, OPENING "%d", BACKUP_FORMAT);
    for (const struct member *m = members; m < members + ARRAY_LEN(members); m++) {
        const void *field = (const char *)h + m->offset;
        bool unset = m->type == OPTIONAL_NAME && ((const struct backup_name *)field)->last == 0;
        if (!(m->kinds & TO(h->name.kind)) || unset)
            continue;
        buf_printf(out, ",\"%s\":", m->name);
        write_value(m->type, field, out);
    }
    buf_append_str(out, "}\n");
}

static bool parse_string(enum type type, struct slice text, void *field)
{
    switch (type) {
    case NAME:
    case OPTIONAL_NAME:
        return backup_name_parse(text, field);
    case CLUSTER:
        return value_digits(text, 16, UINT64_MAX, field) == RC_OK;
    case DIGEST:
        return value_hex_read(text, BACKUP_DIGEST_LEN, field);
    case TIMELINE:
        if (!backup_timeline_id_valid(text))
            return text.n == 0;
        memcpy(field, text.p, text.n);
        return true;
    case CAUSE:
        for (size_t i = 0; i < ARRAY_LEN(causes); i++)
            if (slice_is(text, causes[i].word))
                *(enum backup_cause *)field = (enum backup_cause)i;
        return true;
    case MESSAGE:
        text_show(text, field, ERR_TEXT_MAX);
        return true;
    case COUNT:
    case OPTIONAL_COUNT:
    case UNSIGNED:
    case FLAG:
        break;
    }
    return false;
}

static bool parse_value(struct json_lex *l, enum type type, void *field, struct buf *scratch)
{
    if (type == FLAG) {
        *(bool *)field = json_take_word(l, "true");
        return *(bool *)field || json_take_word(l, "false");
    }
    if (type == COUNT || type == OPTIONAL_COUNT || type == UNSIGNED) {
        uint64_t max = type == UNSIGNED ? UINT64_MAX : INT64_MAX - 1;
        return value_digits(json_number(l), 10, max, field) == RC_OK;
    }
    return parse_string(type, json_text(l, scratch), field);
}

/* The name comes first, because its kind decides which members the header has. */
static bool parse_members(struct json_lex *l, struct backup_header *h)
{
    AUTO(buf_fini) struct buf scratch = {0};
    uint32_t seen = 0;
    bool first = false;
    while (json_more(l, '}', &first)) {
        struct slice name = json_name(l, &scratch);
        size_t i = 0;
        while (i < ARRAY_LEN(members) &&
               !(slice_is(name, members[i].name) && members[i].kinds & TO(h->name.kind)))
            i++;
        if (seen == 0 && i != 0)
            return false;
        if (i == ARRAY_LEN(members)) {
            json_skip(l, &scratch);
            continue;
        }
        if (seen & TO(i) ||
            !parse_value(l, members[i].type, (char *)h + members[i].offset, &scratch))
            return false;
        seen |= TO(i);
    }
    for (size_t i = 0; i < ARRAY_LEN(members); i++)
        if (members[i].kinds & TO(h->name.kind) && members[i].type != OPTIONAL_NAME &&
            members[i].type != OPTIONAL_COUNT && !(seen & TO(i)))
            return false;
    return json_peek(l) == 0 && l->failed == RC_OK && l->at == l->all.n;
}

enum rc backup_header_parse(struct slice line, struct backup_header *out)
{
    struct json_lex l = {.all = line, .at = strlen(OPENING)};
    struct backup_header h = {0};
    uint64_t format = 0;
    if (!slice_has_prefix(line, SLICE_LIT(OPENING)) ||
        value_digits(json_number(&l), 10, UINT64_MAX, &format) != RC_OK || format < BACKUP_FORMAT)
        return RC_CORRUPT;
    if (format > BACKUP_FORMAT)
        return RC_VERSION;
    if (!parse_members(&l, &h) || h.name.kind == BACKUP_PART)
        return RC_CORRUPT;
    if (POSITIONED & TO(h.name.kind))
        h.at.revision = h.name.last;
    *out = h;
    return RC_OK;
}
