/* source - reads flag values from the command line, ETCD_* variables or a YAML file.
 *
 * Each reader stores the validated text of each value in one array, which has an element per row of
 * the flag table. etcd/conf/resolve.h then combines the values into a configuration. */
#ifndef MOAT_ETCD_CONF_SOURCE_H
#define MOAT_ETCD_CONF_SOURCE_H

#include "etcd/conf/conf.h"
#include "etcd/conf/table.h"

#define CONF_FILE_BYTES_MAX (1 << 20)
/* Maximum number of keys in a configuration file; limits the work that YAML aliases can cause. */
#define CONF_FILE_KEYS_MAX 10000

enum conf_origin { CONF_FROM_DEFAULT, CONF_FROM_FLAG, CONF_FROM_ENV, CONF_FROM_FILE };

struct conf_value {
    enum conf_origin origin;
    char *text; /* NULL if the flag was not given */
    /* The source of the value, for messages: "flag --name", "variable ETCD_NAME" or "FILE:3: key
     * name". */
    char *where;
    char *misspelling; /* a message about an unknown name that resembles this flag */
};

struct conf_values {
    struct conf_value v[CONF_FLAGS_MAX]; /* indexed like conf_flags */
    struct conf_notes notes;
    bool proxy;   /* the command is `moat proxy` */
    bool as_etcd; /* the program was started under the name etcd */
    bool import;  /* see conf_load_import */
    /* If not NULL, a message that explains why the configuration gives no data directory although
     * the user apparently tried to set one. */
    char *unclear;
};

void conf_values_fini(struct conf_values *values);

/* Set a flag's value, replacing any earlier one. Takes ownership of `where`. */
void conf_values_set(struct conf_values *values, const struct conf_flag *flag,
                     enum conf_origin origin, const char *text, char *where);

/* Record that an unknown name may be a misspelling of this flag. Takes ownership of `sentence`.
 * Only the first such message is kept. */
void conf_values_note_misspelled(struct conf_values *values, const struct conf_flag *flag,
                                 char *sentence);

/* After reading the flags, the variables or the file, check for a misspelled setting of the data
 * location. Returns RC_INVALID if a flag that locates the data (flag->locates_data) is unset and an
 * unknown name resembles that flag, because the server would otherwise start with an empty
 * database. --name counts as such a flag only if no directory is given. */
MUST_USE enum rc conf_values_check_misspelled(const struct conf_values *values, struct err *err);

struct conf_value *conf_values_at(struct conf_values *values, const struct conf_flag *flag);

/* Return the value that was given for the flag with this name, or NULL. */
const struct conf_value *conf_values_given(const struct conf_values *values, const char *name);
/* Return the text that was given for the flag with this name, or the flag's default. */
const char *conf_values_text(const struct conf_values *values, const char *name);

void conf_note(struct conf_notes *notes, enum log_level level, const char *fmt, ...) PRINTF(3, 4);
/* Log the messages that were collected before the log was open. */
void conf_notes_log(const struct conf_notes *notes, struct log *log);
void conf_notes_fini(struct conf_notes *notes);

/* Read the command line. Returns RC_MALFORMED if Go's flag package would reject it. Reading stops
 * at the first --help, which sets *help. */
MUST_USE enum rc conf_read_args(int argc, char *const *argv, struct conf_values *values, bool *help,
                                struct err *err);

/* Read the ETCD_* variables of the flags that the command line did not set. */
MUST_USE enum rc conf_read_env(char *const *envp, struct conf_values *values, struct err *err);

/* Like conf_load, for an import or a restore, which may run in a server's container. Flags override
 * variables, and --data-dir also overrides ETCD_CONFIG_FILE. */
MUST_USE enum rc conf_load_import(int argc, char *const *argv, char *const *envp, struct conf *out,
                                  enum conf_action *action, struct err *err);

/* Return the value of the flag's environment variable, or "". */
const char *conf_env_text(char *const *envp, const struct conf_flag *flag);

/* Read a YAML configuration file. conf_read_yaml takes the file's contents, and uses path only in
 * messages. */
MUST_USE enum rc conf_read_file(const char *path, struct conf_values *values, struct err *err);
MUST_USE enum rc conf_read_yaml(const char *path, struct slice bytes, struct conf_values *values,
                                struct err *err);

#endif
