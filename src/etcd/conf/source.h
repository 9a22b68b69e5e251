/* source - reads the values of flags from the command line, ETCD_* variables or a YAML file.
 *
 * Each reader stores checked texts in one array, with an element for each row of the table. Their
 * combined meaning is determined afterwards (etcd/conf/resolve.h). */
#ifndef MOAT_ETCD_CONF_SOURCE_H
#define MOAT_ETCD_CONF_SOURCE_H

#include "etcd/conf/conf.h"
#include "etcd/conf/table.h"

#define CONF_FILE_BYTES_MAX (1 << 20)
#define CONF_FILE_KEYS_MAX  10000 /* limits the work that aliases can cause */

enum conf_origin { CONF_FROM_DEFAULT, CONF_FROM_FLAG, CONF_FROM_ENV, CONF_FROM_FILE };

struct conf_value {
    enum conf_origin origin;
    char *text;  /* NULL unless given */
    char *where; /* begins a sentence: "flag --name", "variable ETCD_NAME", "FILE:3: key name" */
    char *doubt; /* a message about an unknown name that resembles this flag */
};

struct conf_values {
    struct conf_value v[CONF_FLAGS_MAX]; /* by row of conf_flags */
    struct conf_notes notes;
    bool proxy;    /* the command is `moat proxy` */
    bool as_etcd;  /* the program runs under the name etcd */
    char *unclear; /* why it is unclear where the data are, although somebody tried to name the
                      place */
};

void conf_values_fini(struct conf_values *values);

/* Set a value; replaces an earlier one. Takes over `where`. */
void conf_values_set(struct conf_values *values, const struct conf_flag *flag,
                     enum conf_origin origin, const char *text, char *where);

/* Note that an unknown name may mean this flag. Takes over sentence; only the first one is kept. */
void conf_values_doubt(struct conf_values *values, const struct conf_flag *flag, char *sentence);

/* Call it when a source is read. RC_INVALID if a flag that decides where the data are (flag->place)
 * has no value, but an unknown name may mean it: else an empty store would be served beside the
 * real one. The member's name matters for that only if no directory is named. */
MUST_USE enum rc conf_values_settle(const struct conf_values *values, struct err *err);

struct conf_value *conf_values_at(struct conf_values *values, const struct conf_flag *flag);

/* The value of the flag with this name as given, or NULL. */
const struct conf_value *conf_values_given(const struct conf_values *values, const char *name);
/* Or its default. */
const char *conf_values_text(const struct conf_values *values, const char *name);

void conf_note(struct conf_notes *notes, enum log_level level, const char *fmt, ...) PRINTF(3, 4);
/* Log the messages that were collected before the log was open. */
void conf_notes_log(const struct conf_notes *notes, struct log *log);
void conf_notes_fini(struct conf_notes *notes);

/* Read the command line. RC_MALFORMED as Go's flag package refuses it. *help is set at the first
 * --help, which ends the reading. */
MUST_USE enum rc conf_read_args(int argc, char *const *argv, struct conf_values *values, bool *help,
                                struct err *err);

/* Read ETCD_* variables into what the command line left open. */
MUST_USE enum rc conf_read_env(char *const *envp, struct conf_values *values, struct err *err);

/* The value of the flag's variable, or "". */
const char *conf_env_text(char *const *envp, const struct conf_flag *flag);

/* Read a YAML file, or its bytes as those of path. */
MUST_USE enum rc conf_read_file(const char *path, struct conf_values *values, struct err *err);
MUST_USE enum rc conf_read_yaml(const char *path, struct slice bytes, struct conf_values *values,
                                struct err *err);

#endif
