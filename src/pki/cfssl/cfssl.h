/* cfssl - keys and certificates by cfssl's commands, files and output
 * (github.com/cloudflare/cfssl), and cfssljson, which writes what they print into files. */
#ifndef MOAT_PKI_CFSSL_CFSSL_H
#define MOAT_PKI_CFSSL_CFSSL_H

#include "core/cli/cli.h"

extern const struct program cfssl_program;
extern const struct program cfssljson_program;

/* Run a command line; name is what the program was called by. Returns the exit status. */
int cfssl_main(const char *name, int argc, char **argv);
int cfssljson_main(const char *name, int argc, char **argv);

#endif
