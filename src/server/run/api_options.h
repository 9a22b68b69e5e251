/* api_options - what the configuration says of the services for clients. */
#ifndef MOAT_SERVER_RUN_API_OPTIONS_H
#define MOAT_SERVER_RUN_API_OPTIONS_H

#include "etcd/conf/conf.h"
#include "server/v3/api.h"

/* Set the options that flags decide; they borrow from c. */
void services_configure(const struct conf *c, struct api_options *opt);

#endif
