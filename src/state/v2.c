/* The v2 store in the state machine: applies its entries, and keeps its rows in TABLE_V2. */
#include "state/inner.h"
#include "v2/rows.h"

struct v2_store *state_v2(struct state *s)
{
    return s->v2;
}

bool state_v2_is_declared(const struct state *s)
{
    return s->v2_since <= s->flush.safe;
}

enum rc state_v2_dispatch(struct state *s, const struct raft_request *r, struct state_reply *reply)
{
    struct v2_request request;
    bool was_empty = v2_index(s->v2) == V2_FIRST_INDEX;
    enum rc rc = v2_request_decode(r->body, &request);
    if (rc != RC_OK)
        return rc;
    reply->error = alarm_refusal(s, r->field, v2_request_cost(&request));
    if (reply->error != ETCD_OK)
        return RC_OK;
    v2_apply(s->v2, &request, &reply->v2, reply->skip_body ? NULL : &reply->body);
    if (state_has_alarm(s, PB_ALARM_TYPE_NOSPACE))
        v2_shorten_history(s->v2, STATE_V2_HISTORY_TIGHT);
    if (was_empty && v2_index(s->v2) != V2_FIRST_INDEX) {
        s->v2_since = s->applied;
        flush_note(s);
        flush_hurry(s);
    }
    return RC_OK;
}

static void put_row(void *pending, struct slice key, struct slice value)
{
    pending_put(pending, TABLE_V2, key, value);
}

static void remove_row(void *pending, struct slice key)
{
    pending_delete(pending, TABLE_V2, key);
}

void state_v2_save(struct state *s)
{
    v2_save(s->v2, &(struct v2_sink){&s->pending, put_row, remove_row});
}

enum rc state_v2_restore(struct state *s, struct err *err)
{
    struct v2_loader loader = {.store = s->v2};
    enum rc rc = storage_scan(s->opt.storage, TABLE_V2, (struct slice){0}, v2_load_row, &loader);
    enum rc loaded = v2_load_end(&loader);
    rc = rc == RC_OK ? loaded : rc;
    if (rc != RC_OK)
        return err_set(err, rc,
                       "the stored v2 keys are damaged (%s); restore a snapshot into an empty data "
                       "directory",
                       rc_text(rc));
    return RC_OK;
}
