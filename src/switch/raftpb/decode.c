/* decode - reads the messages of raftpb. */
#include "switch/raftpb/raftpb.h"

#include "core/base/compare.h"
#include "wire/field.h"

#define LAST_FIELD 12

/* The last value of each field, by field number. */
struct fields {
    uint64_t number[LAST_FIELD + 1];
    struct slice bytes[LAST_FIELD + 1];
    size_t count[LAST_FIELD + 1]; /* how often the field occurs with bytes */
};

static bool read_fields(struct slice in, struct fields *out)
{
    *out = (struct fields){0};
    struct scan_field f = {0};
    enum rc rc;
    while ((rc = scan_next(&in, &f)) == RC_OK) {
        uint32_t field = f.tag >> 3;
        if (field > LAST_FIELD)
            continue;
        if (f.tag == TAG_VARINT(field)) {
            out->number[field] = f.value;
        } else if (f.tag == TAG_BYTES(field)) {
            out->bytes[field] = f.bytes;
            out->count[field]++;
        }
    }
    return rc == RC_END;
}

enum rc raftpb_entry_decode(struct slice in, struct raftpb_entry *out)
{
    struct fields f;
    if (!read_fields(in, &f) || f.number[1] > RAFTPB_ENTRY_CONF_CHANGE_V2)
        return RC_MALFORMED;
    *out = (struct raftpb_entry){.type = (enum raftpb_entry_type)f.number[1],
                                 .term = f.number[2],
                                 .index = f.number[3],
                                 .data = f.bytes[4]};
    return RC_OK;
}

enum rc raftpb_hard_state_decode(struct slice in, struct raftpb_hard_state *out)
{
    struct fields f;
    if (!read_fields(in, &f))
        return RC_MALFORMED;
    *out = (struct raftpb_hard_state){f.number[1], f.number[2], f.number[3]};
    return RC_OK;
}

enum rc raftpb_conf_state_decode(struct slice in, struct raftpb_conf_state *out)
{
    struct raftpb_conf_state c = {0};
    struct scan_field f = {0};
    enum rc rc;
    while ((rc = scan_next(&in, &f)) == RC_OK) {
        if (f.tag >> 3 > 4)
            continue;
        if (c.voter_n + c.learner_n == RAFTPB_MEMBERS_MAX)
            return RC_LIMIT;
        if (f.tag == TAG_VARINT(1))
            c.voters[c.voter_n++] = f.value;
        else if (f.tag == TAG_VARINT(2))
            c.learners[c.learner_n++] = f.value;
        else /* etcd writes neither joint configurations nor packed lists */
            return RC_MALFORMED;
    }
    if (rc != RC_END)
        return rc;
    *out = c;
    return RC_OK;
}

enum rc raftpb_snapshot_decode(struct slice in, struct raftpb_snapshot *out)
{
    struct fields f;
    struct fields metadata;
    if (!read_fields(in, &f) || !read_fields(f.bytes[2], &metadata))
        return RC_MALFORMED;
    enum rc rc = raftpb_conf_state_decode(metadata.bytes[1], &out->conf);
    if (rc != RC_OK)
        return rc;
    out->index = metadata.number[2];
    out->term = metadata.number[3];
    out->data = f.bytes[1];
    return RC_OK;
}

enum rc raftpb_conf_change_decode(struct slice in, struct raftpb_conf_change *out)
{
    struct fields f;
    if (!read_fields(in, &f) || f.number[2] > RAFTPB_ADD_LEARNER)
        return RC_MALFORMED;
    *out = (struct raftpb_conf_change){.id = f.number[1],
                                       .type = (enum raftpb_change_type)f.number[2],
                                       .node_id = f.number[3],
                                       .context = f.bytes[4]};
    return RC_OK;
}

static enum rc read_entries(struct slice message, struct raftpb_entry *entries)
{
    struct scan_field f = {0};
    enum rc rc = RC_OK;
    while (rc == RC_OK && scan_next(&message, &f) == RC_OK)
        if (f.tag == TAG_BYTES(7))
            rc = raftpb_entry_decode(f.bytes, entries++);
    return rc;
}

enum rc raftpb_message_decode(struct slice in, struct arena *arena, struct raftpb_message *out)
{
    struct fields f;
    if (!read_fields(in, &f))
        return RC_MALFORMED;
    if (f.count[7] > RAFTPB_ENTRIES_MAX)
        return RC_LIMIT;
    enum rc rc = RC_OK;
    struct raftpb_entry *entries = NULL;
    if (f.count[7] > 0) {
        entries = arena_alloc(arena, f.count[7] * sizeof(*entries));
        rc = read_entries(in, entries);
    }
    /* Before 3.6, etcd sends an empty snapshot in every other type of message. */
    struct raftpb_snapshot *snapshot = NULL;
    if (rc == RC_OK && f.number[1] == RAFTPB_SNAP) {
        snapshot = arena_alloc(arena, sizeof(*snapshot));
        rc = f.count[9] > 0 ? raftpb_snapshot_decode(f.bytes[9], snapshot) : RC_MALFORMED;
    }
    if (rc != RC_OK)
        return rc;
    *out = (struct raftpb_message){.type = (uint32_t)min_u64(f.number[1], UINT32_MAX),
                                   .to = f.number[2],
                                   .from = f.number[3],
                                   .term = f.number[4],
                                   .log_term = f.number[5],
                                   .index = f.number[6],
                                   .entries = entries,
                                   .entry_n = f.count[7],
                                   .commit = f.number[8],
                                   .snapshot = snapshot,
                                   .reject = f.number[10] != 0,
                                   .reject_hint = f.number[11],
                                   .context = f.bytes[12]};
    return RC_OK;
}
