/* user - messages and prompts for the person who is logging in.
 *
 * Prompts go to the terminal, or to the $SSH_ASKPASS program under ssh(1)'s rules for $DISPLAY and
 * $SSH_ASKPASS_REQUIRE. A prompt blocks until it is answered. */
#ifndef MOAT_SSH_CLIENT_USER_H
#define MOAT_SSH_CLIENT_USER_H

#include "core/base/buf.h"

/* maximum size of the user's answer to a prompt, including the terminating NUL */
#define USER_ANSWER_MAX 1024

struct user {
    void (*notice)(void *arg, const char *line, bool show); /* may be NULL */
    void *arg;
    bool absent; /* BatchMode: never prompt */
};

/* Pass a message to the `notice` callback, one line at a time. If `show` is false, the message is
 * printed only with -v. */
void user_notify(const struct user *u, bool show, const char *fmt, ...) PRINTF(3, 4);

/* Prompt the user and store the answer without its newline. Returns false if prompting is
 * impossible or the user canceled. */
MUST_USE bool user_ask(const struct user *u, const char *question, bool secret,
                       char answer[USER_ANSWER_MAX]);
/* Prompt the user, and return true if the answer is "yes". */
MUST_USE bool user_agrees(const struct user *u, const char *question);

/* The banner of @ signs that ssh prints around severe warnings. The title must be 57 characters
 * long. */
#define USER_ALARM_RULE   "@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@\n"
#define USER_ALARM(title) USER_ALARM_RULE "@" title "@\n" USER_ALARM_RULE

#endif
