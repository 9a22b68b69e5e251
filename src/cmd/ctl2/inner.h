/* inner - the state and helper functions shared by the v2 etcdctl commands. */
#ifndef MOAT_CMD_CTL2_INNER_H
#define MOAT_CMD_CTL2_INNER_H

#include "cmd/ctl2/ctl2.h"
#include "core/cli/input.h"
#include "etcd/client/v2_keys.h"
#include "etcd/client/v2_members.h"

#define CTL2_VERSION      "3.4.23"
#define CTL2_ENDPOINTS    "http://127.0.0.1:2379,http://127.0.0.1:4001"
#define CTL2_VALUE_MAX    (16u << 20) /* Maximum bytes in a value read from standard input. */
#define CTL2_PASSWORD_MAX 1024u       /* Maximum bytes in a password entered at a prompt. */
/* Maximum number of programs that exec-watch runs at once. Further events wait. */
#define CTL2_PROGRAMS_MAX 256u

/* etcdctl's exit codes (ctlv2/command/error.go). */
enum ctl2_exit {
    EXIT2_OK = 0,
    EXIT2_ERROR = 1, /* a usage error, or any failure of a member, user or role command */
    EXIT2_BAD_CONNECTION = 2,
    EXIT2_NO_TOPIC = 3, /* an unknown command */
    EXIT2_SERVER_ERROR = 4,
    EXIT2_NOT_HEALTHY = 5
};

struct ctl2;

struct ctl2_command {
    struct command is;
    size_t takes; /* maximum number of arguments that the command uses */
    /* Runs the command and returns the exit status. NULL if the command only groups subcommands. */
    int (*run)(struct ctl2 *c);
};

/* A parsed command line. After an error, it holds the part that could be parsed. */
struct ctl2_line {
    const struct ctl2_command *command; /* NULL if no command was found */
    struct flag_values flags;           /* both global options and the command's options */
    struct flag_args args;
    const char *unknown; /* the word given as a command, if there is no such command */
    struct err wrong;    /* the error, if an option is invalid */
};

void ctl2_line_read(int argc, char **argv, struct ctl2_line *out);
void ctl2_line_fini(struct ctl2_line *line);

struct ctl2 {
    const char *name;
    struct ctl2_line line;
    struct flag_values *flags; /* points to line.flags */
    char *const *args;
    size_t args_n;
    struct blocking_loop loop;
    struct client_v2_options options;
    struct client_v2 *client;
    struct client_v2_failure failure; /* details of the last failed call */
    struct input input;
    struct arena arena; /* freed when the command ends */
};

/* Functions that return an int return EXIT2_OK, or an exit code after printing the error. */

/* Create c->client. If `sync` is true and --no-sync is not given, also ask the cluster for its
 * endpoints. */
int ctl2_connect(struct ctl2 *c, bool sync);
/* Create the TLS context in c->options.tls if url uses TLS. */
int ctl2_prepare_tls(struct ctl2 *c, const char *url);
/* Print the endpoints if --debug is given. */
void ctl2_show_endpoints(const struct ctl2 *c);
/* Return the parameters for calls that start now, with a deadline from --total-timeout. */
struct client_v2_members_call ctl2_asking(struct ctl2 *c);
/* Prompt for a password on the terminal, without echo. In a script, read a line from standard input
 * instead. */
int ctl2_ask_password(struct ctl2 *c, const char *prompt, struct slice *out);

/* Print a line to standard error, and return code. */
int ctl2_print_error(int code, const char *fmt, ...) PRINTF(2, 3);
/* Return whether the program was invoked as etcdctl. If so, moat adds no messages of its own. */
bool ctl2_is_etcdctl(const struct ctl2 *c);
/* Print c->failure in the format of the key commands, and return code. */
int ctl2_error(const struct ctl2 *c, int code);
/* Print `before` and then c->failure, in the format of the member, user and role commands. Returns
 * EXIT2_ERROR. */
int ctl2_failed(const struct ctl2 *c, const char *before);

/* v3_hint.c: return whether this account has the client directory of a cluster. */
bool ctl2_is_enrolled(void);
/* Print the v3 command that is closest to the command line. */
void ctl2_suggest_v3(const struct ctl2 *c);

/* Print a response in the format selected by --output. */
void ctl2_print_event(const struct ctl2 *c, const struct client_v2_event *e);
bool ctl2_is_simple(const struct ctl2 *c);
void ctl2_print_line(struct slice text); /* text may contain any bytes */
void ctl2_print_list(struct client_v2_texts list, const char *between);

/* Print the help for a command, or for the whole program if `about` is NULL. */
void ctl2_help(const char *name, const struct command *about);

/* One function for each command. Each returns the exit status. */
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
