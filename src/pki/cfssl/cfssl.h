/* cfssl - implements the commands, file formats and output of cfssl (github.com/cloudflare/cfssl),
 * and cfssljson, which writes cfssl's output to files. */
#ifndef MOAT_PKI_CFSSL_CFSSL_H
#define MOAT_PKI_CFSSL_CFSSL_H

#include "core/cli/cli.h"

extern const struct program cfssl_program;
extern const struct program cfssljson_program;

/* Run a command line and return the exit status. name is the name by which the program was
 * invoked. */
int cfssl_main(const char *name, int argc, char **argv);
int cfssljson_main(const char *name, int argc, char **argv);

#endif
