/* Connects the v2 store to the state machine: applies its entries and stores its rows in
 * TABLE_V2. */
#include "db/state/v2.h"

#include "db/state/auth.h"
#include "db/state/inner.h"
#include "db/v2store/rows.h"

struct v2_store *state_v2(struct state *s)
{
    return s->v2;
}

bool state_v2_is_declared(const struct state *s)
{
    return s->v2_since <= s->flush.safe;
}

/* Return a nonzero number that changes whenever the v3 users, roles or auth setting change. */
static uint64_t v3_rights(struct state *s)
{
    return auth_is_enabled(s->auth) ? auth_revision(s->auth) + 2 : 1;
}

void state_v2_note_rights(struct state *s, struct v2_request *r)
{
    r->admin_index = v2_admin_index(s->v2);
    r->v3_rights = v3_rights(s);
}

bool state_v2_is_outdated(struct state *s, const struct v2_request *r)
{
    return (r->admin_index != 0 && r->admin_index != v2_admin_index(s->v2)) ||
           (r->v3_rights != 0 && r->v3_rights != v3_rights(s));
}

static void put_row(void *pending, struct slice key, struct slice value)
{
    pending_put(pending, TABLE_V2, key, value);
}

static void remove_row(void *pending, struct slice key)
{
    pending_delete(pending, TABLE_V2, key);
}

/* Return true if the next v2 entry must wait. It waits if earlier v2 entries have used up the work
 * budget of this event loop iteration, or if a removed directory is not yet freed. Also free a part
 * of that directory here, because nothing else does so while the WAL is replayed at startup. */
static bool must_wait(struct state *s)
{
    size_t nodes = s->opt.keys_at_once;
    if (nodes == 0 || (v2_is_tidy(s->v2) && v2_work(s->v2) - s->v2_work < nodes * V2_NODE_WORK))
        return false;
    (void)state_v2_turn(s);
    return true;
}

bool state_v2_turn(struct state *s)
{
    bool waits = s->v2_waits;
    if (!v2_is_tidy(s->v2)) {
        v2_tidy(s->v2, s->opt.keys_at_once > 0 ? s->opt.keys_at_once : SIZE_MAX);
        v2_save_removals(s->v2, &(struct v2_sink){&s->pending, put_row, remove_row});
    }
    s->v2_work = v2_work(s->v2);
    s->v2_waits = false;
    return waits || !v2_is_tidy(s->v2);
}

enum rc state_v2_dispatch(struct state *s, const struct raft_request *r, struct state_reply *reply)
{
    struct v2_request request;
    bool was_empty = v2_index(s->v2) == V2_FIRST_INDEX;
    s->v2_waits = must_wait(s);
    if (s->v2_waits)
        return RC_OK;
    enum rc rc = v2_request_decode(r->body, &request);
    if (rc != RC_OK)
        return rc;
    reply->error = alarm_refusal(s, r->field, v2_request_cost(&request));
    if (reply->error != ETCD_OK)
        return RC_OK;
    if (state_v2_is_outdated(s, &request))
        request.admin_index = UINT64_MAX; /* makes v2_apply fail with V2_TEST_FAILED */
    request.room = reply->room;
    changes_watch_v2(s, &request);
    v2_apply(s->v2, &request, &reply->v2, reply->skip_body ? NULL : &reply->body);
    changes_v2(s, &request, &reply->v2);
    reply->too_large = request.room > 0 && reply->body.n == 0;
    if (state_has_alarm(s, PB_ALARM_TYPE_NOSPACE))
        v2_shorten_history(s->v2, STATE_V2_HISTORY_TIGHT);
    if (was_empty && v2_index(s->v2) != V2_FIRST_INDEX) {
        s->v2_since = s->applied;
        flush_note(s);
        flush_hurry(s);
    }
    return RC_OK;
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
        return err_set(err, rc, "the stored v2 keys are damaged (%s)", rc_text(rc));
    return RC_OK;
}

bool state_had_keys(struct state *s)
{
    return kv_revision(state_kv(s)) > 1 || v2_index(s->v2) != V2_FIRST_INDEX;
}
