/* encode - writes the messages of raftpb.
 *
 * Numbers are written even if they are zero. That is what etcd wrote before 3.7, and etcd 3.7
 * decodes an absent field as a nil pointer. */
#include "switch/raftpb/raftpb.h"

#include "wire/field.h"

static void put_number(struct buf *out, uint8_t field, uint64_t value)
{
    buf_append_u8(out, (uint8_t)TAG_VARINT(field));
    buf_append_varint(out, value);
}

static void put_bytes(struct buf *out, uint8_t field, struct slice bytes)
{
    if (bytes.n == 0)
        return;
    buf_append_u8(out, (uint8_t)TAG_BYTES(field));
    buf_append_sized(out, bytes);
}

void raftpb_entry_encode(const struct raftpb_entry *e, struct buf *out)
{
    put_number(out, 1, e->type);
    put_number(out, 2, e->term);
    put_number(out, 3, e->index);
    put_bytes(out, 4, e->data);
}

void raftpb_hard_state_encode(const struct raftpb_hard_state *h, struct buf *out)
{
    put_number(out, 1, h->term);
    put_number(out, 2, h->vote);
    put_number(out, 3, h->commit);
}

void raftpb_conf_state_encode(const struct raftpb_conf_state *c, struct buf *out)
{
    for (size_t i = 0; i < c->voter_n; i++)
        put_number(out, 1, c->voters[i]);
    for (size_t i = 0; i < c->learner_n; i++)
        put_number(out, 2, c->learners[i]);
    put_number(out, 5, false); /* auto_leave */
}

void raftpb_snapshot_encode(const struct raftpb_snapshot *s, struct buf *out)
{
    AUTO(buf_fini) struct buf conf = {0};
    AUTO(buf_fini) struct buf metadata = {0};
    raftpb_conf_state_encode(&s->conf, &conf);
    put_bytes(&metadata, 1, buf_slice(&conf));
    put_number(&metadata, 2, s->index);
    put_number(&metadata, 3, s->term);
    put_bytes(out, 1, s->data);
    put_bytes(out, 2, buf_slice(&metadata));
}

void raftpb_conf_change_encode(const struct raftpb_conf_change *c, struct buf *out)
{
    put_number(out, 1, c->id);
    put_number(out, 2, c->type);
    put_number(out, 3, c->node_id);
    put_bytes(out, 4, c->context);
}

void raftpb_message_encode(const struct raftpb_message *m, struct buf *out)
{
    AUTO(buf_fini) struct buf part = {0};
    put_number(out, 1, m->type);
    put_number(out, 2, m->to);
    put_number(out, 3, m->from);
    put_number(out, 4, m->term);
    put_number(out, 5, m->log_term);
    put_number(out, 6, m->index);
    for (size_t i = 0; i < m->entry_n; i++) {
        raftpb_entry_encode(&m->entries[i], &part);
        put_bytes(out, 7, buf_slice(&part));
        buf_clear(&part);
    }
    put_number(out, 8, m->commit);
    if (m->snapshot) {
        raftpb_snapshot_encode(m->snapshot, &part);
        put_bytes(out, 9, buf_slice(&part));
    }
    put_number(out, 10, m->reject);
    put_number(out, 11, m->reject_hint);
    put_bytes(out, 12, m->context);
}
