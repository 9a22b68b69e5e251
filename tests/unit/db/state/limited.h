/* limited - a state machine at feature level 4, and entries that set its limits. */
#ifndef MOAT_TESTS_STATE_LIMITED_H
#define MOAT_TESTS_STATE_LIMITED_H

#include "db/state/level.h"
#include "users.h"

/* Open the lab with the users of users_enable_auth. */
static inline void limited_open(struct lab *l)
{
    AUTO(buf_fini) struct buf body = {0};
    AUTO(buf_fini) struct buf entry = {0};
    lab_open(l);
    level_raise_encode(&(struct level_raise){LEVEL_4, 1}, &body);
    raft_request_begin(&entry, 1);
    raft_request_embed(&entry, RAFT_REQUEST_LEVEL_RAISE, buf_slice(&body));
    assert_true(state_apply(l->state, ++l->index, LAB_TERM, buf_slice(&entry), NULL));
    users_enable_auth(l);
}

static inline enum etcd_error limited_set_as(struct lab *l, const char *who,
                                             struct pb_limits_document d, uint64_t version)
{
    return lab_apply_as(l, who, RAFT_REQUEST_LIMITS_SET, &wire_limits_set_request,
                        &(struct pb_limits_set_request){&d, version});
}

static inline void limited_set(struct lab *l, struct pb_limits_document d)
{
    assert_int_equal(limited_set_as(l, "root", d, limits_version(l->state)), ETCD_OK);
}

#endif
