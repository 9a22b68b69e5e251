#include "ssh/config/client_review.h"

#include "core/base/mem.h"
#include "ssh/config/client_draft.h"
#include "ssh/config/known_hosts.h"
#include "ssh/config/switches.h"
#include "ssh/config/utf16.h"
#include "ssh/config/words.h"
#include "ssh/proto/pattern.h"

#include <strings.h>

#define UNNAMED "?" /* placeholder for the user name when a command gives none */

/* The settings of a Host block that determine the target host and the login user. */
struct block {
    struct block *next;
    const char *alias;
    const char *hostname;
    const char *user;
    const char *jump;
    uint16_t port;
    struct sshconf_at user_at;
};

struct review {
    struct client_draft draft;
    struct block *blocks; /* in reverse file order */
    struct sshconf_notes *notes;
};

static bool word_is(const char *word, const char *other)
{
    return word && strcasecmp(word, other) == 0;
}

static void begin_block(struct review *r, const char *alias)
{
    struct block *b = arena_alloc(r->draft.arena, sizeof(*b));
    *b = (struct block){r->blocks, alias, alias, .port = 22};
    r->blocks = b;
}

static enum rc review_setting(struct review *r, const struct sshconf_setting *s,
                              struct sshconf_at at, struct err *why)
{
    struct block *b = r->blocks;
    uint16_t port;
    if (word_is(s->keyword, "host") || word_is(s->keyword, "match")) {
        begin_block(r, word_is(s->keyword, "host") ? s->words[0] : NULL);
        return RC_OK;
    }
    if (word_is(s->keyword, "include"))
        return RC_OK;
    if (word_is(s->keyword, "hostname"))
        b->hostname = s->words[0];
    if (word_is(s->keyword, "proxyjump"))
        b->jump = s->words[0];
    if (word_is(s->keyword, "port") && sshconf_tcp_port(s->words[0], &port))
        b->port = port;
    if (word_is(s->keyword, "user") && !b->user) {
        b->user = s->words[0];
        b->user_at = at;
    }
    return client_draft_set(&r->draft, s, word_is(s->keyword, "ignoreunknown"), why);
}

/* Warn if a Host block and `source` (a command or a ProxyJump) log in to the same host as different
 * users. The key is usually authorized for only one of the two accounts. */
static void compare_user(struct review *r, const struct sshconf_host *h, const char *source)
{
    const struct block *other = NULL;
    for (const struct block *b = r->blocks; b && !word_is(h->user, UNNAMED); b = b->next) {
        if (!b->user || !(word_is(b->alias, h->alias) ||
                          (word_is(b->hostname, h->hostname) && b->port == h->port)))
            continue;
        if (strcmp(b->user, h->user) == 0)
            return;
        other = b;
    }
    if (other)
        sshconf_note(r->notes, SSHCONF_WARNING, other->user_at,
                     "this line sets User %s, but %s logs in to %s as %s (-l %s); use the account "
                     "whose authorized_keys contains the key",
                     other->user, source, h->hostname, h->user, h->user);
}

static enum rc compare_command(struct review *r, struct sshconf_switches *command,
                               const char *source, struct err *why)
{
    struct sshconf_host *host;
    if (!command->query.destination)
        return err_set(why, RC_INVALID, "no destination host is given");
    command->query.file = "none";
    command->query.is_dry = true;
    sshconf_switches_set(command, r->draft.arena, "User", UNNAMED);
    enum rc rc = sshconf_host_resolve(&command->query, r->draft.arena, &host, why);
    if (rc == RC_OK)
        compare_user(r, host, source);
    return rc;
}

static bool has_no_value(const char *name)
{
    (void)name;
    return false;
}

static void compare_users(struct review *r, char *const *command)
{
    struct sshconf_switches switches;
    struct err why = {0};
    for (const struct block *b = r->blocks; b; b = b->next)
        (void)compare_command(r, &(struct sshconf_switches){.query = {b->jump, .has_port = true}},
                              "a ProxyJump", NULL);
    if (command &&
        (sshconf_switches_parse(command, has_no_value, r->draft.arena, &switches, &why) != RC_OK ||
         compare_command(r, &switches, "the command", &why) != RC_OK))
        sshconf_note(r->notes, SSHCONF_DEAD, (struct sshconf_at){"the command"}, "%s", why.text);
}

void sshconf_review_client(struct sshconf_lines lines, char *const *command,
                           struct sshconf_notes *notes)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct review r = {.draft = {.arena = &arena, .in_file = true}, .notes = notes};
    size_t dead = notes->n[SSHCONF_DEAD];
    begin_block(&r, NULL);
    for (struct slice line; sshconf_lines_next(&lines, &line);) {
        struct sshconf_setting s;
        struct err why = {0};
        if (sshconf_setting_parse(line, &arena, &s, &why) != RC_OK ||
            review_setting(&r, &s, lines.at, &why) != RC_OK)
            sshconf_note(notes, SSHCONF_DEAD, lines.at, "%.*s: %s", line.n < 80 ? (int)line.n : 80,
                         (const char *)line.p, why.text);
    }
    /* To check the Match and Include lines, run the real config reader for a dummy host. That
     * reader reports only the first error. */
    struct sshconf_query any = {"host.invalid", .file = lines.at.file, .is_dry = true};
    struct sshconf_host *host;
    struct err why = {0};
    if (notes->n[SSHCONF_DEAD] == dead && sshconf_host_resolve(&any, &arena, &host, &why) != RC_OK)
        sshconf_note(notes, SSHCONF_DEAD, (struct sshconf_at){any.file}, "%s", why.text);
    compare_users(&r, command);
}

/* ---- known_hosts ---- */

static void review_name(const char *name, struct sshconf_at at, struct sshconf_notes *notes)
{
    struct slice host;
    const char *rest;
    uint16_t port = 22;
    if (!sshconf_host_split(name, &host, &rest) || *name == '|' ||
        (rest && !sshconf_tcp_port(rest, &port)))
        return;
    if (port == 22 && (rest || *name == '['))
        sshconf_note(notes, SSHCONF_DEAD, at, "%s never matches in OpenSSH; use just %.*s", name,
                     (int)host.n, (const char *)host.p);
    else if (rest && *name != '[')
        sshconf_note(notes, SSHCONF_DEAD, at, "%s never matches; use [%.*s]:%u", name, (int)host.n,
                     (const char *)host.p, port);
}

void sshconf_review_known_hosts(struct sshconf_lines lines, struct sshconf_notes *notes)
{
    AUTO(known_hosts_fini) struct known_hosts all = {0};
    AUTO(mem_free_at) char *convert = sshconf_utf16_command(lines.at.file);
    known_hosts_collect(&all, NULL, lines.at.file, lines.rest);
    for (size_t i = 0; i < all.n; i++) {
        const struct known_host *h = &all.at[i];
        if (h->kind == KNOWN_HOST_BAD_REVOCATION)
            sshconf_note(notes, SSHCONF_DEAD, h->at,
                         "moat will not connect to the hosts on this line: %s", h->flaw);
        else if (h->flaw && h->is_utf16)
            sshconf_note(notes, SSHCONF_WARNING, h->at,
                         "the line is skipped: %s; to convert the file from UTF-16, run: %s",
                         h->flaw, convert);
        else if (h->flaw)
            sshconf_note(notes, SSHCONF_WARNING, h->at, "the line is skipped: %s", h->flaw);
        for (struct slice name, names = h->names; ssh_names_next(&names, &name);)
            review_name(arena_string(&all.arena, name), h->at, notes);
    }
}
