/* receiver_reply - finds a member's incoming connection, and sends messages back on it. */
#include "server/peer/receiver_inner.h"

void receiver_reply(struct receiver *i, struct slice message)
{
    size_t begun = frame_begin(&i->out);
    buf_append_slice(&i->out, message);
    frame_end(&i->out, begun);
    i->replied_ns = env_now_ns(i->peers->env);
    i->layer.below->wake(i->layer.below);
}

struct receiver *receivers_find(const struct peers *p, uint64_t id)
{
    list_each (item, &p->receivers) {
        struct receiver *i = CONTAINER_OF(item, struct receiver, link);
        if (i->from == id && !i->for_state && !i->over)
            return i;
    }
    return NULL;
}

bool receivers_include(const struct peers *p, uint64_t id)
{
    return receivers_find(p, id);
}

bool receivers_include_dialed(const struct peers *p, uint64_t id)
{
    const struct receiver *i = receivers_find(p, id);
    return i && !i->called_back;
}

/* Use at most half of the reply buffer, so that there is always room to answer pings. */
bool receivers_reply(struct peers *p, uint64_t to, struct slice message)
{
    struct receiver *i = receivers_find(p, to);
    if (!i || message.n > PEER_HELLO_BYTES_MAX || i->out.n > RECEIVER_UNREAD_MAX / 2)
        return false;
    receiver_reply(i, message);
    return true;
}

bool peers_send_back(struct peers *p, uint64_t to, struct slice message)
{
    const struct receiver *i = receivers_find(p, to);
    return i && i->has_message && receivers_reply(p, to, message);
}
