/* direct - opens a direct-tcpip or direct-streamlocal channel, and retries loopback addresses under
 * their other names.
 *
 * OpenSSH's permitopen treats localhost, 127.0.0.1 and ::1 as three different hosts, and its
 * refusal does not mention this. If the server prohibits one of them, the other two are tried. No
 * other host is ever substituted. */
#ifndef MOAT_SSH_CLIENT_DIRECT_H
#define MOAT_SSH_CLIENT_DIRECT_H

#include "ssh/proto/channel.h"

enum direct_names {
    DIRECT_LITERAL, /* try only the given name, as ssh does */
    /* try the other loopback names only to report which one the server would accept */
    DIRECT_EXPLAIN,
    DIRECT_TRY, /* use the first name that the server accepts */
};

struct direct;

struct direct_options { /* direct_open copies these options. */
    struct address addr;
    struct address origin; /* the originator's address; 127.0.0.1 if its name is empty */
    enum direct_names names;
    void *arg;
    /* Exactly one of `opened` and `refused` is called, once. `accepted` is the address under the
     * name that worked. `note` is a message for the user if that name differs from the requested
     * one, and otherwise NULL. */
    struct layer *(*opened)(void *arg, struct ssh_channel *c, const struct address *accepted,
                            const char *note);
    /* Called if the open fails. `text` is the server's message without the details that a hub
     * appends. `why` is one line for the user: Go's wording, such as "ssh: rejected:
     * administratively prohibited (open failed)", followed by the cause and the fix. */
    void (*refused)(void *arg, enum ssh_refusal refusal, const char *text, const char *why);
};

struct direct *direct_open(struct ssh_session *s, const struct direct_options *opt);
/* Cancel a pending open, so that neither callback is called. */
void direct_cancel(struct direct *d);

#endif
