/* fields - the keys of the access file's mappings, and suggestions for unknown ones. */
#include "access/file/inner.h"
#include "core/base/text.h"
#include "core/text/edit_distance.h"

#define WORD_BYTES_MAX 64 /* longer texts are not compared with known words */

#define KEYS(...) ((const char *const[]){__VA_ARGS__, NULL})

static const struct {
    const char *const *keys;
    const char *where; /* NULL if a misplaced key is not sent here */
    const char *example;
} places[PLACE_COUNT] = {
    [PLACE_TOP] = {KEYS("users", "limits", "tenants", "audit", "hub", "tests"),
                   "at the top level, without indentation", "users: {root: {may: [root]}}"},
    [PLACE_USER] = {KEYS("read", "write", "write-only", "may", "limits", "audit", "ssh"),
                    "under a user", "{read: ['/app/*']}"},
    [PLACE_TEST] = {KEYS("user", "only", "can", "cannot", "fits", "retention"),
                    "in an entry of `tests:`", "{user: NAME, can: 'read /app/key'}"},
    [PLACE_ALL_LIMITS] = {KEYS("default", "enforce"), "under the top-level `limits:`",
                          "{default: {bytes: 10M}}"},
    [PLACE_LIMITS] = {KEYS("bytes", "keys", "writes", "write-bytes", "reads", "watches", "leases",
                           "connections", "enforce"),
                      "under a user's `limits:`, or under `default:` in the top-level `limits:`",
                      "{bytes: 10M, writes: 50/s}"},
    [PLACE_SSH] = {KEYS("account", "key", "reach", "listen"), "under a user's `ssh:`",
                   "{account: NAME, key: FILE, reach: ['localhost:2379']}"},
    [PLACE_RANGE] = {KEYS("key", "prefix", "from", "to"), NULL, "{from: a, to: m}"},
    [PLACE_QUESTION] = {KEYS("read", "write"), NULL, "{read: '/app/*'}"},
    [PLACE_HEX] = {KEYS("hex"), NULL, "{hex: '6162ff'}"},
};

/* Keys that people bring from etcd and from other access files. */
static const struct {
    const char *const *keys;
    const char *advice;
} foreign[] = {
    {KEYS("roles", "role", "groups", "group"),
     "an access file has no roles: list `read:` and `write:` under each user, share them with YAML "
     "anchors, and write `may: [root]` for the role root"},
    {KEYS("password", "passwd"),
     "an access file holds no passwords; set them with: moat ctl user passwd NAME"},
    {KEYS("readwrite", "read-write", "read_write", "rw"), "use `write:`, which includes reading"},
    {KEYS("readonly", "read-only", "read_only", "ro"), "use `read:`"},
    {KEYS("deny", "except", "exclude"), "there are no denials, so list only what is allowed"},
    {KEYS("anchors", "templates", "definitions", "common"),
     "define an anchor at the first user that has the rights, as in NAME: &NAME {read: [...]}"},
    {KEYS("defaults"), "default limits belong under `default:` in the top-level `limits:`"},
    {KEYS("grants", "owners", "publish", "pool", "reserve"), "it belongs under `hub:`"},
    {KEYS("range_end", "range-end", "end"), "write a range as the pattern {from: KEY, to: KEY}"},
};

static bool is_one_of(struct slice text, const char *const *words)
{
    while (*words && !slice_is(text, *words))
        words++;
    return *words != NULL;
}

const char *reader_place_of(struct slice key)
{
    for (size_t i = 0; i < PLACE_COUNT; i++)
        if (places[i].where && is_one_of(key, places[i].keys))
            return places[i].where;
    return NULL;
}

const char *reader_closest(struct slice text, const char *const *words)
{
    const char *closest = NULL;
    size_t best = text.n <= 3 ? 2 : 3;
    for (; *words && text.n <= WORD_BYTES_MAX; words++) {
        if (strlen(*words) > WORD_BYTES_MAX)
            continue;
        size_t folded = edit_distance(text, *words, EDIT_IGNORE_CASE);
        size_t swapped = edit_distance(text, *words, EDIT_ALLOW_SWAPS);
        size_t distance = folded < swapped ? folded : swapped;
        closest = distance < best ? *words : closest;
        best = distance < best ? distance : best;
    }
    return closest;
}

/* A user's entry that lost its indentation has the keys of a user. */
static bool looks_like_user(const struct yml_node *value)
{
    return value->kind == YML_MAPPING && value->n > 0 &&
           is_one_of(value->keys[0]->text, places[PLACE_USER].keys);
}

