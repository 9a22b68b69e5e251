/* show - the command `moat audit show`. */
#include "cmd/audit/audit.h"
#include "cmd/audit/filter.h"
#include "cmd/audit/inner.h"

#include <inttypes.h>
#include <poll.h>
#include <unistd.h>

#define FOLLOW_MS 200 /* interval between checks for new lines */

struct showing {
    struct audit_filter filter;
    struct audit_flaws flaws;
    struct audit_reader reader;
    bool json;
    size_t shown;
};

static void showing_fini(struct showing *s)
{
    audit_filter_fini(&s->filter);
    audit_flaws_fini(&s->flaws);
    audit_reader_fini(&s->reader);
}

/* Returns the name of an invalid flag, or NULL. */
static const char *read_filter(const struct cli *cli, struct audit_filter *f, struct err *err)
{
    if (flag_changed(&cli->flags, "key") &&
        audit_filter_key(f, flag_string(&cli->flags, "key"), err) != RC_OK)
        return "key";
    if (flag_changed(&cli->flags, "user") &&
        audit_filter_user(f, flag_string(&cli->flags, "user"), err) != RC_OK)
        return "user";
    return audit_filter_period(f, cli, err);
}

/* A search must not look complete if it is not, so what is missing goes to standard error. */
static void warn_of_missing(const struct showing *s, const struct audit_record *r)
{
    struct buf text = {0};
    bool lacks_start = s->reader.records == 1 && r->follows.n > 0;
    struct audit_filter since = {.by_since = s->filter.by_since, .since_ms = s->filter.since_ms};
    if ((!lacks_start && !audit_record_is_gap(r)) || !audit_filter_selects_time(&since, r))
        return;
    buf_append_str(&text, "warning: ");
    if (audit_record_is_gap(r))
        audit_print_record(r, &text);
    else
        buf_printf(&text,
                   "the changes up to index %" PRIu64 " are in rotated files that were not read",
                   r->at.index);
    buf_append_u8(&text, '\n');
    fflush(stdout);
    cli_print(&text, stderr);
}

static void show_record(struct showing *s, const struct audit_record *r)
{
    struct buf text = {0};
    bool searches = s->filter.by_key || s->filter.by_user;
    if (audit_record_is_marker(r) && searches) {
        warn_of_missing(s, r);
        return;
    }
    if (!audit_filter_selects_change(&s->filter, r) || !audit_filter_selects_time(&s->filter, r))
        return;
    if (s->json)
        audit_record_encode(r, &text);
    else
        audit_print_record(r, &text);
    buf_append_u8(&text, '\n');
    cli_print(&text, stdout);
    s->shown++;
}

/* With --follow, read until nothing reads standard output any more. */
static enum rc show_all(struct showing *s, struct err *err)
{
    struct pollfd output = {.fd = STDOUT_FILENO};
    struct audit_record r;
    enum rc rc;
    do {
        while ((rc = audit_reader_next(&s->reader, &r, err)) == RC_OK && !ferror(stdout))
            show_record(s, &r);
    } while (rc == RC_END && s->reader.growing && !ferror(stdout) &&
             poll(&output, 1, FOLLOW_MS) <= 0);
    return rc == RC_END ? RC_OK : rc;
}

int moat_audit_show(struct cli *cli)
{
    AUTO(showing_fini) struct showing s = {.flaws.to_stderr = true};
    struct err err = {0};
    if (!audit_output_format(cli, &s.json))
        return AUDIT_EXIT_UNKNOWN;
    const char *invalid = read_filter(cli, &s.filter, &err);
    if (invalid)
        return cli_usage_error(cli, "invalid --%s: %s", invalid, err.text);
    if (flag_bool(&cli->flags, "follow")) {
        if (cli->args.n > 1)
            return cli_usage_error(cli, "--follow needs one file: the log that the server writes");
        s.reader.growing = audit_log_path(cli);
        setlinebuf(stdout);
    }
    s.reader.on_flaw = audit_flaws_add;
    s.reader.arg = &s.flaws;
    audit_log_files(cli, &s.reader.files);
    if (show_all(&s, &err) != RC_OK)
        return cli_fail(AUDIT_EXIT_UNKNOWN, "%s", err.text);
    if (s.reader.records == 0 && !s.reader.growing)
        return cli_fail(AUDIT_EXIT_UNKNOWN, "%s is empty", s.reader.path);
    if (s.shown == 0 && !s.json && (s.filter.by_key || s.filter.by_user))
        fputs("no change matches; the log has only the changes of audited users\n", stderr);
    return s.reader.flaws > 0 ? AUDIT_EXIT_FINDING : 0;
}
