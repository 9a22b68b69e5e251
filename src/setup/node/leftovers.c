#include "setup/node/leftovers.h"

#include "core/os/atomic_file.h"
#include "setup/node/store.h"

#include <sys/stat.h>
#include <unistd.h>

static const char *note_path(struct node *n)
{
    return setup_text(n->s, "%s/" LEFTOVERS_FILE, n->dir);
}

/* The record grows when a restore or a recovery uses the CA again. */
static struct slice describe_ca(struct node *n, const char *dir)
{
    struct stat st;
    if (!dir || stat(setup_text(n->s, "%s/record", dir), &st) != 0)
        return SLICE_LIT("");
    return slice_str(setup_text(n->s, "%lld %s\n", (long long)st.st_size, dir));
}

enum rc leftovers_note(struct node *n, const char *unused_ca)
{
    return atomic_file_write(note_path(n), describe_ca(n, unused_ca), ATOMIC_FILE_PUBLIC,
                             &n->s->err);
}

bool leftovers_exist(struct node *n)
{
    return access(note_path(n), F_OK) == 0;
}

enum rc leftovers_set_ca_aside(struct node *n, const char *dir)
{
    AUTO(buf_fini) struct buf note = {0};
    bool unused = atomic_file_read(note_path(n), &note, NULL) == RC_OK && note.n > 0 &&
                  slice_eq(buf_slice(&note), describe_ca(n, dir));
    return unused ? store_set_aside(n, dir) : RC_OK;
}
