/* empty_store - keeps moat.service from serving an empty store to the clients of an etcd. */
#ifndef MOAT_DOCTOR_MACHINE_EMPTY_STORE_H
#define MOAT_DOCTOR_MACHINE_EMPTY_STORE_H

#include "core/base/err.h"

/* Return RC_FOREIGN if this machine has an etcd that the operator has not chosen to ignore. */
MUST_USE enum rc empty_store_check_machine(struct err *err);
/* The same, but only if moat.service would serve an empty store on etcd's port. The process may
 * become the service's user permanently. Returns RC_EXISTS if moat runs as etcd's service. */
MUST_USE enum rc empty_store_check_service(struct err *err);

#endif
