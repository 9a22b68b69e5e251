#include "sim/lib/bit_flip.h"

#include "core/base/must.h"
#include "db/mvcc/map_storage.h"

struct choice {
    struct rng *rng;
    uint64_t seen;
    struct slice key;
    struct slice value;
};

static bool consider_row(void *arg, struct slice key, struct slice value)
{
    struct choice *c = arg;
    if (rng_below(c->rng, ++c->seen) == 0) {
        c->key = key;
        c->value = value;
    }
    return true;
}

static void toggle(const struct bit_flip *f)
{
    if (f->view)
        *f->byte ^= f->bit;
}

/* Copies of a storage share their rows, so the row is first replaced with a private one. */
bool bit_flip_inject(struct bit_flip *f, struct storage *storage, struct rng *rng)
{
    const struct storage_ops *ops = storage->ops;
    struct choice c = {.rng = rng};
    struct storage_view *before = ops->view_open(storage);
    enum rc rc = ops->view_scan(before, TABLE_KEY, (struct slice){0}, consider_row, &c);
    const struct storage_op put = {TABLE_KEY, STORAGE_PUT, c.key, c.value};
    if (rc == RC_OK && c.seen > 0 && storage_commit(storage, &put, 1) == RC_OK) {
        f->view = ops->view_open(storage);
        rc = ops->view_get(f->view, TABLE_KEY, c.key, &c.value);
        must(rc == RC_OK);
        const uint8_t *byte = c.value.p + rng_below(rng, c.value.n);
        memcpy(&f->byte, &byte, sizeof(byte)); /* drops const */
        f->bit = (uint8_t)(1u << rng_below(rng, 8));
        toggle(f);
    }
    ops->view_close(before);
    return f->view;
}

void bit_flip_undo(struct bit_flip *f, struct storage *storage)
{
    toggle(f);
    if (f->view)
        storage->ops->view_close(f->view);
    f->view = NULL;
}

void bit_flip_undo_if_gone(struct bit_flip *f, struct storage *storage)
{
    if (!f->view || storage_damage(storage))
        return;
    struct storage *copy = map_storage_copy(storage);
    if (bit_flip_verify(copy))
        bit_flip_undo(f, storage);
    storage_close(copy);
}

uint64_t bit_flip_intact_hash(const struct bit_flip *f, struct state *state)
{
    toggle(f);
    uint64_t hash = state_hash(state);
    toggle(f);
    return hash;
}

bool bit_flip_verify(struct storage *storage)
{
    struct storage_check *check;
    enum rc rc = storage->ops->check_open(storage, &check);
    must(rc == RC_OK);
    do
        rc = storage->ops->check_step(check, 1u << 20);
    while (rc == RC_AGAIN);
    storage->ops->check_close(check);
    return rc == RC_OK;
}
