/* decide - what sshd's settings allow, and which lines the administrator must add.
 *
 * `settings` is the text that `sshd -T` has printed, and `drop_in` is the text of moat's file in
 * sshd_config.d. Any text is accepted. A missing keyword restricts nothing, because sshd prints no
 * line for an empty list or for a feature that it lacks.
 *
 * These functions do no I/O. The strings in their results are constants or belong to the arena. */
#ifndef MOAT_SETUP_SSHD_DECIDE_H
#define MOAT_SETUP_SSHD_DECIDE_H

#include "core/base/arena.h"
#include "ssh/config/lines.h"

#define SSHD_LINES_MAX 11 /* the number of keywords that can keep the account out */

/* One line of sshd_config. */
struct sshd_line {
    const char *keyword, *value;
};

struct sshd_lines {
    struct sshd_line v[SSHD_LINES_MAX];
    size_t n;
};

enum sshd_verdict {
    SSHD_ADMITS,          /* the account can log in and forward, with the drop-in's restrictions */
    SSHD_IGNORES_DROP_IN, /* an earlier Match block sets one of the drop-in's keywords */
    SSHD_KEEPS_OUT        /* the administrator's settings prevent the login or the forwarding */
};

struct sshd_login {
    enum sshd_verdict verdict;
    struct sshd_lines causes; /* the settings in effect; with SSHD_IGNORES_DROP_IN only the first */
    /* With SSHD_KEEPS_OUT: the lines of a Match block that admits the account. */
    struct sshd_lines exceptions;
    bool lifts_address_limit; /* an exception replaces an AllowUsers list that names addresses */
};

/* Decide whether the account can log in from an IP address. `settings` are those for that login,
 * in a configuration that includes the drop-in. */
struct sshd_login sshd_decide_login(const char *settings, const char *drop_in, const char *address,
                                    struct arena *arena);

/* Return true if this line would replace a value of the drop-in, if sshd read the line first. */
bool sshd_decide_conflict(const char *drop_in, const char *keyword,
                          const struct sshconf_setting *line, struct arena *arena);

/* Return the administrator's limits on forwarding that the drop-in replaces for the account.
 * `settings` are the account's settings without the drop-in. */
struct sshd_lines sshd_decide_replaced_limits(const char *settings, const char *drop_in,
                                              struct arena *arena);

/* Return the line that makes sshd listen on an IP address and a port. With socket activation, the
 * line belongs in the socket unit, and `settings` is ignored. */
struct sshd_line sshd_decide_listen_line(const char *settings, const char *address, unsigned port,
                                         bool activated, struct arena *arena);

/* Return the line that adds one of moat's algorithms to sshd's list. `mismatch` is the error of the
 * failed negotiation. The keyword is NULL if no setting helps. */
struct sshd_line sshd_decide_algorithm_line(const char *settings, const char *mismatch,
                                            struct arena *arena);

/* Return the first of sshd's sockets that a reload would close, or NULL. `bound` has the
 * "HOST:PORT" of each socket, separated by spaces. */
const char *sshd_decide_closed_socket(const char *settings, struct slice bound,
                                      struct arena *arena);

/* Return the paths of the HostKey files, as a NULL-terminated array. */
const char *const *sshd_decide_host_key_files(const char *settings, struct arena *arena);

#endif
