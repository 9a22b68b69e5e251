/* Computes and prints the sshd_config settings that apply to a connection. The parser is in
 * sshd_read.c. */
#include "ssh/config/server.h"

#include "ssh/config/sshd.h"
#include "ssh/proto/pattern.h"

#include <ctype.h>
#include <stdlib.h>

struct sshconf_server *sshconf_server_share(const struct sshconf_server *s)
{
    s->whole->owners++;
    return &s->whole->server;
}

void sshconf_server_free(struct sshconf_server *s)
{
    if (!s || --s->whole->owners > 0)
        return;
    sshconf_notes_fini(&s->notes);
    arena_fini(&s->whole->arena);
    free(s->whole);
}

/* ---- Effective settings ---- */

static void add(struct sshconf_strings *list, const struct sshconf_strings *more,
                struct arena *arena)
{
    for (size_t i = 0; i < more->n; i++) {
        const char **values = sshconf_grow(arena, list->values, list->n, sizeof(*values));
        values[list->n++] = more->values[i];
        list->values = values;
    }
}

void sshd_apply(const struct sshd_block *block, bool seen[SSHD_KEYWORDS_MAX], struct arena *arena,
                struct sshd *to)
{
    for (const struct sshd_line *line = block->lines; line; line = line->next) {
        const struct sshd_keyword *k = line->keyword;
        void *field = (char *)to + k->offset;
        bool first = !seen[k - sshd_keywords];
        seen[k - sshd_keywords] = true;
        if (first && k->type->adds)
            *(struct sshconf_strings *)field = (struct sshconf_strings){.at = line->at};
        else if (first)
            memcpy(field, &line->value, k->type->size);
        /* Append the line's values to a list keyword. A line without a file is the built-in
         * default, which is used only if no value was configured. */
        if (k->type->adds && (first || line->at.file))
            add(field, &line->value.strings, arena);
    }
}

/* Copy s to `out`, and apply the Match blocks that fit the connection. */
static void apply_matches(const struct sshd *s, const struct sshconf_connection *c,
                          bool seen[SSHD_KEYWORDS_MAX], struct arena *arena, struct sshd *out)
{
    /* Copy only the fields before `owners`, because other threads modify `owners`. */
    memcpy(out, s, offsetof(struct sshd, owners));
    for (const struct sshd_block *b = s->blocks; b; b = b->next)
        if (b->match && sshd_match_fit(b->match, c) == SSHD_FITS)
            sshd_apply(b, seen, arena, out);
}

void sshconf_server_rules(const struct sshconf_server *s, const struct sshconf_connection *c,
                          struct arena *arena, struct sshconf_rules *out)
{
    struct sshd result = {0};
    apply_matches(s->whole, c, (bool[SSHD_KEYWORDS_MAX]){0}, arena, &result);
    *out = result.server.rules;
}

/* Each variant is the base plus one block, so that the work is linear in the number of blocks. */
void sshconf_server_variants(const struct sshconf_server *s, const struct sshconf_connection *c,
                             void (*visit)(void *arg, const struct sshconf_rules *rules), void *arg)
{
    AUTO(arena_fini) struct arena base_arena = {0};
    struct sshd base = {0};
    /* The keywords that the current block cannot replace: those that an earlier fitting block sets,
     * and the lists that any fitting block adds to. */
    bool taken[SSHD_KEYWORDS_MAX] = {0};
    apply_matches(s->whole, c, taken, &base_arena, &base);
    for (size_t i = 0; sshd_keywords[i].name; i++)
        taken[i] = taken[i] && sshd_keywords[i].type->adds;
    visit(arg, &base.server.rules);
    for (const struct sshd_block *b = s->whole->blocks; b; b = b->next) {
        enum sshd_fit fit = b->match ? sshd_match_fit(b->match, c) : SSHD_FITS_NOT;
        for (const struct sshd_line *l = b->lines; l && fit == SSHD_FITS; l = l->next)
            taken[l->keyword - sshd_keywords] = true;
        if (fit != SSHD_MAY_FIT || b->is_rest)
            continue;
        AUTO(arena_fini) struct arena arena = {0};
        struct sshd variant = base;
        bool seen[SSHD_KEYWORDS_MAX];
        memcpy(seen, taken, sizeof(seen));
        for (const struct sshd_block *part = b; part; part = part->rest)
            sshd_apply(part, seen, &arena, &variant);
        visit(arg, &variant.server.rules);
    }
}

