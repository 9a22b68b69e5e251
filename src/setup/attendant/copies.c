/* copies - remembers that a CA directory may lack certificates that another copy has issued. */
#include "core/base/mem.h"
#include "core/os/atomic_file.h"
#include "core/text/shell_quote.h"
#include "pki/ca/foreign.h"
#include "pki/ca/merge.h"
#include "setup/attendant/inner.h"

/* A directory with certificates that the other copy lacks is the one that the other copy's message
 * sends the operator to, so it does not inherit the doubt. */
enum rc copies_merge(struct turn *t, struct merge *m, struct slice record, bool *complete)
{
    struct merge trial = {.ca = m->ca};
    enum rc rc = RC_OK;
    (void)merge_record(&trial, record, AUTHORITY_USER);
    if (trial.has_gap && foreign_record_is_complete(m->ca, record))
        rc = foreign_note_doubt(m->ca->dir, TRUST_UPDATE_RECORD_LOST, t->err);
    if (rc != RC_OK)
        return rc;
    *complete = merge_record(m, record, AUTHORITY_USER);
    return m->rc;
}

enum rc copies_check_current(struct turn *t, struct err *err)
{
    const char *dir = t->a->opt.dir;
    const char *path = turn_printf(t, "%s/" FOREIGN_DOUBT_FILE, dir);
    static const char newer[] = "the members use a newer revocation list";
    AUTO(buf_fini) struct buf text = {0};
    if (!crl_numbers_are_known(t)) {
        (void)!foreign_note_doubt(dir, newer, NULL);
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
                   "found that %s. Switch to the current CA directory, or rotate the CAs. After a "
                   "rotation, or if no other copy has issued certificates, run `rm %s`",
                   dir, arena_string(&t->calls.arena, cause), word);
}
