/* path - records which branch a transaction and each of its nested transactions take, in execution
 * order. The record is filled once and then read when the transaction is validated, planned and
 * applied. */
#ifndef MOAT_DB_STATE_PATH_H
#define MOAT_DB_STATE_PATH_H

#include "core/base/buf.h"
#include "core/base/must.h"
#include "wire/etcd.h"

struct path {
    struct buf taken; /* one byte for each transaction */
    size_t at;
};

struct branch {
    const struct pb_request_op *ops;
    size_t n;
};

static inline struct branch branch_of(const struct pb_txn_request *r, bool success)
{
    return success ? (struct branch){r->success, r->success_n}
                   : (struct branch){r->failure, r->failure_n};
}

static inline struct branch next_branch(struct path *p, const struct pb_txn_request *r,
                                        bool *success)
{
    must(p->at < p->taken.n);
    *success = p->taken.p[p->at++];
    return branch_of(r, *success);
}

#endif
