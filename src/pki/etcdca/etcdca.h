/* etcdca - a small CA for an etcd cluster, with the commands and files of etcd-ca
 * (github.com/coreos/etcd-ca). */
#ifndef MOAT_PKI_ETCDCA_ETCDCA_H
#define MOAT_PKI_ETCDCA_ETCDCA_H

#include "core/cli/cli.h"

extern const struct program etcdca_program;

/* Run a command line and return the exit status. name is the name by which the program was
 * invoked. */
int etcdca_main(const char *name, int argc, char **argv);

#endif
