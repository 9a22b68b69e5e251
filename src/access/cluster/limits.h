/* limits - converts between a model's limits, `tenants` and `audit`, and moat's limits document. */
#ifndef MOAT_ACCESS_CLUSTER_LIMITS_H
#define MOAT_ACCESS_CLUSTER_LIMITS_H

#include "access/rights/model.h"
#include "wire/etcd.h"

#define ACCESS_LIMITS_LEVEL 4u /* the feature level that a document needs unless it is empty */

bool access_limits_are_set(const struct access_limits *limits);

/* Copy the document into a finished model. Entries for users that the model lacks are skipped. */
void access_limits_into_model(const struct pb_limits_document *d, struct access_model *m);

/* Return the model's document. `others` may be NULL; its entries for users that the model lacks are
 * kept. The result borrows from both. */
struct pb_limits_document access_limits_document(const struct access_model *m,
                                                 const struct pb_limits_document *others,
                                                 struct arena *a);

/* Both documents must have their users sorted by name and their limits by kind. */
bool access_limits_equal(const struct pb_limits_document *x, const struct pb_limits_document *y);

#endif