void sshconf_server_match_lines(const struct sshconf_server *s, const struct sshconf_connection *c,
                                void (*visit)(void *arg, const struct sshconf_directive *d),
                                void *arg)
{
    for (const struct sshd_block *b = s->whole->blocks; b; b = b->next) {
        if (!b->match || sshd_match_fit(b->match, c) == SSHD_FITS_NOT)
            continue;
        for (const struct sshd_line *l = b->lines; l; l = l->next)
            visit(arg, &(struct sshconf_directive){l->keyword->name, l->setting, l->at});
        for (const struct sshd_absent_line *l = b->absent_lines; l; l = l->next)
            visit(arg, &l->directive);
    }
}

bool sshconf_one_key_suffices(const struct sshconf_strings *methods)
{
    for (size_t i = 0; i < methods->n; i++)
        if (strcmp(methods->values[i], "any") == 0 || strcmp(methods->values[i], "publickey") == 0)
            return true;
    return false;
}

static bool is_for_channel(struct slice pattern, const char *type)
{
    if (strcmp(type, "global") == 0) /* as a special case, wildcards do not match "global" */
        return slice_eq(pattern, SLICE_LIT("global"));
    /* Treat "session:...", the syntax before OpenSSH 9.7, as "session". */
    if (slice_has_prefix(pattern, SLICE_LIT("session:")))
        pattern = SLICE_LIT("session");
    return ssh_pattern_matches(pattern, slice_str(type), false);
}

uint32_t sshconf_channel_timeout_s(const struct sshconf_rules *r, const char *type)
{
    for (size_t i = 0; i < r->channel_timeout.n; i++) {
        const char *word = r->channel_timeout.values[i];
        struct slice pattern = slice_of(word, strcspn(word, "="));
        uint32_t seconds;
        if (is_for_channel(pattern, type) && sshconf_seconds(word + pattern.n + 1, &seconds))
            return seconds;
    }
    return 0;
}

/* ---- sshd -T ---- */

static void print_name(const char *name, struct buf *out)
{
    for (; *name; name++)
        buf_append_u8(out, (uint8_t)tolower((unsigned char)*name));
}

static void print_keyword(const struct sshd_keyword *k, const void *value, struct buf *out)
{
    const struct sshconf_strings *list = value;
    struct sshd_line line = {.keyword = k};
    memcpy(&line.value, value, k->type->size);
    for (size_t i = 0; i < (k->type->adds ? list->n : 1); i++) {
        if (k->type->adds) /* print each list value on its own line */
            line.value.strings = (struct sshconf_strings){&list->values[i], 1};
        print_name(k->name, out);
        k->type->print(&line, out);
        buf_append_u8(out, '\n');
    }
}

void sshconf_server_print(const struct sshconf_server *s, const struct sshconf_connection *c,
                          struct buf *out)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct sshd shown = *s->whole;
    if (c)
        sshconf_server_rules(s, c, &arena, &shown.server.rules);
    for (const struct sshd_keyword *k = sshd_keywords; k->name; k++)
        if (k->type->print)
            print_keyword(k, (const char *)&shown + k->offset, out);
    for (size_t i = 0; i < s->n_listens; i++) {
        const struct sshconf_listen *l = &s->listens[i];
        buf_printf(out, strchr(l->host, ':') ? "listenaddress [%s]:%u\n" : "listenaddress %s:%u\n",
                   l->host, l->port);
    }
    buf_append_str(out, "persourcepenalties");
    sshd_penalties_print(&s->per_source_penalties, out);
    buf_append_u8(out, '\n');
    for (const struct sshd_absent *a = sshd_absent; a->name; a++) {
        if (a->off) {
            print_name(a->name, out);
            buf_printf(out, " %s\n", a->off);
        }
    }
}
