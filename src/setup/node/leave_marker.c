#include "setup/node/leave_marker.h"

#include "core/os/atomic_file.h"

#include <sys/stat.h>
#include <unistd.h>

#define MARKER_FILE "left" /* beside setup.json, until the directory has a new member */

static const char *marker_path(struct node *n)
{
    return setup_text(n->s, "%s/" MARKER_FILE, n->dir);
}

/* The record grows when a restore or a recovery uses the CA again. */
static struct slice describe_ca(struct node *n, const char *dir)
{
    struct stat st;
    if (!dir || stat(setup_text(n->s, "%s/record", dir), &st) != 0)
        return SLICE_LIT("");
    return slice_str(setup_text(n->s, "%lld %s\n", (long long)st.st_size, dir));
}

enum rc leave_marker_write(struct node *n, const char *unused_ca)
{
    return atomic_file_write(marker_path(n), describe_ca(n, unused_ca), ATOMIC_FILE_PUBLIC,
                             &n->s->err);
}

bool leave_marker_exists(struct node *n)
{
    return access(marker_path(n), F_OK) == 0;
}

bool leave_marker_names_ca(struct node *n, const char *dir)
{
    AUTO(buf_fini) struct buf note = {0};
    return atomic_file_read(marker_path(n), &note, NULL) == RC_OK && note.n > 0 &&
           slice_eq(buf_slice(&note), describe_ca(n, dir));
}

void leave_marker_remove(struct node *n)
{
    (void)unlink(marker_path(n));
}
