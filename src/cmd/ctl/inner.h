/* inner - the state and helper functions shared by the commands of `moat ctl`. */
#ifndef MOAT_CMD_CTL_INNER_H
#define MOAT_CMD_CTL_INNER_H

#include "cmd/ctl/ctl.h"
#include "cmd/ctl/process.h"
#include "core/base/value.h"
#include "core/cli/input.h"
#include "etcd/client/calls.h"
#include "setup/connect/resolve.h"

/* etcdctl's exit codes (pkg/cobrautl/error.go). */
enum ctl_exit {
    EXIT_OK = 0,
    EXIT_ERROR = 1,
    EXIT_BAD_CONNECTION = 2,
    EXIT_INVALID_INPUT = 3,
    EXIT_BAD_FEATURE = 4,
    EXIT_INTERRUPTED = 5,
    EXIT_BAD_ARGS = 128,
    EXIT_KILLED = 255 /* a child process was killed by a signal (Go's -1) */
};

enum ctl_format { FORMAT_SIMPLE, FORMAT_FIELDS, FORMAT_JSON, FORMAT_PROTOBUF, FORMAT_TABLE };

struct ctl;

struct ctl_command {
    struct command is;
    /* Runs the command and returns the exit status. NULL if the command only groups subcommands. */
    int (*run)(struct ctl *ctl);
};
extern const struct ctl_command ctl_commands[];
extern const size_t ctl_commands_n;

struct ctl {
    const struct ctl_caller *caller;
    struct cli *cli;
    const struct ctl_command *command;
    struct flag_values *flags; /* cli owns flags and the strings in args */
    struct flag_args args;
    struct connect_choice choice;     /* set by ctl_setup */
    struct connect_settings settings; /* set by ctl_setup */
    bool all_members;                 /* the command contacts every member */
    bool directory_explained;         /* the user has been told where the settings came from */
    bool offline;                     /* the command works on files, and needs no server */
    bool patient;                     /* the command keeps running while the SSH host is down */
    enum ctl_format format;
    bool hex;
    bool value_only;    /* --print-value-only */
    uint64_t member_id; /* ID of the member that the command changes */
    struct blocking_loop loop;
    struct calls calls;      /* the client, and the status of the last failed call */
    struct input input;      /* standard input, for commands that read it line by line */
    struct arena arena;      /* holds requests and responses until the command ends */
    void (*tick)(void *arg); /* called after each wait in ctl_exec; may be NULL */
    void *tick_arg;
};

/* Print an extra explanation that the original etcdctl would not print. Does nothing if the program
 * was invoked as etcdctl. */
void ctl_explain(const struct ctl *ctl, const char *fmt, ...) PRINTF(2, 3);

/* Read the options and environment variables common to all commands, including the connection
 * settings. If the program runs as `moat ctl`, settings that are not given are read from the client
 * directory. Returns EXIT_OK, or an exit code after printing the error. */
int ctl_setup(struct ctl *ctl);
/* Call ctl_setup, then create an authenticated client in ctl->calls.client. Returns EXIT_OK, or an
 * exit code after printing the error. */
int ctl_connect(struct ctl *ctl);

/* Create a client for the given endpoints with the command's settings. On failure, print the error,
 * set *code to the exit code and return NULL. */
struct client *ctl_client(struct ctl *ctl, const struct slice *endpoints, size_t n, int *code);

/* Create a TLS context from the command's settings, for fetching HTTPS pages such as /metrics. On
 * failure, return NULL with the reason in err. */
struct tls *ctl_page_tls(const struct ctl *ctl, struct err *err);

/* Like ctl_client, but with the given settings. */
struct client *ctl_client_as(struct ctl *ctl, const struct connect_settings *who, int *code);
/* If a user is given without a password or token, split "name:password" into its parts. If there is
 * no colon, prompt for the password. */
int ctl_split_user(struct ctl *ctl, const char *prompt, struct connect_settings *who);

/* Return the deadline for a call that starts now, according to --command-timeout. */
uint64_t ctl_deadline(const struct ctl *ctl);

/* Make a unary call on ctl->calls.client, limited by --command-timeout. A failure is stored in
 * ctl->calls.status and is not printed. */
MUST_USE enum rc ctl_try(struct ctl *ctl, enum wire_method_id m, const void *request,
                         void *response);
MUST_USE enum rc ctl_try_until(struct ctl *ctl, uint64_t deadline_ns, enum wire_method_id m,
                               const void *request, void *response);
/* Like ctl_try, but print a failure. Returns EXIT_OK or EXIT_ERROR. */
int ctl_call(struct ctl *ctl, enum wire_method_id m, const void *request, void *response);
/* Like ctl_call, but without a deadline, because etcdctl has none for some calls. */
int ctl_call_no_deadline(struct ctl *ctl, enum wire_method_id m, const void *request,
                         void *response);
/* Print the error in ctl->calls.status and return `code`. If `around` is not NULL, print `around`
 * with its %s replaced by the error. */
int ctl_call_failed(struct ctl *ctl, int code, const char *around);

struct slice ctl_arg(const struct ctl *ctl, size_t i);
int ctl_lease_arg(const char *text, int64_t *id); /* parses a hexadecimal lease ID */
/* Parse a numeric argument. Accepts Go's integer syntax, and also the more lenient syntax that
 * value_int accepts for `unit`. On failure, err contains Go's error message. */
MUST_USE enum rc ctl_number_arg(const char *text, enum value_unit unit, int64_t *out,
                                struct err *err);

