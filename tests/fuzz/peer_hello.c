/* fuzz: server/peer */
/* Any bytes as a hello, an answer or a message of consensus: what is read can be written, and says
 * the same again. The first byte says which it is. */
#include "core/base/frames.h"
#include "core/base/must.h"
#include "db/raft/message.h"
#include "server/peer/hello.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static void try_hello(struct slice in)
{
    struct peer_hello h;
    struct peer_hello again;
    struct buf bytes = {0};
    if (peer_hello_decode(in, &h) != RC_OK)
        return;
    peer_hello_encode(&h, &bytes);
    must(peer_hello_decode(slice_skip(buf_slice(&bytes), FRAME_HEAD_BYTES), &again) == RC_OK);
    must(again.from == h.from && again.to == h.to && again.cluster == h.cluster);
    must(slice_eq(again.urls, h.urls) && slice_eq(again.name, h.name));
    must(again.instance == h.instance && again.starting == h.starting);
    must(peer_version(&h) == peer_version(&again));
    buf_fini(&bytes);
}

static void try_answer(struct slice in)
{
    struct peer_answer a;
    struct peer_answer again;
    struct buf bytes = {0};
    if (peer_answer_decode(in, &a) != RC_OK)
        return;
    peer_answer_encode(&a, &bytes);
    must(peer_answer_decode(slice_skip(buf_slice(&bytes), FRAME_HEAD_BYTES), &again) == RC_OK);
    must(again.refusal == a.refusal && slice_eq(again.why, a.why));
    buf_fini(&bytes);
}

static void try_message(struct slice in)
{
    struct raft_message m;
    struct buf bytes = {0};
    if (message_decode(in, &m) != RC_OK)
        return;
    message_encode(&m, &bytes);
    if (m.type == RAFT_APPEND_ENTRIES) {
        const struct raft_append_entries *a = &m.append_entries;
        for (unsigned i = 0; i < a->n_entries; i++) {
            const struct raft_entry *e = &a->entries[i];
            message_put_entry(&bytes, &(struct wal_entry){a->prev_log_index + 1 + i,
                                                          e->term,
                                                          (enum wal_entry_kind)e->type,
                                                          {e->buf.base, e->buf.len}});
        }
        free(a->entries);
        bytes.p[0] = in.p[0]; /* a commit is read as entries that are none */
    }
    must(bytes.n == in.n);
    must(m.type == RAFT_REQUEST_VOTE || m.type == RAFT_REQUEST_VOTE_RESULT || /* unknown flags */
         slice_eq(buf_slice(&bytes), in));
    buf_fini(&bytes);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    if (n == 0)
        return 0;
    struct slice in = slice_of(data + 1, n - 1);
    if (data[0] == 'h')
        try_hello(in);
    else if (data[0] == 'a')
        try_answer(in);
    else
        try_message(slice_of(data, n));
    return 0;
}
