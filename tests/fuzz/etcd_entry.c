/* fuzz: switch/entries db/mvcc */
/* Any bytes as entries of etcd's log, and as moat's proposals. Every translated entry can be
 * applied, and an allowed proposal has a type that etcd knows. Input: a byte for the cluster
 * version, then for each entry a byte for its kind, a byte for its length, and its data. */
#include "core/base/must.h"
#include "core/base/rd.h"
#include "db/mvcc/map_storage.h"
#include "db/state/entry.h"
#include "db/state/etcd_version.h"
#include "switch/entries/entries.h"
#include "wire/raft_request.h"

enum kind { NORMAL, CONF_CHANGE, PROPOSAL, KINDS };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static uint64_t now(struct clock *c)
{
    (void)c;
    return 1;
}

static void step(struct state *s, enum kind kind, struct slice data)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct raftpb_entry e = {
        .type = kind == NORMAL ? RAFTPB_ENTRY_NORMAL : RAFTPB_ENTRY_CONF_CHANGE, .data = data};
    struct raft_request r = {0};
    struct state_reply reply = {0};
    struct slice command;
    struct err err = {0};
    if (kind == PROPOSAL) {
        if (entries_check_proposal(s, data) != ETCD_OK)
            return;
        e = entries_to_etcd(s, data, &arena);
        must(raft_request_parse(e.data, &r) != RC_OK || r.field < RAFT_REQUEST_LEASE_EXPIRE);
    }
    if (entries_from_etcd(s, &e, &arena, &command, &err) != RC_OK) {
        must(err.text[0] != '\0');
        return;
    }
    must(command.n == 0 || entry_check(command, LEVEL_BASE, &err) == RC_OK);
    must(state_apply(s, state_applied(s) + 1, 1, command, &reply));
    buf_fini(&reply.body);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct rd in = {.in = slice_of(data, size)};
    const uint8_t version[4] = {(uint8_t)(4 + rd_u8(&in) % 4)};
    const struct storage_op op = {
        TABLE_META, STORAGE_PUT, SLICE_LIT(META_ETCD_VERSION), {version, sizeof(version)}};
    struct clock clock = {.mono_ns = now, .wall_ns = now};
    struct timers timers = {0};
    struct rng rng;
    struct env env = {.clock = &clock, .timers = &timers, .rng = &rng};
    struct state_restored restored;
    struct storage *storage = map_storage_new();
    rng_seed(&rng, 1);
    must(storage_commit(storage, &op, 1) == RC_OK);
    storage_refresh(storage);
    struct state *s = state_new(
        &(struct state_options){.env = &env, .storage = storage, .token_ttl_ns = NS_PER_S});
    must(state_restore(s, &restored, NULL) == RC_OK);
    while (in.in.n > 0 && !in.failed) {
        enum kind kind = rd_u8(&in) % KINDS;
        step(s, kind, rd_bytes(&in, rd_u8(&in)));
    }
    (void)entries_digest(s);
    buf_fini(&restored.conf);
    state_free(s);
    storage_close(storage);
    timers_fini(&timers);
    return 0;
}
