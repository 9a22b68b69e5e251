#include "switch/entries/v2.h"

#include "core/text/gotext.h"
#include "core/text/json_write.h"
#include "db/snapshot/member_json.h"
#include "db/state/downgrade.h"
#include "wire/field.h"
#include "wire/raft_request.h"

#include <inttypes.h>

#define MEMBERS_PATH "/0/members/"

enum { FIELD_ID = 1, FIELD_METHOD, FIELD_PATH, FIELD_VALUE };
enum { FIELD_DIR = 5, FIELD_PREV_VALUE, FIELD_PREV_INDEX, FIELD_RECURSIVE = 12 };

static bool scan(struct slice data, struct entries_v2 *out)
{
    struct scan_field f = {0};
    enum rc rc;
    *out = (struct entries_v2){0};
    while ((rc = scan_next(&data, &f)) == RC_OK) {
        if (f.tag == TAG_VARINT(FIELD_ID))
            out->id = f.value;
        else if (f.tag == TAG_BYTES(FIELD_METHOD))
            out->method = f.bytes;
        else if (f.tag == TAG_BYTES(FIELD_PATH))
            out->path = f.bytes;
        else if (f.tag == TAG_BYTES(FIELD_VALUE))
            out->value = f.bytes;
        out->is_dir |= f.tag == TAG_VARINT(FIELD_DIR) && f.value;
        out->is_recursive |= f.tag == TAG_VARINT(FIELD_RECURSIVE) && f.value;
        out->is_conditional |= (f.tag == TAG_BYTES(FIELD_PREV_VALUE) && f.bytes.n > 0) ||
                               (f.tag == TAG_VARINT(FIELD_PREV_INDEX) && f.value);
    }
    return rc == RC_END && out->method.n > 0;
}

static bool parse_attributes(struct entries_v2 *r, struct arena *arena)
{
    if (!slice_has_prefix(r->path, SLICE_LIT(MEMBERS_PATH)))
        return false;
    struct slice rest = slice_skip(r->path, strlen(MEMBERS_PATH));
    const char *id = arena_string(arena, slice_take_until(&rest, '/'));
    return slice_is(rest, "attributes") && member_json_parse(r->value, arena, &r->member, NULL) &&
           go_uint_parse(id, 16, &r->member.id, &(struct err){0}) == RC_OK;
}

enum entries_v2_kind entries_v2_parse(struct slice data, struct arena *arena,
                                      struct entries_v2 *out)
{
    struct entries_v2 inner;
    if (!scan(data, out))
        return ENTRIES_V2_NONE;
    /* An InternalRaftRequest has a whole v2 request in the field with the method's number. */
    if (scan(out->method, &inner))
        *out = inner;
    if (slice_is(out->method, "QGET") || slice_is(out->method, "SYNC"))
        return ENTRIES_V2_READ;
    bool puts = slice_is(out->method, "PUT");
    if (puts && slice_is(out->path, "/0/version"))
        return ENTRIES_V2_VERSION;
    return puts && parse_attributes(out, arena) ? ENTRIES_V2_ATTRIBUTES : ENTRIES_V2_WRITE;
}

void entries_v2_publish(uint64_t id, const struct pb_cluster_member_attr_set_request *r,
                        struct buf *out)
{
    AUTO(buf_fini) struct buf path = {0};
    AUTO(buf_fini) struct buf value = {0};
    const struct pb_attributes *a = r->member_attributes;
    struct json_writer w = json_begin(&value, JSON_GO);
    JSON_PUT(&w, "name", BYTES(a->name));
    json_put_strings(&w, "clientURLs", a->client_urls, a->client_urls_n);
    json_finish(&w);
    buf_printf(&path, MEMBERS_PATH "%" PRIx64 "/attributes", r->member_id);
    buf_append_varint(out, TAG_VARINT(FIELD_ID));
    buf_append_varint(out, id);
    raft_request_embed(out, FIELD_METHOD, SLICE_LIT("PUT"));
    raft_request_embed(out, FIELD_PATH, buf_slice(&path));
    raft_request_embed(out, FIELD_VALUE, buf_slice(&value));
}

int entries_minor_version(struct slice version)
{
    unsigned major;
    unsigned minor;
    return downgrade_parse(version, &major, &minor) == ETCD_OK && major == 3 ? (int)minor : -1;
}
