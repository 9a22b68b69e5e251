/* table - every flag of etcd 3.4 to 3.7, and its effect in moat.
 *
 * A row gives the flag, its variable (ETCD_ followed by the name in capitals), its key in the YAML
 * file, its help text and its default. If etcd versions use different names for one setting, the
 * other names are aliases of one row. Rows are sorted by group, then by name. */
#ifndef MOAT_ETCD_CONF_TABLE_H
#define MOAT_ETCD_CONF_TABLE_H

#include "core/base/value.h"

#define CONF_FLAGS_MAX   160 /* maximum number of rows in the table */
#define CONF_ENV_PREFIX  "ETCD_"
#define CONF_ENV_KEY_MAX 96 /* maximum size of a variable name, including the NUL */

enum conf_type {
    CONF_BOOL,     /* bool */
    CONF_CHOICE,   /* an enum whose value is an index into `choices` */
    CONF_DURATION, /* int64_t, nanoseconds */
    CONF_GATES,    /* struct conf_gates */
    CONF_INT,      /* int64_t */
    CONF_MEMBERS,  /* char *, comma-separated NAME=URL pairs */
    CONF_NAME,     /* char *, not trimmed */
    CONF_PATH,     /* char *, not trimmed */
    CONF_STRING,   /* char * */
    CONF_STRINGS,  /* struct conf_strings */
    CONF_UINT,     /* uint64_t */
    CONF_UINT32,   /* uint32_t */
    CONF_URLS,     /* struct conf_urls */
};

enum conf_state {
    CONF_WORKS,
    CONF_NO_EFFECT, /* accepted but ignored; `why` gives the reason */
    /* Unsupported: only values that change nothing are accepted. `why` says what is missing. */
    CONF_UNSUPPORTED,
    CONF_COMMAND, /* --config-file, --help, --version */
};

enum conf_group {
    CONF_MEMBER,
    CONF_CLUSTER,
    CONF_SECURITY,
    CONF_AUTH,
    CONF_MONITOR,
    CONF_LOGGING,
    CONF_TRACING,
    CONF_FEATURES,
    CONF_V2,
    CONF_UNSAFE,
    CONF_GROUP_COUNT
};

#define CONF_NO_FIELD SIZE_MAX

struct conf_flag {
    const char *name;
    enum conf_group group;
    enum conf_type type;
    enum conf_state state;
    const char *initial; /* the default, as text */
    size_t field;        /* offset in struct conf, or CONF_NO_FIELD */
    const char *help;
    const char *why; /* explanation for CONF_NO_EFFECT and CONF_UNSUPPORTED */
    /* Dotted path in the YAML file. NULL means the flag's name, and "" means that the flag cannot
     * be set in the file. */
    const char *yaml;
    const char *choices; /* the values of a CONF_CHOICE, such as "a|b" */
    /* The start of etcd's error message for an invalid value. Set only for a CONF_CHOICE flag that
     * etcd validates after it has read all flags. */
    const char *bad;
    /* The first etcd version from 3.4 to 3.7 that has the flag, "3.3" if it was removed before 3.4,
     * or "moat" for moat's own flags. */
    const char *since;
    enum value_unit unit; /* unit of a CONF_INT or CONF_UINT given without a suffix */
    /* The flag determines where the data is. The server does not start if an unknown setting looks
     * like a misspelling of this flag. */
    bool locates_data;
    bool secret;        /* the value is never logged */
    bool verbatim;      /* leading and trailing blanks are part of the value */
    bool unset_differs; /* omitting the flag is not the same as setting it to its default */
};

/* Another name of a flag. */
struct conf_alias {
    const char *name;
    const char *now;
    const char *versions; /* the etcd versions that use this name */
};

/* The table of flags, which has conf_flag_count rows. */
extern const struct conf_flag conf_flags[];
extern const size_t conf_flag_count;
extern const struct conf_alias conf_aliases[];
extern const size_t conf_alias_count;

const char *conf_group_title(enum conf_group group);

/* Find a flag by its name or alias (without dashes), by its variable, or by its dotted path in the
 * YAML file. Returns NULL if there is none. YAML keys are case-insensitive, as in etcd. */
const struct conf_flag *conf_flag_find(struct slice name);
const struct conf_flag *conf_flag_find_env(struct slice key);
const struct conf_flag *conf_flag_find_yaml(const char *path);

/* Return true if path is a section of the YAML file, that is, the parent of a known key. */
bool conf_yaml_is_section(const char *path);

/* Return true for a flag of etcd 2 that etcd still accepts and ignores. */
bool conf_flag_is_obsolete(struct slice name);

/* conf_flag_near returns the flag whose name is most similar to a misspelled flag, variable or key,
 * or NULL if none is within edits_max edits. CONF_NEAR_EDITS is the usual value of edits_max. */
#define CONF_NEAR_EDITS 2
const struct conf_flag *conf_flag_near(struct slice name, size_t edits_max);

/* Return the flag's dotted path in the YAML file, or "" if it has none. */
const char *conf_yaml_path(const struct conf_flag *flag);

/* Write the name of the environment variable for flag `name` to out. */
void conf_env_key(const char *name, char out[CONF_ENV_KEY_MAX]);

#endif
