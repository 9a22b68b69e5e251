/* decoder - splits the body of one of etcd's two Raft streams into messages.
 *
 * Numbers have 8 bytes, big-endian. On the `message` stream, each message follows its length. On
 * the `msgapp` stream, each frame begins with a type: 0 is a heartbeat, 2 is a length and a
 * message, and 1 continues the previous MsgApp with a count, each entry after its length, and a
 * commit index. */
#ifndef MOAT_SWITCH_TRANSPORT_DECODER_H
#define MOAT_SWITCH_TRANSPORT_DECODER_H

#include "switch/raftpb/raftpb.h"

#define RAFTHTTP_MESSAGE_MAX (66u << 20) /* bytes; more than the largest entry */
#define DECODER_NUMBER_BYTES 8u

/* Set the first three fields, and append the received bytes to `in`. */
struct decoder {
    bool msgapp;
    uint64_t from, to; /* of the messages that a frame of type 1 stands for */
    struct buf in;
    size_t at;      /* the start of the next frame in `in` */
    size_t scanned; /* the size of that frame's first `parts` parts, with their lengths */
    uint64_t parts;
    uint64_t term, index; /* where the previous MsgApp ended */
    struct arena arena;
};

void decoder_fini(struct decoder *d);
/* Decode the next message, which is valid until d changes. A heartbeat has no sender. Returns
 * RC_AGAIN if more bytes are needed; any other failure ends the stream. */
MUST_USE enum rc decoder_next(struct decoder *d, struct raftpb_message *out);

#endif
