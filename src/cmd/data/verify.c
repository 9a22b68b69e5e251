/* verify - `moat verify`, which checks that two servers have the same keys at a revision. It
 * compares their hashes and, if the hashes differ, reports the first key that differs. */
#include "cmd/common/cmd.h"
#include "setup/connect/connection.h"
#include "setup/import/import_live.h"

#include <inttypes.h>
#include <stdio.h>

#define PAGE_KEYS 100 /* compared at once */
#define KEY_SHOWN 80  /* bytes of a key in a sentence */

enum { VERIFY_EQUAL, VERIFY_DIFFERS, VERIFY_FAILED };

struct side {
    struct connection remote;
    struct pb_hash_kv_response hash;
    struct arena arena; /* of the page */
    struct pb_range_response page;
    size_t at;       /* in the page */
    struct buf next; /* where the next page begins */
    bool more;
};

struct verify {
    struct side ours;
    struct side theirs;
    int64_t revision;
    struct err err;
};

static enum rc hash_side(struct verify *v, struct side *s)
{
    const struct pb_hash_kv_request ask = {.revision = v->revision};
    enum rc rc = calls_run(&s->remote.calls, METHOD_HASH_KV, &ask, &s->hash);
    return connect_explain(&s->remote, rc, &v->err);
}

static enum rc get_header(struct verify *v, struct side *s, struct pb_response_header *out)
{
    enum rc rc = calls_get_header(&s->remote.calls, (struct slice){0}, out);
    return connect_explain(&s->remote, rc, &v->err);
}

/* ---- Key by key ---- */

static void begin_pages(struct side *s)
{
    buf_append_u8(&s->next, 0);
    s->more = true;
}

/* The side's next pair; NULL: there is none. */
static enum rc peek(struct verify *v, struct side *s, const struct pb_key_value **out)
{
    *out = NULL;
    if (s->at == s->page.kvs_n && s->more) {
        const struct pb_range_request ask = {.key = buf_slice(&s->next),
                                             .range_end = SLICE_LIT("\0"),
                                             .limit = PAGE_KEYS,
                                             .revision = v->revision};
        arena_fini(&s->arena);
        s->page = (struct pb_range_response){0};
        s->at = 0;
        enum rc rc = calls_run_in(&s->remote.calls, METHOD_RANGE, &ask, &s->arena, &s->page);
        if (rc != RC_OK)
            return connect_explain(&s->remote, rc, &v->err);
        s->more = s->page.more && s->page.kvs_n > 0;
        if (s->page.kvs_n > 0) {
            buf_clear(&s->next);
            buf_append_slice(&s->next, s->page.kvs[s->page.kvs_n - 1].key);
            buf_append_u8(&s->next, 0);
        }
    }
    if (s->at < s->page.kvs_n)
        *out = &s->page.kvs[s->at];
    return RC_OK;
}

static void print_key(struct slice key)
{
    putchar('"');
    for (size_t i = 0; i < key.n && i < KEY_SHOWN; i++) {
        if (key.p[i] >= ' ' && key.p[i] < 127 && key.p[i] != '"' && key.p[i] != '\\')
            putchar(key.p[i]);
        else
            printf("\\x%02x", key.p[i]);
    }
    printf(key.n > KEY_SHOWN ? "…\"" : "\"");
}

static const char *difference(const struct pb_key_value *a, const struct pb_key_value *b)
{
    if (!slice_eq(a->value, b->value))
        return "has a different value";
    if (a->mod_revision != b->mod_revision)
        return "has a different mod revision";
    if (a->create_revision != b->create_revision)
        return "has a different create revision";
    if (a->version != b->version)
        return "has a different version";
    return a->lease != b->lease ? "has a different lease" : NULL;
}

/* Compare the next key of both; *done when there is none, or one differs. */
static int compare_next(struct verify *v, bool *done)
{
    const struct pb_key_value *a;
    const struct pb_key_value *b;
    if (peek(v, &v->ours, &a) != RC_OK || peek(v, &v->theirs, &b) != RC_OK)
        return VERIFY_FAILED;
    *done = true;
    if (!a && !b)
        return VERIFY_EQUAL;
    int order = !a ? 1 : !b ? -1 : slice_cmp(a->key, b->key);
    const char *what = order == 0 ? difference(a, b) : NULL;
    if (order == 0 && !what) {
        v->ours.at++;
        v->theirs.at++;
        *done = false;
        return VERIFY_EQUAL;
    }
    printf("different at revision %" PRId64 ": the first differing key is ", v->revision);
    print_key(order > 0 ? b->key : a->key);
    if (order == 0)
        printf(", which %s\n", what);
    else
        printf(", which only %s has\n", order > 0 ? v->theirs.remote.urls : v->ours.remote.urls);
    return VERIFY_DIFFERS;
}

