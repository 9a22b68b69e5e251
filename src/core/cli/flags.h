/* flags - parses command-line options by the same rules as etcdctl (spf13/pflag).
 *
 * The accepted forms are --name value, --name=value, -n value, -nvalue and -n=value. A boolean
 * option takes a value only after "=". Options and arguments may be mixed, and "--" ends the
 * options. */
#ifndef MOAT_CORE_CLI_FLAGS_H
#define MOAT_CORE_CLI_FLAGS_H

#include "core/base/arena.h"
#include "core/base/buf.h"
#include "core/base/err.h"

#define FLAGS_MAX 64 /* maximum options of one command, including global ones */

enum flag_type { FLAG_BOOL, FLAG_STRING, FLAG_STRINGS, FLAG_INT, FLAG_UINT, FLAG_DURATION };

struct flag {
    const char *name;
    enum flag_type type;
    const char *initial; /* the default value as text; NULL means false, 0 or empty */
    const char *help;
    char letter;   /* the short option, or 0 */
    bool required; /* the option must be given */
    bool unsplit;  /* for FLAG_STRINGS: each use adds one value, which may contain commas */
};

/* The current value of an option. */
struct flag_value {
    const struct flag *flag;
    bool changed;
    bool boolean;
    int64_t number; /* for FLAG_INT, and for FLAG_DURATION in nanoseconds */
    uint64_t unsigned_number;
    struct buf text; /* for FLAG_STRING; NUL-terminated */
    char **list;     /* for FLAG_STRINGS */
    size_t list_n;
};

struct flag_values {
    struct flag_value v[FLAGS_MAX];
    size_t n;
    bool pass_on;   /* treat an unknown option as an argument, not as an error */
    bool own_words; /* report invalid values in moat's wording, not in Go's */
    bool one_dash;  /* -name means --name, as in Go's flag package; no short options */
};

/* The positional arguments, in order. */
struct flag_args {
    char **v; /* pointers into argv */
    size_t n;
    size_t dash; /* number of arguments before "--"; equals n if there is no "--" */
    bool has_dash;
};

/* Add options, each set to its default value. */
void flag_values_add(struct flag_values *values, const struct flag *flags, size_t n);
void flag_values_fini(struct flag_values *values);

MUST_USE enum rc flag_values_parse(struct flag_values *values, int argc, char **argv,
                                   struct flag_args *args, struct err *err);
void flag_args_fini(struct flag_args *args);

/* Set an option from text, as on the command line. On failure, err gives only the reason. */
MUST_USE enum rc flag_value_set(struct flag_value *v, const char *text, struct err *err);
/* Return the value as text that flag_value_set accepts. The option must not be an integer. */
const char *flag_value_text(const struct flag_value *v, struct arena *arena);

struct flag_value *flag_find(struct flag_values *values, struct slice name); /* NULL if not found */
struct flag_value *flag_find_letter(struct flag_values *values, char letter);

/* Return the value of an option. The command must have an option with this name. */
bool flag_bool(const struct flag_values *values, const char *name);
int64_t flag_int(const struct flag_values *values, const char *name);
int64_t flag_duration(const struct flag_values *values, const char *name);     /* in nanoseconds */
uint64_t flag_duration_ms(const struct flag_values *values, const char *name); /* 0 if negative */
uint64_t flag_uint(const struct flag_values *values, const char *name);
const char *flag_string(const struct flag_values *values, const char *name);
const struct flag_value *flag_strings(const struct flag_values *values, const char *name);
bool flag_changed(const struct flag_values *values, const char *name);
/* Return the text that an option was set to, or NULL if the option was not set or does not
 * exist. */
const char *flag_given(const struct flag_values *values, const char *name);

/* Append a two-column list of the options that have a help text, sorted by name. */
void flags_usage(const struct flag_values *values, struct buf *out);

#endif
