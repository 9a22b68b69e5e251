/* users - the `users:` section of an access file. */
#include "access/file/inner.h"
#include "core/base/text.h"

static void read_grants(struct reader *r, const struct yml_node *map, struct access_user *u)
{
    AUTO(buf_fini) struct buf all = {0};
    for (size_t i = 0; i < map->n && !r->failed; i++) {
        enum access_mode mode = ACCESS_READ;
        while (mode <= ACCESS_READ_WRITE && !slice_is(map->keys[i]->text, access_mode_name(mode)))
            mode++;
        if (mode > ACCESS_READ_WRITE)
            continue;
        struct items items = reader_items(r, reader_field(r, map, access_mode_name(mode)));
        for (size_t k = 0; k < items.n && !r->failed; k++) {
            struct access_grant g = {reader_pattern(r, items.v[k]), mode, items.v[k]->at.line};
            buf_append(&all, &g, sizeof(g));
        }
    }
    u->grants_n = all.n / sizeof(*u->grants);
    if (all.n > 0)
        u->grants = memcpy(arena_alloc(r->arena, all.n), all.p, all.n);
}

static void read_may(struct reader *r, const struct yml_node *node, struct access_user *u)
{
    const char *words[ACCESS_MAY_COUNT + 1] = {0};
    struct access_word word = reader_word(r, node);
    for (enum access_may i = 0; i < ACCESS_MAY_COUNT; i++) {
        words[i] = access_may_name(i);
        if (slice_is(word.text, words[i])) {
            u->may[i] = true;
            u->may_line[i] = word.line;
            return;
        }
    }
    const char *closest = reader_closest(word.text, words);
    if (closest)
        reader_fail(r, node->at, "unknown right %s; did you mean \"%s\"?",
                    reader_quote(r, word.text), closest);
    else
        reader_fail(r, node->at,
                    "unknown right %s; `may:` is a list of root, snapshot, compact and inspect",
                    reader_quote(r, word.text));
}

static const struct access_word *read_words(struct reader *r, struct field f, size_t *n)
{
    struct items items = reader_items(r, f);
    struct access_word *v = items.n > 0 ? arena_alloc(r->arena, items.n * sizeof(*v)) : NULL;
    for (size_t i = 0; i < items.n; i++)
        v[i] = reader_word(r, items.v[i]);
    *n = items.n;
    return v;
}

/* A pasted key may have several lines, and may be a private key, which no message must quote. */
static struct access_word read_ssh_key(struct reader *r, const struct yml_node *node)
{
    struct slice text = text_trim_blanks(node->text);
    if (!slice_has_byte(text, '\n') && !slice_has_byte(text, '\t'))
        return reader_word(r, node);
    if (slice_has_byte(text, 0))
        reader_fail(r, node->at, "the value contains a NUL byte; remove it");
    return (struct access_word){slice_of(arena_string(r->arena, text), text.n), node->at.line};
}

static struct access_ssh read_ssh(struct reader *r, const struct yml_node *map)
{
    struct access_ssh ssh = {.line = map->at.line};
    reader_check_fields(r, map, PLACE_SSH);
    const struct yml_node *account = reader_field(r, map, "account").value;
    const struct yml_node *key = reader_field(r, map, "key").value;
    if (!account || !key) {
        reader_fail(r, map->at, "the `ssh:` entry has no %s",
                    account ? "`key:`; add the path of the user's public key"
                            : "`account:`; add the account that the user logs in to");
        return ssh;
    }
    ssh.account = reader_word(r, account);
    ssh.key = read_ssh_key(r, key);
    ssh.reach = read_words(r, reader_field(r, map, "reach"), &ssh.reach_n);
    ssh.listen = read_words(r, reader_field(r, map, "listen"), &ssh.listen_n);
    return ssh;
}

static void read_rights(struct reader *r, const struct yml_node *map, struct access_user *u)
{
    reader_check_fields(r, map, PLACE_USER);
    read_grants(r, map, u);
    struct items may = reader_items(r, reader_field(r, map, "may"));
    for (size_t i = 0; i < may.n; i++)
        read_may(r, may.v[i], u);
    u->limits = reader_limits(r, reader_field(r, map, "limits"));
    struct field audit = reader_field(r, map, "audit");
    u->audit = reader_bool(r, audit);
    u->audit_line = audit.at.line;
    struct items entries = reader_items(r, reader_field(r, map, "ssh"));
    struct access_ssh *ssh = entries.n > 0 ? arena_alloc(r->arena, entries.n * sizeof(*ssh)) : NULL;
    for (size_t i = 0; i < entries.n; i++)
        ssh[i] = read_ssh(r, entries.v[i]);
    u->ssh = ssh;
    u->ssh_n = entries.n;
}

static void warn_about_user(struct reader *r, const struct access_user *u)
{
    if (slice_is(u->name, "root") && !u->may[ACCESS_MAY_ROOT])
        reader_warn(r, u->line,
                    "the name root gives no rights, and authentication needs a user root with the "
                    "role root; add `may: [root]`");
    if (slice_is(u->name, "default") && u->limits.line > 0 && u->grants_n == 0)
        reader_warn(r, u->line,
                    "this is a user named default; default limits belong under the top-level "
                    "`limits:`");
    if (slice_is(u->name, "*"))
        reader_warn(r, u->line, "this is one user named \"*\"; user names have no wildcards");
    if (u->audit_line > 0 && !u->audit && r->file.model.audit)
        reader_warn(r, u->audit_line,
                    "`audit: false` has no effect, because line %u audits all users",
                    r->file.model.audit_line);
}

static void read_user(struct reader *r, const struct yml_node *key, const struct yml_node *value,
                      struct access_user *u)
{
    *u = (struct access_user){.name = reader_name(r, key), .line = key->at.line};
    const char *where = value->kind == YML_MAPPING ? NULL : reader_place_of(u->name);
    if (where)
        reader_fail(r, key->at, "%s is in the place of a user name; it belongs %s",
                    reader_quote(r, u->name), where);
    else if (reader_is_null(value))
        reader_fail(r, key->at,
                    "the user %s has no value; indent its rights below it, or write {} for a user "
                    "without rights",
                    reader_quote(r, u->name));
    else if (value->kind != YML_MAPPING || value->n > 0)
        read_rights(r, value, u);
    if (key->plain && slice_has_byte(u->name, ','))
        reader_warn(r, u->line,
                    "%s is one user; give each user an entry, or put the name in quotes to confirm",
                    reader_quote(r, u->name));
    warn_about_user(r, u);
}

void reader_users(struct reader *r, struct field f)
{
    struct access_model *m = &r->file.model;
    if (f.value->kind != YML_MAPPING)
        reader_fail(r, f.value->at,
                    "`users:` must map each name to its rights, as in NAME: {read: ['/app/*']}, "
                    "without a dash before the name");
    else if (f.value->n == 0)
        reader_warn(r, f.at.line, "the file has no users");
    m->users = arena_alloc(r->arena, (f.value->n + 1) * sizeof(*m->users));
    for (size_t i = 0; i < f.value->n && !r->failed; i++)
        read_user(r, f.value->keys[i], f.value->values[i], &m->users[m->users_n++]);
    if (r->failed)
        return;
    access_model_finish(m, r->arena);
    /* The same name can be written as a string and in hexadecimal. */
    for (size_t i = 1; i < m->users_n; i++)
        if (slice_eq(m->users[i - 1].name, m->users[i].name))
            reader_fail(r, (struct yml_position){m->users[i].line, 1},
                        "duplicate user %s, also in line %u; merge the two entries",
                        reader_quote(r, m->users[i].name), m->users[i - 1].line);
}
