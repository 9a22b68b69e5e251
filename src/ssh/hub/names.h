/* names - the file that records which key owns which tunnel endpoint
 * (docs/internals/formats/hub.md).
 *
 * Changes are appended. A change survives a process crash as soon as it is written, and a power
 * failure once it is synced. The sync runs on a thread, so a slow disk does not delay any
 * tunnel. */
#ifndef MOAT_SSH_HUB_NAMES_H
#define MOAT_SSH_HUB_NAMES_H

#include "core/base/buf.h"
#include "core/text/address.h"
#include "net/io/loop.h"

#define NAMES_FILE "names"
/* the names file is rewritten when it has more lines than twice the number of tunnel endpoints plus
 * this number */
#define NAMES_STALE_MAX 1024u

/* One tunnel endpoint in the names file, with everything needed to authorize its remote forward
 * again while the key that owns it is not connected. */
struct name {
    const char *account;
    struct address addr;
    const char *owner; /* fingerprint of the key that owns the tunnel endpoint */
    const char *ca;    /* fingerprint of the CA, or "" for a plain key */
    const char *host;  /* the listen host as the client wrote it, or the socket's path */
    bool picked;       /* the hub allocated the port */
    const char *address, *local_address;
    uint16_t local_port;
    struct slice blob; /* the key or certificate that owns the tunnel endpoint */
    const char *file;  /* the file that authorized the key; NULL if unknown */
};

struct names;

/* Called for each change in the file, in order. If `taken` is false, the name was released, and
 * only `account` and `addr` are set. */
typedef void names_visit(void *arg, const struct name *name, bool taken);

/* Parse a names file. A last line without a newline is an interrupted write and is ignored. Returns
 * RC_VERSION for an unsupported format, and RC_CORRUPT for a damaged file. */
MUST_USE enum rc names_parse(struct slice text, names_visit *visit, void *arg, struct err *err);
/* Parse one line, which must include its newline. */
bool names_parse_line(struct slice text, names_visit *visit, void *arg);
/* Append one line of the names file. */
void names_format(const struct name *name, bool taken, struct buf *out);
/* Split a line at its tabs, in place. Returns false unless it has exactly n fields. */
MUST_USE bool names_split(char *line, char **fields, size_t n);

/* Read the names file in the directory `dir`; the caller keeps that descriptor. The file must be
 * rewritten before the first append (see names_are_stale). */
MUST_USE enum rc names_open(struct io_loop *loop, int dir, names_visit *visit, void *arg,
                            struct names **out, struct err *err);
void names_close(struct names *f);

/* Return true if the names file must be rewritten with the lines of all n current tunnel endpoints.
 * After a failed write this is true, and appends fail until the file is replaced. */
bool names_are_stale(const struct names *f, size_t n);
MUST_USE enum rc names_append(struct names *f, struct slice line);
MUST_USE enum rc names_replace(struct names *f, struct slice lines, size_t n);
/* Like names_replace, but in the background, for a file that is still writable. Lines appended in
 * the meantime are carried over. Takes ownership of `lines`. On failure the old file stays. */
void names_compact(struct names *f, struct buf lines, size_t n);
/* Return true if no write has failed since the file was last replaced. */
bool names_are_writable(const struct names *f);

#endif
