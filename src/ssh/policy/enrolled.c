#include "ssh/policy/enrolled.h"

#include "core/text/time_text.h"
#include "ssh/enrol/records.h"

#include <time.h>

/* A used or expired enrolment token can still log in for this long after its expiry time, but only
 * so that the hub can report why enrolment is refused. */
#define EXPLAIN_S (7 * 86400L)

/* Append the record's permitlisten and permitopen options. An empty list is written as "none",
 * because a key without a list would inherit the permissions of sshd_config. */
static void append_rights(struct enrol_records *all, const struct enrol_record *r, struct buf *out)
{
    if (r->listen > 0)
        buf_printf(out, ",port-forwarding,permitlisten=\"%d\"", (int)r->listen);
    else
        buf_append_str(out, ",port-forwarding,permitlisten=\"none\"");
    for (size_t i = 0; i == 0 || i < r->reach.n; i++)
        buf_printf(out, ",permitopen=\"%s\"",
                   r->reach.n > 0 ? enrol_target(all, r->reach.v[i], &all->arena) : "none");
}

static void append_expiry(int64_t last_s, struct buf *out)
{
    char text[TIME_TEXT_MAX];
    buf_printf(out, ",expiry-time=\"%s\"", time_text(last_s, "%Y%m%d%H%M%SZ", text, sizeof(text)));
}

static void append_line(struct permit_keys *k, struct enrol_records *all,
                        const struct enrol_record *r, bool is_token, struct buf *out)
{
    AUTO(buf_fini) struct buf text = {0};
    bool surveys = k->server->surveys;
    buf_append_str(&text, "restrict");
    if (!is_token || surveys)
        append_rights(all, r, &text);
    if (is_token || r->until_s > 0)
        append_expiry(is_token ? r->expires_s + EXPLAIN_S : r->until_s, &text);
    buf_printf(&text, " %s %s", is_token ? r->token : r->key, r->name);
    if (is_token)
        buf_append_str(&text, surveys ? " (unused token)" : " (token)");
    const struct permit_line line = {arena_copy(&k->arena, buf_slice(&text)), .number = r->line,
                                     .publishes = r->publishes};
    buf_append(out, &line, sizeof(line));
}

void permit_enrolled_lines(struct permit_keys *k, const struct permit_file *f, struct buf *out)
{
    AUTO(enrol_records_fini) struct enrol_records all;
    int64_t now_s = time(NULL);
    enrol_records_parse(f->text, &all);
    if (all.damaged)
        sshconf_note(&k->notes, SSHCONF_DEAD, (struct sshconf_at){f->path, all.damaged},
                     "this line is damaged; correct it, or restore the file");
    k->enrolled_ports = arena_zalloc(&k->arena, (UINT16_MAX + 1) * sizeof(bool));
    for (size_t i = 0; i < all.n; i++) {
        const struct enrol_record *r = &all.v[i];
        bool is_unused = !*r->key && !enrol_has_expired(r, now_s);
        k->enrolled_ports[r->listen] = r->listen > 0;
        if (*r->key)
            append_line(k, &all, r, false, out);
        if (k->server->surveys ? is_unused : *r->token && now_s <= r->expires_s + EXPLAIN_S)
            append_line(k, &all, r, true, out);
    }
}
