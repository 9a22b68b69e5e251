#include "cmd/pki/invitations.h"

#include "core/base/text.h"
#include "core/cli/table.h"

#include <stdio.h>

/* Return the invitation's current state. The stored state may be stale, because it is updated only
 * while the CA service (the attendant) is running. */
static const char *state_of(const struct invitation *i, int64_t now_s)
{
    if (i->cancelled && i->state < INVITATION_HELD)
        return invitation_states[INVITATION_CANCELLED];
    if (i->state == INVITATION_OPEN && now_s > i->expires_s)
        return invitation_states[INVITATION_EXPIRED];
    return invitation_states[i->state];
}

static void describe_patterns(const char *right, struct texts patterns, const char **separator,
                              struct buf *out)
{
    for (size_t k = 0; k < patterns.n; k++) {
        buf_printf(out, "%s%s %s", *separator, right, patterns.v[k]);
        *separator = ", ";
    }
}

void invitations_describe(const struct invitation_terms *t, struct buf *out)
{
    const char *separator = " (";
    if (t->kind == TOKEN_MEMBER) {
        buf_append_str(out, t->standby ? "a standby member" : "a member");
        buf_printf(out, "%s%s", *t->host ? " at " : "", t->host);
        buf_printf(out, "%s%s", *t->replace ? " that replaces " : "", t->replace);
        return;
    }
    buf_printf(out, "the user %s%s", t->user, t->rights.root ? " (role root)" : "");
    describe_patterns("read", t->rights.read, &separator, out);
    describe_patterns("write", t->rights.write, &separator, out);
    describe_patterns("may", t->rights.may, &separator, out);
    buf_append_str(out, *separator == ',' ? ")" : "");
}

static void put_texts(struct json_writer *w, const char *name, struct texts list)
{
    json_begin_array(w, name);
    for (size_t k = 0; k < list.n; k++)
        json_put_value(w, NULL, STR(list.v[k]));
    json_end(w);
}

void invitations_put_json(struct json_writer *w, const struct invitation *i, int64_t now_s,
                          bool with_token)
{
    const struct invitation_terms *t = &i->terms;
    json_begin_object(w, NULL);
    JSON_PUT(w, "id", STR(i->id), "kind", STR(t->kind == TOKEN_MEMBER ? "member" : "user"), "state",
             STR(state_of(i, now_s)));
    if (with_token)
        JSON_PUT(w, "token", STR(i->token));
    pki_time(w, "created", i->created_s);
    pki_time(w, "expires", i->expires_s);
    if (t->kind == TOKEN_MEMBER) {
        JSON_PUT(w, "host", STR(t->host), "replace", STR(t->replace), "standby", BOOL(t->standby));
    } else {
        JSON_PUT(w, "user", STR(t->user), "root", BOOL(t->rights.root));
        put_texts(w, "read", t->rights.read);
        put_texts(w, "write", t->rights.write);
        put_texts(w, "may", t->rights.may);
    }
    if (i->used_s) {
        JSON_PUT(w, "used_by", STR(i->request.from));
        pki_time(w, "used", i->used_s);
    }
    if (i->used_s && t->kind == TOKEN_MEMBER)
        JSON_PUT(w, "name", STR(i->request.name), "peer_url", STR(i->request.peer_url));
    put_texts(w, "history", i->history);
}

static void describe_use(const struct invitation *i, struct buf *out)
{
    char from[TEXT_QUOTED_MAX];
    char at[EVENT_TIME_LEN + 1];
    if (!i->used_s)
        return;
    text_show(slice_str(i->request.from), from, sizeof(from));
    event_time(i->used_s, at);
    buf_printf(out, "; used by %s at %s", from, at);
    if (i->terms.kind == TOKEN_MEMBER)
        buf_printf(out, " for %s (%s)", i->request.name, i->request.peer_url);
}

static void write_table(const struct invitations *list, int64_t now_s, struct buf *out)
{
    static const char *const head[] = {"ID", "STATE", "EXPIRES", "FOR"};
    struct text_table table;
    table_init(&table, head, ARRAY_LEN(head));
    for (size_t k = 0; k < list->n; k++) {
        const struct invitation *i = &list->v[k];
        char until[EVENT_TIME_LEN + 1];
        event_time(i->expires_s, until);
        buf_append_str(table_cell(&table), i->id);
        buf_append_str(table_cell(&table), state_of(i, now_s));
        buf_append_str(table_cell(&table), until);
        struct buf *purpose = table_cell(&table);
        invitations_describe(&i->terms, purpose);
        describe_use(i, purpose);
    }
    table_columns(&table, out);
    table_fini(&table);
}

enum rc invitations_print(struct pki *p)
{
    AUTO(invitations_fini) struct invitations list = {0};
    struct buf out = {0};
    enum rc rc = invitations_load(p->dir, &list, &p->err);
    if (rc != RC_OK)
        return rc;
    if (p->json) {
        struct json_writer w = json_begin(&out, JSON_PROTO);
        json_begin_array(&w, "invitations");
        for (size_t k = 0; k < list.n; k++) {
            invitations_put_json(&w, &list.v[k], p->now_s, false);
            json_end(&w);
        }
        json_finish_line(&w);
    } else if (list.n > 0) {
        write_table(&list, p->now_s, &out);
    } else {
        buf_append_str(&out, "There are no invitations.\n");
    }
    cli_print(&out, stdout);
    return RC_OK;
}
