/* member_json - formats a member as the JSON of etcd's membership.Member, which etcd uses in its
 * database and between members. IDs are written as exact JSON numbers, even above 2^53. */
#ifndef MOAT_DB_SNAPSHOT_MEMBER_JSON_H
#define MOAT_DB_SNAPSHOT_MEMBER_JSON_H

#include "wire/etcd.h"

void member_json(struct buf *out, const struct pb_member *m);

#endif
