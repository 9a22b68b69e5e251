/* gates - the feature gates of etcd 3.6 and 3.7 (--feature-gates=NAME=true,NAME=false).
 *
 * All of etcd's gates are recognized. A gate that has no effect in moat, or whose behaviour is
 * always enabled, is accepted and a message is logged. The rules and messages are those of etcd's
 * pkg/featuregate. */
#ifndef MOAT_ETCD_CONF_GATES_H
#define MOAT_ETCD_CONF_GATES_H

#include "etcd/conf/conf.h"

/* Parse the value of --feature-gates. On failure, err has only the reason, worded as in etcd. */
MUST_USE enum rc conf_gates_parse(const char *text, struct conf_gates *out, struct err *err);
/* Check that the feature gates are consistent with each other, and add a startup warning for each
 * gate that has no effect. Call this after all flags have been read. */
MUST_USE enum rc conf_gates_resolve(const struct conf_gates *gates, struct conf_notes *notes,
                                    struct err *err);
/* Append the help text of a gate: NAME=DEFAULT and what the gate does. */
void conf_gate_describe(enum conf_gate gate, struct buf *out);

#endif
