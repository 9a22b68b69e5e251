/* verify - `moat verify`, which checks that two servers have the same keys at a revision. It
 * compares their hashes and, if the hashes differ, reports the first key that differs. */
#include "backup/compare/servers.h"
#include "cmd/common/cmd.h"
#include "setup/connect/connection.h"
#include "setup/import/import_live.h"
#include "setup/profile/follow.h"

#include <inttypes.h>
#include <stdio.h>

#define KEY_SHOWN 80 /* maximum bytes of a key to print */

enum { VERIFY_EQUAL, VERIFY_DIFFERS, VERIFY_FAILED };

struct side {
    struct connection remote;
    struct pb_hash_kv_response hash;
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

static int compare_keys(struct verify *v)
{
    struct connection *ours = &v->ours.remote;
    struct connection *theirs = &v->theirs.remote;
    struct servers_difference d;
    enum rc rc = servers_compare(&ours->calls, &theirs->calls, v->revision, &d);
    const struct connection *named = d.server == &ours->calls ? ours : theirs;
    if (connect_explain(named, rc, &v->err) != RC_OK)
        return VERIFY_FAILED;
    if (d.found) {
        printf("different at revision %" PRId64 ": the first differing key is ", v->revision);
        print_key(buf_slice(&d.key));
        if (d.what)
            printf(", which %s\n", d.what);
        else
            printf(", which only %s has\n", named->urls);
        buf_fini(&d.key);
        return VERIFY_DIFFERS;
    }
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
    struct connect_settings with = connect_settings_of(connect_given(choice, "user"), files);
    /* For the server in --endpoints, use the user's saved SSH settings (in the client directory).
     * The SSH flags on the command line apply only to the --against server. */
    if (choice->directory.applies) {
        with.ssh =
            (struct bastion_options){.url = choice->directory.profile.ssh, .try_names = true};
        follow_route(&choice->directory.profile, &with.ssh);
    }
    const char *urls = flag_value_text(flag_strings(&choice->values, "endpoints"), &choice->arena);
    return connect_open_urls(c, urls, &with, err);
}

static enum rc open_theirs(struct connection *c, const struct flag_values *flags, struct err *err)
{
    const struct tls_options files = {.cacert = flag_given(flags, "against-cacert"),
                                      .cert = flag_given(flags, "against-cert"),
                                      .key = flag_given(flags, "against-key")};
    struct connect_settings with = connect_settings_of(flag_given(flags, "against-user"), files);
    with.ssh = bastion_options_of(flags); /* the SSH flags apply only to the --against server */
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
    connect_close(&v.ours.remote);
    connect_close(&v.theirs.remote);
    return result;
}
