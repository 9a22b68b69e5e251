/* inner - what the commands of this folder share. */
#ifndef MOAT_CMD_CTL2_INNER_H
#define MOAT_CMD_CTL2_INNER_H

#include "cmd/ctl2/ctl2.h"
#include "core/cli/input.h"
#include "etcd/client/v2_keys.h"
#include "etcd/client/v2_members.h"

#define CTL2_VERSION      "3.4.23"
#define CTL2_ENDPOINTS    "http://127.0.0.1:2379,http://127.0.0.1:4001"
#define CTL2_VALUE_MAX    (16u << 20) /* bytes of a value on standard input */
#define CTL2_PASSWORD_MAX 1024u       /* bytes of one that is asked for */
#define CTL2_PROGRAMS_MAX 256u        /* that exec-watch runs at once; further events wait */

/* etcdctl's exit codes (ctlv2/command/error.go). */
enum ctl2_exit {
    EXIT2_OK = 0,
    EXIT2_ERROR = 1, /* of the command line; and whatever fails about members, users and roles */
    EXIT2_BAD_CONNECTION = 2,
    EXIT2_NO_TOPIC = 3, /* an unknown command */
    EXIT2_SERVER_ERROR = 4,
    EXIT2_NOT_HEALTHY = 5
};

struct ctl2;

struct ctl2_command {
    struct command is;
    size_t takes;               /* arguments that it looks at, at most */
    int (*run)(struct ctl2 *c); /* NULL: it has subcommands. Returns the exit status. */
};

/* A command line, as far as it could be read. */
struct ctl2_line {
    const struct ctl2_command *command; /* NULL: none */
    struct flag_values flags;           /* the program's, and the command's */
    struct flag_args args;
    const char *unknown; /* a word in the place of a command */
    struct err wrong;    /* with an option */
};

void ctl2_line_read(int argc, char **argv, struct ctl2_line *out);
void ctl2_line_fini(struct ctl2_line *line);

struct ctl2 {
    const struct ctl2_caller *caller;
    struct ctl2_line line;
    struct flag_values *flags; /* the line's */
    char *const *args;
    size_t args_n;
    struct blocking_loop loop;
    struct client_v2_options options;
    struct client_v2 *client;
    struct client_v2_failure failure; /* of the last call that failed */
    struct input input;
    struct arena arena; /* until the end */
};

/* Functions that return an int return EXIT2_OK, or an exit code after printing the error. */

/* Make c->client. sync: ask the cluster for its endpoints, unless --no-sync. */
int ctl2_connect(struct ctl2 *c, bool sync);
/* Make c->options.tls, if url needs it. */
int ctl2_prepare_tls(struct ctl2 *c, const char *url);
/* With --debug: print the endpoints. */
void ctl2_show_endpoints(const struct ctl2 *c);
/* For calls that begin now, and have --total-timeout. */
struct client_v2_asking ctl2_asking(struct ctl2 *c);
/* Ask on the terminal, without echo; in a script, take a line of standard input. */
int ctl2_ask_password(struct ctl2 *c, const char *prompt, struct slice *out);

/* Print a line to standard error, and return code. */
int ctl2_print_error(int code, const char *fmt, ...) PRINTF(2, 3);
/* Under that name moat adds no lines of its own. */
bool ctl2_is_etcdctl(const struct ctl2 *c);
/* Print c->failure as commands about keys do, and return code. */
int ctl2_error(const struct ctl2 *c, int code);
/* Print it as the others do, behind these words: EXIT2_ERROR. */
int ctl2_failed(const struct ctl2 *c, const char *before);

/* Print an answer in the format of --output. */
void ctl2_print_event(const struct ctl2 *c, const struct client_v2_event *e);
bool ctl2_is_simple(const struct ctl2 *c);
void ctl2_print_line(struct slice text); /* whatever its bytes */
void ctl2_print_list(struct client_v2_texts list, const char *between);

/* Print the help of a command (NULL: of the program). */
void ctl2_help(const char *name, const struct command *about);

/* The commands. */
int ctl2_auth_disable(struct ctl2 *c);
int ctl2_auth_enable(struct ctl2 *c);
int ctl2_backup(struct ctl2 *c);
int ctl2_cluster_health(struct ctl2 *c);
int ctl2_exec_watch(struct ctl2 *c);
int ctl2_get(struct ctl2 *c);
int ctl2_ls(struct ctl2 *c);
int ctl2_member_add(struct ctl2 *c);
int ctl2_member_list(struct ctl2 *c);
int ctl2_member_remove(struct ctl2 *c);
int ctl2_member_update(struct ctl2 *c);
int ctl2_mk(struct ctl2 *c);
int ctl2_mkdir(struct ctl2 *c);
int ctl2_rm(struct ctl2 *c);
int ctl2_rmdir(struct ctl2 *c);
int ctl2_role_add(struct ctl2 *c);
int ctl2_role_get(struct ctl2 *c);
int ctl2_role_grant(struct ctl2 *c);
int ctl2_role_list(struct ctl2 *c);
int ctl2_role_remove(struct ctl2 *c);
int ctl2_role_revoke(struct ctl2 *c);
int ctl2_set(struct ctl2 *c);
int ctl2_setdir(struct ctl2 *c);
int ctl2_update(struct ctl2 *c);
int ctl2_updatedir(struct ctl2 *c);
int ctl2_user_add(struct ctl2 *c);
int ctl2_user_get(struct ctl2 *c);
int ctl2_user_grant(struct ctl2 *c);
int ctl2_user_list(struct ctl2 *c);
int ctl2_user_passwd(struct ctl2 *c);
int ctl2_user_remove(struct ctl2 *c);
int ctl2_user_revoke(struct ctl2 *c);
int ctl2_watch(struct ctl2 *c);

#endif
