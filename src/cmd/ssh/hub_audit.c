/* hub_audit - the commands `moat hub audit verify` and `moat hub audit show`
 * (docs/internals/formats/audit.md). */
#include "cmd/ssh/hub.h"
#include "core/base/mem.h"
#include "core/base/text.h"
#include "core/cli/time_arg.h"
#include "ssh/hub/audit.h"

#include <stdio.h>

/* The filters --since and --key. An event must match both. */
struct selection {
    int64_t since_ms;
    const char *key; /* NULL selects all keys */
    /* Whether --key is matched against key comments. It is false if --key is a fingerprint, because
     * anyone could put that fingerprint in the comment of another key. */
    bool is_comment;
    struct buf fingerprints; /* NUL-terminated fingerprints of the keys that match --key */
};

static void selection_fini(struct selection *s)
{
    buf_fini(&s->fingerprints);
}

static bool has_fingerprint(const struct selection *s, struct slice key)
{
    for (struct slice rest = buf_slice(&s->fingerprints); rest.n > 0;)
        if (slice_eq(slice_take_until(&rest, '\0'), key))
            return true;
    return false;
}

static bool is_selected(void *arg, const struct audit_summary *event)
{
    struct selection *s = arg;
    int64_t at_ms = 0;
    /* Only some events include the key's comment. When a comment matches --key, remember the key's
     * fingerprint, so that later events of that key match too. This works even if the key is no
     * longer in authorized_keys. */
    bool is_named = s->is_comment && slice_is(event->comment, s->key);
    if (is_named && event->key.n > 0 && !has_fingerprint(s, event->key)) {
        buf_append_slice(&s->fingerprints, event->key);
        buf_append_u8(&s->fingerprints, '\0');
    }
    if (time_arg_absolute(event->time, &at_ms) && at_ms < s->since_ms)
        return false;
    return !s->key || is_named || has_fingerprint(s, event->key);
}

static char *log_path(const struct cli *cli)
{
    AUTO(hub_options_fini) struct hub_options opt = hub_options_of(cli);
    return cli->args.n > 0 ? mem_strdup(cli->args.v[0])
                           : mem_printf("%s/" AUDIT_FILE, opt.state_dir);
}

int moat_hub_audit_verify(struct cli *cli)
{
    AUTO(mem_free_at) char *path = log_path(cli);
    struct audit_reading r = {.path = path, .complaints = stderr};
    if (!audit_read_path(&r, false))
        return 1;
    printf("ok: %s has %zu intact line%s%s%s\n", r.path, r.lines, r.lines == 1 ? "" : "s",
           r.lines > 0 ? "; the last hash is " : "", r.hash);
    return 0;
}

int moat_hub_audit_show(struct cli *cli)
{
    AUTO(mem_free_at) char *path = log_path(cli);
    AUTO(selection_fini)
    struct selection s = {.since_ms = INT64_MIN, .key = flag_given(&cli->flags, "key")};
    struct audit_reading r = {
        .path = path, .shown = stdout, .complaints = stderr, .selects = is_selected, .arg = &s};
    char quoted[TEXT_QUOTED_MAX];
    struct err err = {0};
    if (flag_changed(&cli->flags, "since") &&
        time_arg_flag("since", flag_string(&cli->flags, "since"), TIME_ARG_ECHO_TIME_OF_DAY,
                      &s.since_ms, &err) != RC_OK)
        return cli_usage_error(cli, "invalid --since: %s", err.text);
    if (flag_changed(&cli->flags, "key") && !(s.key && *s.key))
        return cli_usage_error(cli, "--key is empty; expected a fingerprint, key file or comment");
    s.is_comment = s.key && hub_find_keys(cli, s.key, &s.fingerprints);
    bool follows = flag_bool(&cli->flags, "follow");
    if (follows)
        setlinebuf(stdout);
    if (!audit_read_path(&r, follows))
        return 1;
    if (s.key && s.fingerprints.n == 0)
        return cli_fail(1,
                        "--key %s is not a fingerprint (SHA256:...) or a public key file, and no "
                        "key in authorized_keys or in the audit log has that comment",
                        text_quote(slice_str(s.key), quoted));
    return 0;
}
