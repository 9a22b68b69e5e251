/* etcdca - a small CA for an etcd cluster, by etcd-ca's commands and files
 * (github.com/coreos/etcd-ca). */
#ifndef MOAT_PKI_ETCDCA_ETCDCA_H
#define MOAT_PKI_ETCDCA_ETCDCA_H

#include "core/cli/cli.h"

extern const struct program etcdca_program;

/* Run a command line; name is what the program was called by. Returns the exit status. */
int etcdca_main(const char *name, int argc, char **argv);

#endif
