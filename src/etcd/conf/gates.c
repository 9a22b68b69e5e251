#include "etcd/conf/gates.h"

#include "core/base/text.h"
#include "core/base/value.h"
#include "etcd/conf/source.h"

static const struct gate {
    const char *name;
    bool initial;
    bool beta;       /* true for a beta gate, false for an alpha gate */
    const char *why; /* why the gate has no effect in moat; NULL if the gate works */
    const char *does;
} gates[CONF_GATE_COUNT] = {
    [CONF_GATE_COMPACT_HASH_CHECK] = {"CompactHashCheck", false, false, NULL,
                                      "compare the hashes of compacted history between members"},
    [CONF_GATE_FAST_LEASE_KEEP_ALIVE] =
        {"FastLeaseKeepAlive", true, true,
         "lease renewals never wait for pending entries to be applied"},
    [CONF_GATE_INITIAL_CORRUPT_CHECK] = {"InitialCorruptCheck", false, false, NULL,
                                         "check the data for corruption before serving clients"},
    [CONF_GATE_LEASE_CHECKPOINT] = {"LeaseCheckpoint", false, false,
                                    "the remaining TTL of a lease is always stored"},
    [CONF_GATE_LEASE_CHECKPOINT_PERSIST] = {"LeaseCheckpointPersist", false, false,
                                            "the remaining TTL of a lease is always stored"},
    [CONF_GATE_PRIORITY_REQUEST] = {"PriorityRequest", false, false,
                                    "requests never queue behind requests of another type"},
    [CONF_GATE_SET_MEMBER_LOCAL_ADDR] =
        {"SetMemberLocalAddr", false, false, NULL,
         "connect to peers from the first advertised non-loopback IP address"},
    [CONF_GATE_STOP_GRPC_SERVICE_ON_DEFRAG] = {"StopGRPCServiceOnDefrag", false, false,
                                               "defragmentation never blocks requests"},
    [CONF_GATE_TXN_MODE_WRITE_WITH_SHARED_BUFFER] =
        {"TxnModeWriteWithSharedBuffer", true, true,
         "this gate only avoids copying etcd's read buffer, and moat has no such buffer"},
};

static void set_all(struct conf_gates *out, bool beta, bool on)
{
    for (size_t i = 0; i < CONF_GATE_COUNT; i++)
        if (gates[i].beta == beta)
            out->on[i] = on;
}

static enum rc set_one(struct slice name, bool on, struct conf_gates *out, struct err *err)
{
    for (size_t i = 0; i < CONF_GATE_COUNT; i++) {
        if (!slice_eq(name, slice_str(gates[i].name)))
            continue;
        out->on[i] = on;
        return RC_OK;
    }
    if (!slice_eq(name, SLICE_LIT("AllAlpha")) && !slice_eq(name, SLICE_LIT("AllBeta")))
        return err_set(err, RC_INVALID, "unrecognized feature gate: %.*s", (int)name.n,
                       (const char *)name.p);
    set_all(out, slice_eq(name, SLICE_LIT("AllBeta")), on);
    return RC_OK;
}

static enum rc parse_one(struct slice pair, struct conf_gates *out, struct err *err)
{
    const uint8_t *equals = memchr(pair.p, '=', pair.n);
    struct slice name = text_trim(slice_of(pair.p, equals ? (size_t)(equals - pair.p) : pair.n));
    struct err why = {0};
    bool on = false;
    if (!equals)
        return err_set(err, RC_INVALID, "missing bool value for %.*s", (int)name.n,
                       (const char *)name.p);
    struct slice rest = text_trim(slice_skip(pair, (size_t)(equals - pair.p) + 1));
    if (value_bool(rest, &on, &why) != RC_OK)
        return err_set(err, RC_INVALID, "invalid value of %.*s=%.*s: %s", (int)name.n,
                       (const char *)name.p, (int)rest.n, (const char *)rest.p, why.text);
    return set_one(name, on, out, err);
}

enum rc conf_gates_parse(const char *text, struct conf_gates *out, struct err *err)
{
    struct conf_gates parsed;
    for (size_t i = 0; i < CONF_GATE_COUNT; i++)
        parsed.on[i] = gates[i].initial;
    while (*text) {
        struct slice pair = text_trim(slice_of(text, strcspn(text, ",")));
        enum rc rc = pair.n > 0 ? parse_one(pair, &parsed, err) : RC_OK;
        if (rc != RC_OK)
            return rc;
        text += strcspn(text, ",");
        text += *text == ',';
    }
    *out = parsed;
    return RC_OK;
}

enum rc conf_gates_resolve(const struct conf_gates *given, struct conf_notes *notes,
                           struct err *err)
{
    if (given->on[CONF_GATE_LEASE_CHECKPOINT_PERSIST] && !given->on[CONF_GATE_LEASE_CHECKPOINT])
        return err_set(err, RC_INVALID,
                       "enabling feature gate LeaseCheckpointPersist requires enabling feature "
                       "gate LeaseCheckpoint");
    for (size_t i = 0; i < CONF_GATE_COUNT; i++)
        if (given->on[i] != gates[i].initial && gates[i].why)
            conf_note(notes, LOG_WARN, "the feature gate %s has no effect in moat: %s",
                      gates[i].name, gates[i].why);
    return RC_OK;
}

void conf_gate_describe(enum conf_gate gate, struct buf *out)
{
    const struct gate *g = &gates[gate];
    buf_printf(out, "%s=%s: %s%s", g->name, g->initial ? "true" : "false",
               g->why ? "no effect in moat, because " : g->does, g->why ? g->why : "");
}
