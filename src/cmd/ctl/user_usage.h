/* user_usage - prints users' usage and limits, for the commands limits and top. */
#ifndef MOAT_CMD_CTL_USER_USAGE_H
#define MOAT_CMD_CTL_USER_USAGE_H

#include "cmd/ctl/inner.h"
#include "core/text/json_write.h"

/* Append a table with one row for each user. */
void user_usage_table(const struct ctl *ctl, const struct pb_user_usage *users, size_t n,
                      struct buf *out);
/* Append the member "users" to the open JSON object. */
void user_usage_json(struct json_writer *w, const struct pb_user_usage *users, size_t n);
/* Print one user for --write-out=fields. */
void user_usage_fields(const struct pb_user_usage *u);

#endif
