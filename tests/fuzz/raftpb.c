/* fuzz: switch/raftpb */
/* Any bytes as each message of raftpb. What is accepted can be encoded, and that encoding does not
 * change when it is decoded and encoded again. */
#include "switch/raftpb/raftpb.h"

#include "core/base/must.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum kind { MESSAGE, SNAPSHOT, HARD_STATE, CONF_CHANGE, KINDS };

static bool recode(enum kind kind, struct slice in, struct buf *out)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct raftpb_message message;
    struct raftpb_snapshot snapshot;
    struct raftpb_hard_state hard;
    struct raftpb_conf_change change;
    if (kind == MESSAGE && raftpb_message_decode(in, &arena, &message) == RC_OK)
        raftpb_message_encode(&message, out);
    if (kind == SNAPSHOT && raftpb_snapshot_decode(in, &snapshot) == RC_OK)
        raftpb_snapshot_encode(&snapshot, out);
    if (kind == HARD_STATE && raftpb_hard_state_decode(in, &hard) == RC_OK)
        raftpb_hard_state_encode(&hard, out);
    if (kind == CONF_CHANGE && raftpb_conf_change_decode(in, &change) == RC_OK)
        raftpb_conf_change_encode(&change, out);
    return out->n > 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    for (enum kind kind = 0; kind < KINDS; kind++) {
        AUTO(buf_fini) struct buf first = {0};
        AUTO(buf_fini) struct buf second = {0};
        if (!recode(kind, slice_of(data, size), &first))
            continue;
        must(recode(kind, buf_slice(&first), &second));
        must(slice_eq(buf_slice(&first), buf_slice(&second)));
    }
    return 0;
}
