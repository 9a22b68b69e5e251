/* auth_token - parses --auth-token, which has the form KIND,NAME=VALUE,... (etcd's
 * auth/options.go). */
#ifndef MOAT_ETCD_CONF_AUTH_TOKEN_H
#define MOAT_ETCD_CONF_AUTH_TOKEN_H

#include "etcd/conf/conf.h"

#define CONF_JWT_TTL_S 300 /* etcd's default if ttl= is not given */

/* Parse the flag's value into out, which stays empty for "simple". Unknown JWT options add a
 * message to notes. Returns RC_INVALID for an invalid value. */
MUST_USE enum rc conf_auth_token_parse(const char *text, struct conf_notes *notes,
                                       struct conf_jwt *out, struct err *err);
void conf_jwt_fini(struct conf_jwt *jwt);

#endif
