#include "server/audit/reader.h"

#include "core/base/text.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

/* A file is not an audit log if none of its first lines is a record. */
#define STRANGERS_MAX 8u

void audit_reader_fini(struct audit_reader *r)
{
    if (r->is_open)
        (void)audit_source_close(&r->source, r->path, NULL);
    audit_lines_fini(&r->lines);
    arena_fini(&r->arena);
    audit_names_fini(&r->files);
}

static void report(struct audit_reader *r, size_t line, const char *what, bool harmless)
{
    r->flaws += !harmless;
    if (r->on_flaw)
        r->on_flaw(r->arg, &(struct audit_flaw){r->path, line, what, harmless});
}

/* ---- One line ---- */

static bool is_chained(const char *previous, struct slice line)
{
    char hash[CHAIN_LOG_HASH_LEN + 1];
    memcpy(hash, previous, strlen(previous) + 1);
    return chain_log_verify_line(hash, line, &(struct slice){0});
}

static bool is_next(struct audit_position last, struct audit_position at)
{
    if (last.part < last.parts)
        return at.index == last.index && at.part == last.part + 1 && at.parts == last.parts;
    return at.index > last.index && at.part == 1;
}

/* Return what is wrong with the line, or NULL. */
static const char *check(const struct audit_reader *r, struct slice line,
                         const struct audit_record *record)
{
    bool is_marker = audit_record_is_marker(record);
    if (!r->begins_file && is_chained(r->hash, line))
        return is_marker || !r->is_in_step || is_next(r->at, record->at)
                   ? NULL
                   : "the line is out of order: it was added, or the lines before it were removed";
    /* Files may have been concatenated, so a rotation can be anywhere. */
    bool begins_chain = r->begins_file || (is_marker && record->follows.n > 0);
    if (!begins_chain || !is_chained("", line))
        return "the hash chain is broken: the line was changed or added, or the lines before it "
               "were removed";
    if (!is_marker)
        return "the file does not begin with a start or gap line: its first lines were removed";
    if (record->follows.n > 0 && record->change.member == r->member &&
        !slice_is(record->follows, r->hash))
        return "the line does not continue the previous file: a rotated file is missing, or the "
               "previous file was changed or lost its last lines";
    return NULL;
}

/* Fail if the first line shows that the file has another known format. */
static enum rc check_format(const struct audit_reader *r, struct slice line, struct err *err)
{
    const char *why;
    if (slice_has_prefix(line, SLICE_LIT("\xff\xfe")) ||
        slice_has_prefix(line, SLICE_LIT("\xfe\xff")))
        why = "was saved as UTF-16; convert it with `iconv -f UTF-16 -t UTF-8`";
    else if (slice_has_prefix(line, SLICE_LIT("\x1f\x8b")))
        why = "is compressed; read it through `gzip -dc`";
    else if (memmem(line.p, line.n, "\"event\":", strlen("\"event\":")) && line.p[0] != '{')
        why = "is the audit log of an SSH hub; read it with `moat hub audit show`";
    else
        return RC_OK;
    return err_set(err, RC_FOREIGN, "%s %s", r->path, why);
}

static enum rc no_records(const struct audit_reader *r, struct err *err)
{
    return err_set(err, RC_FOREIGN,
                   "%s is not the audit log of a moat server, or its lines were reformatted; give "
                   "the file that the server's --audit-log names",
                   r->path);
}

static enum rc take_stranger(struct audit_reader *r, struct slice line, struct err *err)
{
    if (r->records > 0) {
        report(r, r->line, "the line is damaged: it is not a hash followed by a record", false);
        return RC_AGAIN;
    }
    if (r->strangers++ == 0 && check_format(r, line, err) != RC_OK)
        return RC_FOREIGN;
    return r->strangers < STRANGERS_MAX ? RC_AGAIN : no_records(r, err);
}

/* Returns RC_AGAIN if the line holds no record. */
static enum rc take_line(struct audit_reader *r, struct slice line, struct audit_record *out,
                         struct err *err)
{
    struct slice hash = {0};
    struct slice json;
    enum rc rc = RC_OK;
    r->line++;
    line = text_trim_blanks(line);
    if (line.n == 0)
        return RC_AGAIN;
    arena_fini(&r->arena);
    bool is_record = chain_log_split_line(line, &hash, &json) &&
                     audit_record_decode(json, &r->arena, out) == RC_OK;
    const char *flaw = is_record ? check(r, line, out) : NULL;
    if (is_record && r->records++ == 0 && r->strangers > 0)
        report(r, 1, "the line is damaged: it is not a hash followed by a record", false);
    if (flaw)
        report(r, r->line, flaw, false);
    if (is_record) {
        r->at = out->at;
        r->member = audit_record_is_marker(out) ? out->change.member : r->member;
    } else {
        rc = take_stranger(r, line, err);
    }
    if (hash.n > 0) /* so that each following line is checked by itself */
        memcpy(r->hash, hash.p, hash.n);
    r->is_in_step = is_record && !flaw;
    r->begins_file = false;
    return rc;
}

