/* json - the members that the JSON reports of `moat access` share. */
#ifndef MOAT_CMD_ACCESS_JSON_H
#define MOAT_CMD_ACCESS_JSON_H

#include "access/rights/question.h"
#include "core/text/json_write.h"

/* Append a key or a user name as the member `name`. JSON strings cannot hold invalid UTF-8, so such
 * bytes are also appended as the member NAME_base64. */
void access_json_bytes(struct json_writer *w, const char *name, struct slice bytes);
/* Append the member "question". */
void access_json_question(struct json_writer *w, const struct access_question *q);
/* Append an example of a question as the member "key" or "address", unless it is empty. */
void access_json_example(struct json_writer *w, const struct access_question *q,
                         struct slice example);
/* Append the members "line" or "role", and "rule", for an answer that has `some` set. */
void access_json_rule(struct json_writer *w, const struct access_answer *answer);

#endif
