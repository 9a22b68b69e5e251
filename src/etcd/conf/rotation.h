/* rotation - parses the JSON of --log-rotation-config-json, as etcd's logger (lumberjack) does. */
#ifndef MOAT_ETCD_CONF_ROTATION_H
#define MOAT_ETCD_CONF_ROTATION_H

#include "etcd/conf/conf.h"

/* Parse the flag's JSON object. Each ignored field adds a message to notes. */
MUST_USE enum rc conf_rotation_parse(const char *text, struct conf_rotation *out,
                                     struct conf_notes *notes, struct err *err);

#endif
