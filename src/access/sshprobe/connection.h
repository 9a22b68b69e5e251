/* connection - the probe's SSH connection, as blocking calls. Private to this folder.
 *
 * One request or channel is in use at a time. After the connection is lost or a reply has timed
 * out, `lost` is set and every call returns at once without an answer. */
#ifndef MOAT_ACCESS_SSHPROBE_CONNECTION_H
#define MOAT_ACCESS_SSHPROBE_CONNECTION_H

#include "access/sshprobe/sshprobe.h"
#include "ssh/client/link.h"
#include "ssh/proto/channel.h"
#include "ssh/proto/request.h"

#define CONNECTION_NOTICES_MAX (16u << 10) /* bytes of debug messages kept for one request */

enum server_kind {
    SERVER_OTHER,
    SERVER_OPENSSH,
    SERVER_HUB,
    SERVER_OLD_HUB, /* a hub without the requests of ssh/proto/rights.h */
};

/* The result of one attempt. `detail` is in the report's arena, or static, or NULL. */
struct outcome {
    enum { OUTCOME_DENIED, OUTCOME_ALLOWED, OUTCOME_UNKNOWN } is;
    const char *detail;
    const char *rule; /* the hub's rule that allows a forward, or NULL */
    bool dials;       /* the hub would connect to a real service */
    bool is_disabled; /* sshd refuses this port under every host name */
    bool is_virtual;  /* the listener exists only inside the hub */
};

struct connection {
    const struct sshprobe_options *opt;
    struct probe_report *report;
    struct io_loop *loop;
    struct keyring *keyring;
    struct link *link; /* NULL once it has closed */
    bool ready;
    char *lost; /* why no more answers can be expected, or NULL */
    enum server_kind kind;
    bool strict;           /* the hub runs with --strict-openssh */
    const char *key_line;  /* FILE:LINE of the key's options as sshd reported it, or NULL */
    bool has_command;      /* sshd reported a command= option */
    struct buf notices;    /* debug messages since the last request began */
    uint64_t acknowledged; /* bytes received at the last forced acknowledgment */
    bool replied;
    enum rc reply_rc;
    struct buf reply;
};

/* Log in. On failure c->lost is the message. Call connection_close in either case. */
MUST_USE enum rc connection_open(struct connection *c, const struct sshprobe_options *opt,
                                 struct probe_report *report);
void connection_close(struct connection *c);

/* Run the loop until *done is set, the connection is lost, or ms have passed. Returns *done. */
bool connection_wait(struct connection *c, const bool *done, uint32_t ms);
/* Like connection_wait, for a reply that the server owes. A timeout sets c->lost. */
bool connection_await(struct connection *c, const bool *done);

/* Send a global request and wait for the reply, whose body is left in c->reply. `undo` may be NULL;
 * otherwise it is sent in the same write. Returns RC_OK, RC_PERMISSION or RC_CLOSED. */
enum rc connection_request(struct connection *c, const struct ssh_request *request,
                           const struct ssh_request *undo);
/* Wait until the server has processed everything that was sent. Returns false if it is lost. */
bool connection_sync(struct connection *c);
/* Return true if a debug message since the start of the last request contains the text. */
bool connection_noticed(const struct connection *c, const char *text);

struct opening {
    struct layer *(*opened)(void *arg, struct ssh_channel *channel); /* NULL closes the channel */
    void *arg;
    /* Set by connection_channel. */
    bool answered;
    bool accepted;
    enum ssh_refusal refusal;
    char text[SSH_TEXT_MAX];
};

/* Open a channel. The open is canceled if there is no answer connect_ms after the server has
 * processed it. */
void connection_channel(struct connection *c, const struct ssh_open *open, uint32_t connect_ms,
                        struct opening *o);

/* Return an unknown outcome that explains c->lost. */
struct outcome connection_lost(struct connection *c);

#endif