static int compare_keys(struct verify *v)
{
    int result = VERIFY_EQUAL;
    begin_pages(&v->ours);
    begin_pages(&v->theirs);
    for (bool done = false; !done && result == VERIFY_EQUAL;)
        result = compare_next(v, &done);
    if (result != VERIFY_EQUAL)
        return result;
    int64_t a = v->ours.hash.compact_revision;
    int64_t b = v->theirs.hash.compact_revision;
    printf("the keys at revision %" PRId64
           " are equal, but the two servers store different revision histories",
           v->revision);
    if (a != b)
        printf(": compacted at %" PRId64 " and at %" PRId64 "\n", a, b);
    else
        printf("\n");
    return a != b ? VERIFY_EQUAL : VERIFY_DIFFERS;
}

static int verify(struct verify *v)
{
    struct pb_response_header ours;
    struct pb_response_header theirs;
    if (v->revision == 0) {
        if (get_header(v, &v->ours, &ours) != RC_OK || get_header(v, &v->theirs, &theirs) != RC_OK)
            return VERIFY_FAILED;
        v->revision = ours.revision < theirs.revision ? ours.revision : theirs.revision;
    }
    if (hash_side(v, &v->ours) != RC_OK || hash_side(v, &v->theirs) != RC_OK)
        return VERIFY_FAILED;
    if (v->ours.hash.hash != v->theirs.hash.hash)
        return compare_keys(v);
    printf("equal at revision %" PRId64 ": hash %" PRIu32 "\n", v->revision, v->ours.hash.hash);
    return VERIFY_EQUAL;
}

static void close_side(struct side *s)
{
    arena_fini(&s->arena);
    buf_fini(&s->next);
    connect_close(&s->remote);
}

static enum rc open_ours(struct connection *c, const struct flag_values *flags, struct err *err)
{
    const struct connect_sources sources = {.flags = flags};
    struct connect_choice *choice = &c->choice;
    enum rc rc = connect_resolve(&sources, &connect_policy_no_variables, choice, err);
    if (rc != RC_OK)
        return rc;
    const struct tls_options files = {.cacert = connect_given(choice, "cacert"),
                                      .cert = connect_given(choice, "cert"),
                                      .key = connect_given(choice, "key")};
    const struct connect_settings with = connect_settings_of(connect_given(choice, "user"), files);
    const char *urls = flag_value_text(flag_strings(&choice->values, "endpoints"), &choice->arena);
    return connect_open_urls(c, urls, &with, err);
}

static enum rc open_theirs(struct connection *c, const struct flag_values *flags, struct err *err)
{
    const struct tls_options files = {.cacert = flag_given(flags, "against-cacert"),
                                      .cert = flag_given(flags, "against-cert"),
                                      .key = flag_given(flags, "against-key")};
    struct connect_settings with = connect_settings_of(flag_given(flags, "against-user"), files);
    with.ssh = bastion_options_of(flags); /* the SSH flags apply only to this side */
    return connect_open_urls(c, flag_string(flags, "against"), &with, err);
}

int moat_verify(struct cli *cli)
{
    struct verify v = {.ours.remote.on_lost = import_report_lost,
                       .theirs.remote.on_lost = import_report_lost,
                       .revision = flag_int(&cli->flags, "rev")};
    if (cli->args.n > 0)
        return cli_usage_error(cli, "accepts 0 arg(s), received %zu", cli->args.n);
    if (v.revision < 0)
        return cli_usage_error(cli, "invalid --rev=%" PRId64 ": the revision must not be negative",
                               v.revision);
    enum rc rc = open_ours(&v.ours.remote, &cli->flags, &v.err);
    if (rc == RC_OK)
        rc = open_theirs(&v.theirs.remote, &cli->flags, &v.err);
    int result = rc == RC_OK ? verify(&v) : VERIFY_FAILED;
    if (result == VERIFY_FAILED)
        fprintf(stderr, "moat: %s\n", v.err.text);
    close_side(&v.ours);
    close_side(&v.theirs);
    return result;
}
