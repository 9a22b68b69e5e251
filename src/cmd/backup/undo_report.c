#include "cmd/backup/undo_report.h"

#include "cmd/backup/bytes.h"
#include "core/cli/cli.h"
#include "core/text/gotext.h"

#include <inttypes.h>

static const struct {
    const char *word;    /* in JSON */
    const char *skipped; /* why the key is not written, or NULL */
} states[UNDO_STATES] = {
    [UNDO_PENDING] = {"pending", NULL},
    [UNDO_WRITTEN] = {"written", NULL},
    [UNDO_LEASE_ENDED] = {"lease-ended", "its lease has expired or was revoked"},
    [UNDO_CONFLICT] = {"conflict", "it has changed since the comparison"},
    [UNDO_TOO_LARGE] = {"too-large", "it exceeds the cluster's --max-request-bytes"},
};

static const char *keys_word(uint64_t n)
{
    return n == 1 ? "key" : "keys";
}

static void append_value(const struct undo_report *r, struct slice value, size_t size,
                         struct buf *out)
{
    if (r->values)
        go_quote(value, out);
    else
        go_size(size, out);
}

static void append_pending(const struct undo_report *r, const struct undo_change *c,
                           struct buf *out)
{
    if (c->mod_revision == 0) {
        buf_append_str(out, "deleted; put back ");
    } else if (c->same_value) {
        buf_printf(out, "lease changed, last written at revision %" PRId64 "; put back ",
                   c->mod_revision);
    } else {
        buf_printf(out, "overwritten at revision %" PRId64 "; replace ", c->mod_revision);
        append_value(r, c->value, c->value_bytes, out);
        buf_append_str(out, " with ");
    }
    append_value(r, c->backup.value, c->backup.value.n, out);
    if (c->lease)
        buf_printf(out, ", with lease %" PRIx64, (uint64_t)c->lease->id);
    if (c->lease && !c->lease->alive)
        buf_printf(out, ", granted again for %" PRId64 " s", c->lease->ttl);
}

static void print_change(const struct undo_report *r, const struct undo_change *c)
{
    struct buf line = {0};
    const char *skipped = states[c->state].skipped;
    buf_append_str(&line, skipped ? "! " : c->mod_revision == 0 ? "+ " : "~ ");
    backup_print_word(c->backup.key, &line);
    buf_append_str(&line, "  ");
    if (skipped)
        buf_printf(&line, "skipped: %s", skipped);
    else
        append_pending(r, c, &line);
    buf_append_u8(&line, '\n');
    cli_print(&line, stdout);
}

void undo_report_plan(const struct undo_report *r)
{
    const struct undo_plan *p = r->plan;
    struct buf text = {0};
    size_t pending = undo_plan_count(p, UNDO_PENDING);
    size_t deleted = 0;
    for (size_t i = 0; i < p->changes_n; i++) {
        print_change(r, &p->changes[i]);
        deleted += p->changes[i].state == UNDO_PENDING && p->changes[i].mod_revision == 0;
    }
    buf_append_str(&text, "Prefix ");
    go_quote(r->prefix, &text);
    buf_printf(&text, ", compared with revision %" PRId64 " of the backup: ", r->revision);
    if (pending == 0)
        buf_append_str(&text, "nothing to put back.\n");
    else
        buf_printf(&text, "%zu %s to put back (%zu deleted, %zu overwritten).\n", pending,
                   keys_word(pending), deleted, pending - deleted);
    buf_printf(&text, "Left alone: %" PRIu64 " unchanged %s and %" PRIu64 " newer %s.\n",
               p->unchanged, keys_word(p->unchanged), p->newer, keys_word(p->newer));
    if (p->changes_n > pending)
        buf_printf(&text,
                   "Skipped: %zu %s whose lease has ended. To put back such keys under their old "
                   "lease and TTL, add --grant-leases.\n",
                   p->changes_n - pending, keys_word(p->changes_n - pending));
    cli_print(&text, stdout);
    fflush(stdout);
}

void undo_report_result(const struct undo_report *r, const uint8_t *planned)
{
    const struct undo_plan *p = r->plan;
    size_t written = undo_plan_count(p, UNDO_WRITTEN);
    for (size_t i = 0; i < p->changes_n; i++)
        if (planned[i] == UNDO_PENDING && states[p->changes[i].state].skipped)
            print_change(r, &p->changes[i]);
    printf("Put back %zu %s.\n", written, keys_word(written));
    fflush(stdout);
}

static void put_change(const struct undo_report *r, const struct undo_change *c,
                       struct json_writer *w)
{
    json_begin_object(w, NULL);
    backup_json_bytes(w, "key", c->backup.key);
    JSON_PUT(w, "change", STR(c->mod_revision == 0 ? "deleted" : "overwritten"), "state",
             STR(states[c->state].word), "size", U64(c->backup.value.n));
    if (r->values)
        backup_json_bytes(w, "value", c->backup.value);
    if (c->lease)
        JSON_PUT(w, "lease", HEX64((uint64_t)c->lease->id));
    if (c->mod_revision != 0)
        JSON_PUT(w, "cluster_mod_revision", I64(c->mod_revision), "cluster_size",
                 U64(c->value_bytes));
    if (c->mod_revision != 0 && r->values)
        backup_json_bytes(w, "cluster_value", c->value);
    json_end(w);
}

void undo_report_json(const struct undo_report *r, const char *error)
{
    const struct undo_plan *p = r->plan;
    struct buf text = {0};
    struct json_writer w = json_begin(&text, JSON_GO);
    backup_json_bytes(&w, "prefix", r->prefix);
    JSON_PUT(&w, "revision", I64(r->revision), "unchanged", U64(p->unchanged), "newer",
             U64(p->newer), "written", U64(undo_plan_count(p, UNDO_WRITTEN)));
    if (*error)
        JSON_PUT(&w, "error", STR(error));
    json_begin_array(&w, "changes");
    for (size_t i = 0; i < p->changes_n; i++)
        put_change(r, &p->changes[i], &w);
    json_finish_line(&w);
    cli_print(&text, stdout);
}
