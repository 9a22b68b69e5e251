/* user - the person who logs in: what they are told, and asked.
 *
 * Questions go to the terminal, or to the program $SSH_ASKPASS by ssh(1)'s rules for $DISPLAY and
 * $SSH_ASKPASS_REQUIRE. They block until there is an answer. */
#ifndef MOAT_SSH_CLIENT_USER_H
#define MOAT_SSH_CLIENT_USER_H

#include "core/base/buf.h"

#define USER_ANSWER_MAX 1024 /* bytes, terminating zero included */

struct user {
    void (*notice)(void *arg, const char *line, bool show); /* may be NULL */
    void *arg;
    bool absent; /* BatchMode */
};

/* Line by line. show false: only for -v. */
void user_notify(const struct user *u, bool show, const char *fmt, ...) PRINTF(3, 4);

/* The answer has no line end. False: nobody can be asked, or the question was canceled. */
MUST_USE bool user_ask(const struct user *u, const char *question, bool secret,
                       char answer[USER_ANSWER_MAX]);
MUST_USE bool user_agrees(const struct user *u, const char *question); /* by "yes" */

/* The frame of ssh's gravest warnings, around a title of 57 letters. */
#define USER_ALARM_RULE   "@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@\n"
#define USER_ALARM(title) USER_ALARM_RULE "@" title "@\n" USER_ALARM_RULE

#endif
