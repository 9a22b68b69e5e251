/* bastion - an SSH host through which all dials of a loop go (net/io/dial.h), with no local port.
 *
 * Each dial becomes a channel, and names and addresses mean what they mean there. One session
 * carries them all. It is made when a dial needs it, and so again after it was lost: whoever
 * survives a lost connection survives a lost session. Notes for the user go to the loop's log, or
 * without one to standard error. */
#ifndef MOAT_SSH_CLIENT_BASTION_H
#define MOAT_SSH_CLIENT_BASTION_H

#include "core/cli/flags.h"
#include "net/io/loop.h"
#include "ssh/client/url.h"

/* After a key was refused, ours or the host's, dials fail at once for so long: servers shut out a
 * client that keeps trying. */
#define BASTION_BACKOFF_MS 10000u

struct bastion_options {   /* their texts are borrowed for bastion_open */
    struct tunnel_url url; /* url.url NULL: dials stay as they are */
    const char *command;   /* such as "ssh": it is run with -W for each dial; NULL or "": none */
    bool try_names;        /* the other names of the loopback interface (ssh/client/direct.h) */
    bool unattended;       /* nobody is asked for a passphrase */
};

/* clang-format off */
#define SSH_URL_FLAGS                                                                              \
    {"ssh-hostkey", FLAG_STRING, NULL, "public key of the SSH host (default: use known_hosts)"},   \
    {"ssh-id", FLAG_STRING, NULL, "private key file (default: the SSH agent and ~/.ssh)"},         \
    {"ssh-try-loopback-names", FLAG_BOOL, "true",                                                  \
     "if SSH rejects a loopback name, try localhost, 127.0.0.1, ::1"},                             \
    {"ssh-url", FLAG_STRING, NULL, "connect through SSH host [user@]host[:port][?hostkey=KEY]"}
#define BASTION_FLAGS                                                                              \
    {"ssh-command", FLAG_STRING, NULL, "use this program (such as ssh), not the built-in client"}, \
    SSH_URL_FLAGS
/* clang-format on */

/* From a command that has these flags. */
struct bastion_options bastion_options_of(const struct flag_values *flags);

/* The loop owns the bastion. Unless it is unattended, the loop is a command's, and is run until
 * the first login is through; what err has no room for is printed before. RC_INVALID: an option is
 * wrong. */
MUST_USE enum rc bastion_open(struct io_loop *loop, const struct bastion_options *opt,
                              struct err *err);

#endif
