/* setup - the options of `moat init` and `moat join`, and their output: progress lines, and a
 * failure with the commands that fix it. */
#ifndef MOAT_SETUP_COMMAND_SETUP_H
#define MOAT_SETUP_COMMAND_SETUP_H

#include "core/base/arena.h"
#include "core/cli/cli.h"
#include "setup/command/output.h"

struct token;

/* An option that was not given leaves the value in a stored plan unchanged. */
struct setup_options {
    const char *name, *address;                       /* NULL unless given */
    const char *dir, *ssh_url, *ssh_id, *ssh_hostkey; /* "" unless given */
    const char *listen;                               /* comma-separated; NULL unless given */
    uint64_t client_port, peer_port;                  /* plan_apply_flags checks the range */
    int64_t leader_priority;
    uint64_t ssh_port;
    bool ssh, has_ssh, has_ssh_port;
    bool behind_nat;
    bool has_ssh_url, has_client_port, has_peer_port, has_behind_nat, has_leader_priority;
};

struct setup {
    struct setup_options options;
    struct cli *cli;           /* used only to repeat the command line in advice */
    const struct token *token; /* NULL unless the command was given one */
    bool has_remote_members;   /* the member needs an address that other machines can reach */
    bool changed;              /* this command has changed the machine or the cluster */
    struct arena arena;        /* holds every string that the setup functions return */
    struct output result;
    struct err err;
    struct buf advice; /* lines that are printed after err */
};

/* Print the failure or the JSON result, free s, and return the exit status. */
int setup_end(struct setup *s, enum rc rc);
void setup_free(struct setup *s); /* without printing */

char *setup_text(struct setup *s, const char *fmt, ...) PRINTF(2, 3);
/* Return the word, quoted for the shell if necessary. */
const char *setup_word(struct setup *s, const char *word);

/* Print a line on standard output at once. Control characters are escaped. */
void setup_say(const char *fmt, ...) PRINTF(1, 2);

/* Add a line to the advice that follows the error message. Control characters are escaped. */
void setup_advise(struct setup *s, const char *fmt, ...) PRINTF(2, 3);
/* Ask a yes-or-no question. Without a terminal, fail and advise --yes. */
MUST_USE enum rc setup_confirm(struct setup *s, const char *question);
/* Forget a failure that the caller has handled. */
void setup_forget(struct setup *s);

/* Return the command line that is running, with `flag` set to `value`. A NULL value adds a boolean
 * flag, and a NULL flag changes nothing. */
const char *setup_command(struct setup *s, const char *flag, const char *value);
/* The same for a list of flags, each followed by its value. The list ends with a NULL flag. */
const char *setup_command_with(struct setup *s, const char *const *pairs);

/* The same without a flag. */
const char *setup_command_without(struct setup *s, const char *flag);

/* Return true if this account can write to a directory, or can create it. */
bool setup_can_write(struct setup *s, const char *dir);
/* Return a path to suggest for a new directory: `name` if the working directory is writable, which
 * it often is not in a container, and otherwise that name in the account's state directory. */
const char *setup_new_dir(struct setup *s, const char *name);

/* Return "PATH.old", or "PATH.old2" and so on: the first of these names that does not exist. */
const char *setup_free_path(struct setup *s, const char *path);

/* Return the path of the running program. */
const char *setup_program(struct setup *s);

/* Describe how far a time, in seconds since 1970, is in the future: "an hour", "12 minutes". */
const char *setup_time_until(struct setup *s, int64_t at_s);

void setup_sleep_ms(unsigned ms);

#endif