static void advise(struct buf *out, struct slice key, const struct yml_node *value,
                   enum place place)
{
    const char *closest = reader_closest(key, places[place].keys);
    const char *where = reader_place_of(key);
    struct err stray = {0};
    for (size_t i = 0; i < ARRAY_LEN(foreign); i++) {
        if (is_one_of(key, foreign[i].keys)) {
            buf_append_str(out, foreign[i].advice);
            return;
        }
    }
    /* `reads: 50/s` under a user is a misplaced limit, but `reads: [...]` is a misspelt grant. */
    bool is_number = value->text.n > 0 && value->text.p[0] >= '0' && value->text.p[0] <= '9';
    bool near = closest && edit_distance(key, closest, EDIT_IGNORE_CASE) <= 1;
    if (key.n > 0 && text_check(key, &stray) != RC_OK)
        buf_append_str(out, stray.text);
    else if (slice_has_byte(key, ':'))
        buf_append_str(out, "put a space after the colon");
    else if (where && (!near || (is_number && place == PLACE_USER)))
        buf_printf(out, "it belongs %s", where);
    else if (closest)
        buf_printf(out, "did you mean \"%s\"?", closest);
    else if (place == PLACE_TOP && looks_like_user(value))
        buf_append_str(out, "if it is a user, indent it under `users:`");
    else if (place == PLACE_USER && looks_like_user(value))
        buf_append_str(out, "if it is a user, indent it like the other users");
    else if (reader_is_null(value) && slice_has_byte(key, '/'))
        buf_append_str(out, "put several patterns in brackets, as in ['/a/*', '/b/*']");
    else
        for (const char *const *k = places[place].keys; *k; k++)
            buf_printf(out, "%s%s", k == places[place].keys ? "expected one of " : ", ", *k);
}

void reader_check_fields(struct reader *r, const struct yml_node *map, enum place place)
{
    if (map->plain && slice_has_byte(map->text, ':'))
        reader_fail(r, map->at, "expected a mapping; put a space after the colon in %s",
                    reader_quote(r, map->text));
    if (map->kind != YML_MAPPING || map->n == 0)
        reader_fail(r, map->at, "expected a mapping, such as %s", places[place].example);
    for (size_t i = 0; i < map->n && !r->failed; i++) {
        const struct yml_node *key = map->keys[i];
        if (is_one_of(key->text, places[place].keys))
            continue;
        AUTO(buf_fini) struct buf advice = {0};
        advise(&advice, key->text, map->values[i], place);
        reader_fail(r, key->at, "unknown key %s; %.*s", reader_quote(r, key->text), (int)advice.n,
                    (const char *)advice.p);
    }
    /* A user may be named null, and an empty `users:` has its own rules. */
    for (size_t i = 0; i < map->n && !r->failed; i++) {
        struct slice key = map->keys[i]->text;
        const struct yml_node *value = map->values[i];
        bool is_name = (slice_is(key, "user") || slice_is(key, "only")) && value->text.n > 0;
        if (!is_name && !(slice_is(key, "users") && value->kind == YML_MAPPING))
            reader_check_not_empty(r, value, key);
    }
}

struct field reader_field(const struct reader *r, const struct yml_node *map, const char *name)
{
    for (size_t i = 0; !r->failed && i < map->n; i++)
        if (slice_is(map->keys[i]->text, name))
            return (struct field){name, map->keys[i]->at, map->values[i]};
    return (struct field){name};
}

bool reader_is_null(const struct yml_node *node)
{
    return node->plain &&
           (node->text.n == 0 || is_one_of(node->text, KEYS("~", "null", "Null", "NULL")));
}

void reader_check_not_empty(struct reader *r, const struct yml_node *node, struct slice name)
{
    if (r->failed || (node->kind == YML_SCALAR ? !reader_is_null(node) : node->n > 0))
        return;
    const char *advice = "add a value, or remove the key";
    if (slice_is(name, "users"))
        advice = "list the users, indented below it";
    else if (slice_is(name, "only"))
        advice = "list the users that are allowed, including those with `may: [root]`";
    else if (node->text.n > 0)
        advice = "put the word in quotes if it is meant as text, or remove the key";
    reader_fail(r, node->at, "%s %s; %s", reader_quote(r, name),
                node->kind == YML_SEQUENCE  ? "is an empty list"
                : node->kind == YML_MAPPING ? "is an empty mapping"
                                            : "has no value",
                advice);
}

/* NOLINTNEXTLINE(misc-no-recursion): reader_expand has limited the depth */
static void flatten(struct reader *r, const struct yml_node *node, const char *name,
                    struct buf *out)
{
    bool is_name = node->text.n > 0 && (strcmp(name, "user") == 0 || strcmp(name, "only") == 0);
    if (!is_name && (node->kind == YML_SCALAR ? reader_is_null(node) : node->n == 0))
        reader_fail(r, node->at, "\"%s\" has an empty item; remove it, or put it in quotes", name);
    else if (node->kind != YML_SEQUENCE)
        buf_append(out, &node, sizeof(void *));
    for (size_t i = 0; node->kind == YML_SEQUENCE && i < node->n; i++)
        flatten(r, node->values[i], name, out);
}

struct items reader_items(struct reader *r, struct field f)
{
    AUTO(buf_fini) struct buf all = {0};
    if (f.value)
        flatten(r, f.value, f.name, &all);
    if (r->failed || all.n == 0)
        return (struct items){0};
    return (struct items){memcpy(arena_alloc(r->arena, all.n), all.p, all.n),
                          all.n / sizeof(void *)};
}
