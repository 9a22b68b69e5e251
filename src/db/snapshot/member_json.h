/* member_json - writes and reads the JSON of etcd's membership.Member, which etcd uses in its
 * database and between members. IDs are written as exact JSON numbers, even above 2^53. */
#ifndef MOAT_DB_SNAPSHOT_MEMBER_JSON_H
#define MOAT_DB_SNAPSHOT_MEMBER_JSON_H

#include "core/text/json_lex.h"
#include "wire/etcd.h"

void member_json(struct buf *out, const struct pb_member *m);

/* Read the next object into *m, whose other fields are kept. Strings are copied into the arena.
 * Unless it is NULL, *promote is set to true if a configuration change has isPromote. */
void member_json_read(struct json_lex *l, struct arena *arena, struct pb_member *m, bool *promote);
/* Like member_json_read, for a whole text. Returns false if the text is malformed. */
MUST_USE bool member_json_parse(struct slice json, struct arena *arena, struct pb_member *m,
                                bool *promote);

#endif
