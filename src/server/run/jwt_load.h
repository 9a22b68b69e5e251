/* jwt_load - loads the key files that --auth-token=jwt,... names. */
#ifndef MOAT_SERVER_RUN_JWT_LOAD_H
#define MOAT_SERVER_RUN_JWT_LOAD_H

#include "core/crypto/jwt.h"
#include "etcd/conf/conf.h"

#define JWT_KEY_FILE_MAX (64u << 10) /* maximum size of a key file in bytes */

/* Load the JWT keys into *out. *out stays NULL if the server uses simple tokens. */
MUST_USE enum rc jwt_load(const struct conf_jwt *conf, struct jwt **out, struct err *err);

#endif
