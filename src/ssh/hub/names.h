/* names - the file that says which key owns which endpoint (docs/internals/formats/hub.md).
 *
 * Changes are appended. One outlives the process as soon as it is written, and a loss of power a
 * moment later: it is synced on a thread, so that a slow disk holds up no tunnel. */
#ifndef MOAT_SSH_HUB_NAMES_H
#define MOAT_SSH_HUB_NAMES_H

#include "core/base/buf.h"
#include "core/text/address.h"
#include "net/io/loop.h"

#define NAMES_FILE      "names"
#define NAMES_STALE_MAX 1024u /* lines beyond twice the names; then the file is written anew */

/* With all that it takes to judge the owner's request again while it is away. */
struct name {
    const char *account;
    struct address addr;
    const char *owner; /* fingerprints */
    const char *ca;    /* "": none */
    const char *host;  /* as the owner spelled it; of a socket, the path */
    bool picked;       /* the hub has chosen the port */
    const char *address, *local_address;
    uint16_t local_port;
    struct slice blob; /* the owner's key or certificate */
};

struct names;

/* Told of each change, in their order. Of a name that is freed only account and place are set. */
typedef void names_visit(void *arg, const struct name *name, bool taken);

/* A last line without its end was cut off, and is passed over. RC_VERSION, RC_CORRUPT. */
MUST_USE enum rc names_parse(struct slice text, names_visit *visit, void *arg, struct err *err);
bool names_parse_line(struct slice text, names_visit *visit, void *arg); /* with its end */
void names_format(const struct name *name, bool taken, struct buf *out); /* appends a line */
/* Cut a line at its tabs. False: it has not n fields. */
MUST_USE bool names_split(char *line, char **fields, size_t n);

/* Read the file in that directory, which stays the caller's. It is stale then. */
MUST_USE enum rc names_open(struct io_loop *loop, int dir, names_visit *visit, void *arg,
                            struct names **out, struct err *err);
void names_close(struct names *f);

/* A stale file is to be replaced by the lines of all n names. A
 * failure to write leaves it stale, and appends fail until then. */
bool names_are_stale(const struct names *f, size_t n);
MUST_USE enum rc names_append(struct names *f, struct slice line);
MUST_USE enum rc names_replace(struct names *f, struct slice lines, size_t n);
/* The same for a file that still works, without waiting for the disk: appends go on meanwhile, and
 * are carried over. Takes over `lines`. If it fails, the old file stays. */
void names_compact(struct names *f, struct buf lines, size_t n);
bool names_are_writable(
    const struct names *f); /* no write has failed since the file was replaced */

#endif
