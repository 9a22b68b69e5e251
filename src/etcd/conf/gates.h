/* gates - the feature gates of etcd 3.6 and 3.7 (--feature-gates=NAME=true,NAME=false).
 *
 * All of them are known. A gate without an effect here, or whose effect is always on, is accepted
 * with a note that says so. Rules and texts: etcd's pkg/featuregate. */
#ifndef MOAT_ETCD_CONF_GATES_H
#define MOAT_ETCD_CONF_GATES_H

#include "etcd/conf/conf.h"

/* On failure err has only the reason, in etcd's words. */
MUST_USE enum rc conf_gates_parse(const char *text, struct conf_gates *out, struct err *err);
/* Call it when all flags are read: checks that the gates fit together, and notes those without an
 * effect. */
MUST_USE enum rc conf_gates_resolve(const struct conf_gates *gates, struct conf_notes *notes,
                                    struct err *err);
/* Append a description for people: NAME=DEFAULT, and what it does. */
void conf_gate_describe(enum conf_gate gate, struct buf *out);

#endif
