/* The preface on the peer port, for all inputs in pieces of any size.
 *
 * The proof assumes that a layer gets no more input after it has returned an error. */
#include "lib/streams_layer.h"

STUBS(slice_skip, sniff_of, sniff_pending);

#include "server/peer/sniff.c"

struct peer_sniff *stub_sniff_of(struct layer *l)
{
    return enter_once(CONTAINER_OF(l, struct peer_sniff, layer));
}

bool stub_sniff_pending(const struct layer *l)
{
    CHECK(!"the layer is entered again");
    return false;
}

static bool is_sniff(const struct peer_sniff *f)
{
    return f->above ? f->above == &layer_above : f->n < PEER_PREFACE_BYTES;
}

static struct layer *any_next(void *arg, bool member)
{
    return any_bool() ? &layer_above : NULL;
}

void prove_feed(void)
{
    PLANTED("server/peer/sniff.c", "f->n == PEER_PREFACE_BYTES", "f->n > PEER_PREFACE_BYTES");
    UNWIND(sniff_feed, 6);
    struct layer *l =
        peer_sniff_new(&(struct peer_sniff_options){.next = any_next, .env = &any_env});
    struct peer_sniff *f = CONTAINER_OF(l, struct peer_sniff, layer);
    l->below = &layer_below;
    CHECK(is_sniff(f));

    HAVOC(f->n);
    for (size_t i = 0; i < PEER_PREFACE_BYTES; i++)
        HAVOC(f->first[i]);
    f->above = any_next(NULL, false);
    ASSUME(is_sniff(f));
    bool decided = f->above;
    enum rc rc = sniff_feed(l, any_slice());
    CHECK(rc != RC_OK || is_sniff(f));
    REACH(rc == RC_OK && !decided && f->above && f->n == PEER_PREFACE_BYTES);
}
