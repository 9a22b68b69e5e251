/* security - which TLS flags go together, and with which URLs. */
#ifndef MOAT_ETCD_CONF_SECURITY_H
#define MOAT_ETCD_CONF_SECURITY_H

#include "etcd/conf/conf.h"

/* Refuse what etcd refuses, in its words, and note what has no effect. */
MUST_USE enum rc conf_check_security(const struct conf *conf, struct conf_notes *notes,
                                     struct err *err);

#endif