/* An editor may remove the last newline. A crash leaves the beginning of a line, never a whole
 * record with other bytes after it. */
static enum rc take_unfinished_line(struct audit_reader *r, struct slice line,
                                    struct audit_record *out, struct err *err)
{
    struct slice text = text_trim_blanks(line);
    struct slice json;
    bool is_whole = false;
    if (chain_log_split_line(text, &(struct slice){0}, &json))
        is_whole = audit_record_decode(json, &r->arena, out) == RC_OK ||
                   (json.n > 0 &&
                    audit_record_decode(slice_of(json.p, json.n - 1), &r->arena, out) == RC_OK);
    if (is_whole || text.n == 0 || r->records == 0)
        return take_line(r, line, out, err);
    report(r, r->line + 1,
           "ignoring the incomplete last line, which a running server, a crash or a full disk can "
           "cause",
           true);
    return RC_AGAIN;
}

/* ---- Files ---- */

static void begin_file(struct audit_reader *r)
{
    audit_lines_drop(&r->lines);
    r->lines.fd = r->source.fd;
    r->line = 0;
    r->begins_file = true;
}

static enum rc open_next(struct audit_reader *r, struct err *err)
{
    r->path = r->files.v[r->opened++];
    enum rc rc = audit_source_open(&r->source, r->path, err);
    r->is_open = rc == RC_OK;
    r->first[0] = '\0';
    r->was_renamed = false;
    (void)chain_log_was_emptied(r->source.fd, r->first);
    begin_file(r);
    return rc;
}

/* A rename is acted on only after the old file has been read to its end once more. */
static void look_for_rotation(struct audit_reader *r)
{
    struct stat st;
    bool shrank = fstat(r->source.fd, &st) == 0 && st.st_size < lseek(r->source.fd, 0, SEEK_CUR);
    if (chain_log_was_emptied(r->source.fd, r->first) || shrank) {
        (void)lseek(r->source.fd, 0, SEEK_SET);
        begin_file(r);
    }
    r->was_renamed = chain_log_was_renamed(r->source.fd, r->growing);
    r->is_at_end = false;
}

/* Returns RC_END if the file may grow, and otherwise RC_AGAIN or the outcome of its last line. */
static enum rc end_file(struct audit_reader *r, struct audit_record *out, struct err *err)
{
    struct slice rest = audit_lines_rest(&r->lines);
    if (r->lines.rc == RC_IO)
        return err_set(err, RC_IO, "cannot read %s: %s", r->path, strerrordesc_np(errno));
    if (r->lines.rc == RC_LIMIT)
        return err_set(err, RC_LIMIT, "%s:%zu: the line is longer than %u MiB", r->path,
                       r->line + 1, AUDIT_RECORD_MAX >> 20);
    audit_lines_drop(&r->lines);
    bool is_growing = r->growing && r->opened == r->files.n;
    /* The unfinished line is read again, because a restarted server may replace it. */
    if (is_growing && !r->was_renamed &&
        (lseek(r->source.fd, -(off_t)rest.n, SEEK_CUR) >= 0 || r->source.pid > 0)) {
        r->is_at_end = true;
        return RC_END;
    }
    if (is_growing && r->was_renamed)
        audit_names_add(&r->files, r->growing);
    r->is_open = false;
    enum rc rc = audit_source_close(&r->source, r->path, err);
    return rc == RC_OK ? take_unfinished_line(r, rest, out, err) : rc;
}

enum rc audit_reader_next(struct audit_reader *r, struct audit_record *out, struct err *err)
{
    enum rc rc = RC_AGAIN;
    if (r->is_at_end)
        look_for_rotation(r);
    while (rc == RC_AGAIN) {
        struct slice line;
        if (!r->is_open && r->opened == r->files.n) {
            r->growing = NULL; /* a pipe has ended */
            return r->records == 0 && r->strangers > 0 ? no_records(r, err) : RC_END;
        }
        if (!r->is_open && (rc = open_next(r, err)) != RC_OK)
            return rc;
        rc = audit_lines_next(&r->lines, &line) ? take_line(r, line, out, err)
                                                : end_file(r, out, err);
    }
    return rc;
}
