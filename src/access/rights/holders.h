/* holders - finds the users that can read or write any key of an interval, without visiting the
 * other users. With it, many `only` tests over many users take almost linear time. */
#ifndef MOAT_ACCESS_RIGHTS_HOLDERS_H
#define MOAT_ACCESS_RIGHTS_HOLDERS_H

#include "access/rights/model.h"

struct access_holders {
    struct access_holding *v; /* an interval tree, stored in the order of the lower bounds */
    size_t n;
};

/* Index the keys that the users can read (also through a snapshot) or write. The index lives in the
 * arena, and borrows the model. */
struct access_holders access_holders_of(const struct access_model *m, enum access_mode mode,
                                        struct arena *a);

/* Call `visit` for each user's intervals that overlap `keys`, until it returns false. A user can be
 * visited several times. Each visit takes O(log n) time. */
void access_holders_visit(const struct access_holders *h, struct key_interval keys,
                          bool (*visit)(void *context, const struct access_user *u), void *context);

#endif