/* Build the request of get, put or del from the options and arguments. txn also uses these
 * functions for its operations. */
int ctl_get_request(struct ctl *ctl, struct pb_range_request *out);
int ctl_put_request(struct ctl *ctl, struct pb_put_request *out);
int ctl_del_request(struct ctl *ctl, struct pb_delete_range_request *out);

int ctl_consistency(const char *text, bool *serializable);

/* Prompt for a password on the terminal, without echo. In a script, read a line from standard input
 * instead; prompt may then be NULL. */
int ctl_ask_password(struct ctl *ctl, const char *prompt, struct slice *out);
/* Read a password from the next line of standard input, which must contain one word. */
int ctl_read_password(struct ctl *ctl, struct slice *out);

/* The servers of a command that contacts each one (targets.c). */
struct ctl_targets {
    const struct slice *urls;
    size_t n;
    size_t directory_n; /* how many of the first URLs are from the client directory */
    bool has_outbound;  /* the outbound members have been added */
};
/* List the client URLs of all members with --cluster, and otherwise the endpoints. On failure,
 * print the error and return an exit code. */
int ctl_targets_list(struct ctl *ctl, struct ctl_targets *out);
/* Call this when target i has answered ctl->calls.client. It may change the later targets: a client
 * directory lacks the outbound members of other machines, so they are added. */
void ctl_targets_answered(struct ctl *ctl, struct ctl_targets *t, size_t i);

int ctl_print_role(const struct ctl *ctl, struct slice name,
                   const struct pb_auth_role_get_response *r);

/* Run a program with additional environment variables (a NULL-terminated list of "K=V"), while the
 * event loop and ctl->tick keep running. Fails if the program cannot be started or does not exit
 * with status 0. err then has Go's message, and *status is the exit code to use. */
MUST_USE enum rc ctl_exec(struct ctl *ctl, char *const *argv, char *const *more, int *status,
                          struct err *err);

/* Make SIGINT and SIGTERM interrupt calls and waits instead of terminating the process. Returns a
 * descriptor, owned by the event loop, that becomes readable when either signal arrives. */
int ctl_catch_stop(struct ctl *ctl);
/* Return whether SIGINT or SIGTERM has arrived, and clear the pending signal, so that RPCs are not
 * interrupted again until the next signal. */
bool ctl_take_stop(struct ctl *ctl);

/* One function for each command. Each returns the exit status. */
int cmd_get(struct ctl *ctl);
int cmd_put(struct ctl *ctl);
int cmd_del(struct ctl *ctl);
int cmd_txn(struct ctl *ctl);
int cmd_compaction(struct ctl *ctl);
int cmd_watch(struct ctl *ctl);
int cmd_lease_grant(struct ctl *ctl);
int cmd_lease_revoke(struct ctl *ctl);
int cmd_lease_timetolive(struct ctl *ctl);
int cmd_lease_list(struct ctl *ctl);
int cmd_lease_keep_alive(struct ctl *ctl);
int cmd_member_add(struct ctl *ctl);
int cmd_member_remove(struct ctl *ctl);
int cmd_member_update(struct ctl *ctl);
int cmd_member_list(struct ctl *ctl);
int cmd_member_promote(struct ctl *ctl);
int cmd_member_top(struct ctl *ctl);
int cmd_endpoint_health(struct ctl *ctl);
int cmd_endpoint_status(struct ctl *ctl);
int cmd_endpoint_hashkv(struct ctl *ctl);
int cmd_alarm_disarm(struct ctl *ctl);
int cmd_alarm_list(struct ctl *ctl);
int cmd_defrag(struct ctl *ctl);
int cmd_move_leader(struct ctl *ctl);
int cmd_downgrade_validate(struct ctl *ctl);
int cmd_downgrade_enable(struct ctl *ctl);
int cmd_downgrade_cancel(struct ctl *ctl);
int cmd_snapshot_save(struct ctl *ctl);
int cmd_offline(struct ctl *ctl);
int cmd_lock(struct ctl *ctl);
int cmd_elect(struct ctl *ctl);
int cmd_auth_enable(struct ctl *ctl);
int cmd_auth_disable(struct ctl *ctl);
int cmd_auth_status(struct ctl *ctl);
int cmd_user_add(struct ctl *ctl);
int cmd_user_delete(struct ctl *ctl);
int cmd_user_get(struct ctl *ctl);
int cmd_user_list(struct ctl *ctl);
int cmd_user_passwd(struct ctl *ctl);
int cmd_user_grant_role(struct ctl *ctl);
int cmd_user_revoke_role(struct ctl *ctl);
int cmd_role_add(struct ctl *ctl);
int cmd_role_delete(struct ctl *ctl);
int cmd_role_get(struct ctl *ctl);
int cmd_role_list(struct ctl *ctl);
int cmd_role_grant_permission(struct ctl *ctl);
int cmd_role_revoke_permission(struct ctl *ctl);
int cmd_level(struct ctl *ctl);
int cmd_limits(struct ctl *ctl);
int cmd_du(struct ctl *ctl);
int cmd_top(struct ctl *ctl);
int cmd_web(struct ctl *ctl);
int cmd_check_perf(struct ctl *ctl);
int cmd_check_datascale(struct ctl *ctl);
int cmd_make_mirror(struct ctl *ctl);
int cmd_completion(struct ctl *ctl);
int cmd_empty(struct ctl *ctl);
int cmd_env(struct ctl *ctl);
int cmd_options(struct ctl *ctl);
int cmd_version(struct ctl *ctl);
int cmd_help(struct ctl *ctl);

#endif
