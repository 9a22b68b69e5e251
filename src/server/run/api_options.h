/* api_options - what the configuration says of the services for clients. */
#ifndef MOAT_SERVER_RUN_API_OPTIONS_H
#define MOAT_SERVER_RUN_API_OPTIONS_H

#include "etcd/conf/conf.h"
#include "server/run/services.h"

/* Set the options that flags decide; they borrow from c. */
void api_options_from_conf(const struct conf *c, struct services_options *out);

#endif
