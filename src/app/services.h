/* services - what the configuration says of the services for clients. */
#ifndef MOAT_APP_SERVICES_H
#define MOAT_APP_SERVICES_H

#include "api/api.h"
#include "conf/conf.h"

/* Set the options that flags decide; they borrow from c. */
void services_configure(const struct conf *c, struct api_options *opt);

#endif
