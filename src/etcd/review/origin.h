/* origin - how a program is started: its command line, environment, directories and account, and
 * the files that an operator edits to change them.
 *
 * A server describes itself with the same code that `moat doctor` uses from outside, so both
 * suggest the same commands. */
#ifndef MOAT_ETCD_REVIEW_ORIGIN_H
#define MOAT_ETCD_REVIEW_ORIGIN_H

#include "core/base/arena.h"
#include "core/base/buf.h"

#include <sys/types.h>

#define ORIGIN_TEXT_MAX   (2u << 20) /* bytes read of a command line, environment or other file */
#define ORIGIN_GROUPS_MAX 64u
#define ORIGIN_MANIFEST   "/etc/kubernetes/manifests/etcd.yaml"

/* A list of strings that ends with NULL. The strings belong to the origin's arena. */
struct origin_words {
    char **v;
    size_t n;
};

struct origin {
    struct arena arena;
    struct origin_words args; /* the whole command line, including the program */
    struct origin_words env;
    bool env_unknown; /* the caller may not read the process's environment */
    pid_t pid;        /* 0 if the program is not running */
    const char *cwd;  /* the working directory as the program sees it; NULL if unknown */
    const char *root; /* a path to the program's root directory; "" if it is the caller's */
    uid_t uid;
    gid_t groups[ORIGIN_GROUPS_MAX]; /* the primary group comes first */
    size_t group_count;
    /* Each of these is NULL if it does not apply. */
    const char *unit;     /* the systemd service */
    const char *env_file; /* the file that sets the environment */
    const char *manifest; /* the Kubernetes manifest that has the command line */
    bool user_unit;
    bool real_etcd; /* the program is etcd, not moat under that name */
};

/* Describe a program that the caller would start, so far without arguments or variables. */
void origin_init(struct origin *o);
/* Describe a running process. Returns false if it has no command line. Call origin_fini either
 * way. */
bool origin_of_process(struct origin *o, pid_t pid);
void origin_fini(struct origin *o);

void origin_append(struct origin *o, struct origin_words *to, struct slice word);
/* Append the variables of an environment file, as systemd's EnvironmentFile= reads it. A later
 * assignment replaces an earlier one. */
void origin_append_variables(struct origin *o, struct origin_words *to, struct slice text);
/* Return the value of a variable, or NULL. */
const char *origin_variable(const struct origin_words *env, struct slice name);
/* Return the last value of --name=VALUE or --name VALUE, with one or two dashes, or NULL. A flag at
 * the end of the command line has the value "". */
const char *origin_flag(const struct origin *o, const char *name);

/* Translate a path that the program uses into an absolute path for the caller. Returns NULL if the
 * path is relative and the working directory is unknown. The caller frees the result. */
char *origin_path(const struct origin *o, const char *path);
/* Return false if the program's account is denied this access (R_OK, W_OK) to an existing file. */
bool origin_may(const struct origin *o, const char *path, int access_mode);

/* Write the name of the program's account, or its number. */
void origin_account(const struct origin *o, char *out, size_t max);

/* Return true for a pipe, socket or device. Opening one can block, or have an effect. */
bool origin_is_stream(const char *path);
/* Append a regular file, also one in /proc, to out. Returns 0 or an errno value. */
int origin_read(const char *path, struct buf *out);

#endif
