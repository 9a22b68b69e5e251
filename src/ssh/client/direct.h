/* direct - opens a channel to a place beyond the server, by whichever name the server accepts.
 *
 * To OpenSSH's permitopen, localhost, 127.0.0.1 and ::1 are three hosts, and its refusal does not
 * say so. Where one of them is prohibited, the other two are tried. No other host is ever asked
 * for than the one that was named. */
#ifndef MOAT_SSH_CLIENT_DIRECT_H
#define MOAT_SSH_CLIENT_DIRECT_H

#include "ssh/proto/channel.h"

enum direct_names {
    DIRECT_LITERAL, /* no other name is tried, as by ssh */
    DIRECT_EXPLAIN, /* only to tell in the refusal which one the server would accept */
    DIRECT_TRY,     /* the first that it accepts is used */
};

struct direct;

struct direct_options { /* copied */
    struct address addr;
    struct address origin; /* without a name: 127.0.0.1 */
    enum direct_names names;
    void *arg;
    /* One of the two is called, once, as an ssh_opener's. `accepted` is the place by the name that
     * worked; `note` a sentence for the user if that is another name, else NULL. */
    struct layer *(*opened)(void *arg, struct ssh_channel *c, const struct address *accepted,
                            const char *note);
    /* `text` is the server's, less what a hub adds. `why` is one line for the user: "ssh: rejected:
     * administratively prohibited (open failed)", as Go says it, then the cause and what to do. */
    void (*refused)(void *arg, enum ssh_refusal refusal, const char *text, const char *why);
};

struct direct *direct_open(struct ssh_session *s, const struct direct_options *opt);
void direct_cancel(struct direct *d); /* before either call; then there is none */

#endif
