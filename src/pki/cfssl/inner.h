/* inner - the state of a running cfssl command, its logging and its error reporting.
 *
 * An error has cfssl's code and message, which scripts match. moat then adds where the problem is
 * and how to fix it. */
#ifndef MOAT_PKI_CFSSL_INNER_H
#define MOAT_PKI_CFSSL_INNER_H

#include "core/base/err.h"
#include "core/cli/cli.h"

enum cfssl_level { CFSSL_DEBUG, CFSSL_INFO, CFSSL_WARNING, CFSSL_ERROR };

/* cfssl's error codes. Each is a category (a multiple of 1000) plus a reason. */
enum cfssl_code {
    CFSSL_PLAIN = 0, /* no code: only the message is printed */
    CFSSL_CERT = 1000,
    CFSSL_CERT_READ = 1001,
    CFSSL_CERT_DECODE = 1002,
    CFSSL_CERT_PARSE = 1003,
    CFSSL_SELF_SIGNED = 1100,
    CFSSL_VERIFY = 1200,
    CFSSL_EXPIRED = 1211,
    CFSSL_NAME_FORBIDDEN = 1212,
    CFSSL_PATH_TOO_LONG = 1213,
    CFSSL_UNKNOWN_AUTHORITY = 1220,
    CFSSL_KEY_READ = 2001,
    CFSSL_KEY_DECODE = 2002,
    CFSSL_KEY_PARSE = 2003,
    CFSSL_KEY_ENCRYPTED = 2100,
    CFSSL_KEY_TYPE = 2200,
    CFSSL_KEY_MISMATCH = 2300,
    CFSSL_KEY_GENERATION = 2400,
    CFSSL_INTERMEDIATE_READ = 3001,
    CFSSL_INTERMEDIATE_PARSE = 3003,
    CFSSL_ROOT_READ = 4001,
    CFSSL_ROOT_PARSE = 4003,
    CFSSL_NO_USAGE = 5100,
    CFSSL_POLICY = 5200,
    CFSSL_REQUEST = 5300,
    CFSSL_NOT_LISTED = 5500,
    CFSSL_HTTP = 7400,
    CFSSL_CSR_DECODE = 9002,
    CFSSL_CSR_PARSE = 9003,
    CFSSL_CSR_REQUEST = 9300,
};

struct cfssl {
    struct cli *cli;
    const struct flag_values *flags;
    int64_t now_s;
    enum cfssl_level level; /* messages below this level are not logged */
    enum cfssl_code code;
    struct err text; /* the error message, in cfssl's wording */
    struct err help;
};

#define CFSSL_VERSION_TEXT "Version: 1.6.5\nRuntime: moat " MOAT_VERSION

/* The value of a string flag; NULL if it is empty. As in cfssl, an empty value, such as an unset
 * shell variable, is the same as no flag. */
static inline const char *cfssl_flag(const struct cfssl *c, const char *name)
{
    const char *value = flag_string(c->flags, name);
    return *value ? value : NULL;
}

/* Log a line to standard error. */
void cfssl_log(const struct cfssl *c, enum cfssl_level level, const char *fmt, ...) PRINTF(3, 4);

/* Record an error with cfssl's code and message, unless an error is already recorded. Returns
 * RC_INVALID. */
enum rc cfssl_fail(struct cfssl *c, enum cfssl_code code, const char *fmt, ...) PRINTF(3, 4);

/* Print the recorded error, and return the exit status. */
int cfssl_report(const struct cfssl *c);

#endif
