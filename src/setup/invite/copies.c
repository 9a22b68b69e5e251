/* copies - remembers what a CA directory has learned about other copies of itself.
 *
 * Publishing replaces what the cluster has from another copy. Without these files, a later
 * revocation could no longer notice that it misses certificates. */
#include "core/base/mem.h"
#include "core/os/atomic_file.h"
#include "core/text/shell_quote.h"
#include "pki/ca/merge.h"
#include "setup/invite/inner.h"

#define SKIPPED_FILE "record-of-copies"
#define DOUBT_FILE   "maybe-outdated"

enum rc copies_merge(struct step *s, struct merge *m, struct slice record, bool *complete)
{
    const char *path = step_printf(s, "%s/" SKIPPED_FILE, s->a->opt.dir);
    AUTO(buf_fini) struct buf skipped = {0};
    struct err why = {0};
    enum rc rc = atomic_file_read_large(path, CHAIN_LOG_BYTES_MAX, &skipped, &why);
    if (rc != RC_OK && rc != RC_NOT_FOUND)
        return err_set(s->err, rc, "%s", why.text);
    size_t known = skipped.n;
    if (m->revoking)
        (void)merge_record(m, buf_slice(&skipped), AUTHORITY_USER);
    m->skipped = &skipped;
    *complete = merge_record(m, record, AUTHORITY_USER);
    m->skipped = NULL;
    if (m->rc != RC_OK || !m->write || skipped.n == known)
        return m->rc;
    return atomic_file_write(path, buf_slice(&skipped), ATOMIC_FILE_PUBLIC, s->err);
}

enum rc copies_note_doubt(struct step *s, const char *cause, struct err *err)
{
    return atomic_file_write(step_printf(s, "%s/" DOUBT_FILE, s->a->opt.dir),
                             slice_str(step_printf(s, "%s\n", cause)), ATOMIC_FILE_PUBLIC, err);
}

enum rc copies_check_current(struct step *s, struct err *err)
{
    const char *dir = s->a->opt.dir;
    const char *path = step_printf(s, "%s/" DOUBT_FILE, dir);
    static const char newer[] = "the members use a newer revocation list";
    AUTO(buf_fini) struct buf text = {0};
    if (!crl_numbers_are_known(s)) {
        (void)!copies_note_doubt(s, newer, NULL);
        return err_set(err, RC_FOREIGN,
                       "the revocation may be incomplete, because %s is an outdated copy: %s. "
                       "Switch to the current CA directory, or get it with `moat pki recover "
                       "--recovery-key FILE` on a member",
                       dir, newer);
    }
    if (atomic_file_read(path, &text, NULL) == RC_NOT_FOUND)
        return RC_OK;
    AUTO(mem_free_at) char *word = shell_word(path);
    struct slice rest = buf_slice(&text);
    const struct slice cause = slice_take_until(&rest, '\n');
    return err_set(err, RC_FOREIGN,
                   "the revocation may be incomplete, because %s may be an outdated copy: it has "
                   "found that %s. Switch to the current CA directory, or, if no other copy has "
                   "issued certificates, run `rm %s`",
                   dir, arena_string(&s->calls.arena, cause), word);
}
