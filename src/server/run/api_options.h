/* api_options - translates the server's configuration into the options of the client services and
 * of the member. */
#ifndef MOAT_SERVER_RUN_API_OPTIONS_H
#define MOAT_SERVER_RUN_API_OPTIONS_H

#include "etcd/conf/conf.h"
#include "server/run/services.h"

/* Set the options that come from flags. Strings in the options point into c. */
void api_options_from_conf(const struct conf *c, struct services_options *out);
void member_options_from_conf(const struct conf *c, struct member_options *out);

#endif
