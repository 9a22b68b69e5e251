/* maximum - one rule for a number that etcd accepts, but that is above moat's maximum: the server
 * uses the maximum and logs a warning. */
#ifndef MOAT_ETCD_CONF_MAXIMUM_H
#define MOAT_ETCD_CONF_MAXIMUM_H

#include "etcd/conf/conf.h"

#define CONF_SELF_SIGNED_YEARS_MAX 1000u /* certificates have years of four digits */

/* Return the value of the setting with this name, or its maximum. */
uint64_t conf_at_most(struct conf_notes *notes, const char *name, uint64_t value, uint64_t maximum);

/* Apply the rule to all numeric flags. */
void conf_apply_maximums(struct conf_notes *notes, struct conf *conf);

#endif
