#include "access/cluster/export.h"

#include "access/cluster/limits.h"
#include "access/cluster/target.h"
#include "access/file/write.h"
#include "access/rights/key_text.h"
#include "wire/mailbox.h"

#define LINE_WIDTH 100u /* a longer list gets one line per pattern */

static void write_patterns(struct buf *out, const struct access_grant *grants, size_t n,
                           enum access_mode mode)
{
    AUTO(buf_fini) struct buf flow = {0};
    AUTO(buf_fini) struct buf block = {0};
    for (size_t i = 0; i < n; i++) {
        if (grants[i].mode != mode)
            continue;
        buf_append_str(&flow, flow.n ? ", " : " [");
        access_write_pattern(&flow, grants[i].keys);
        buf_append_str(&block, "\n      - ");
        access_write_pattern(&block, grants[i].keys);
    }
    if (flow.n == 0)
        return;
    buf_append_u8(&flow, ']');
    size_t start = out->n;
    buf_printf(out, "\n    %s:", access_mode_name(mode));
    buf_append_slice(out, buf_slice(out->n - start + flow.n <= LINE_WIDTH ? &flow : &block));
}

static void write_may(struct buf *out, const struct access_user *u)
{
    bool any = false;
    for (enum access_may what = 0; what < ACCESS_MAY_COUNT; what++) {
        if (u->may[what] && (what == ACCESS_MAY_ROOT || !u->may[ACCESS_MAY_ROOT])) {
            buf_printf(out, "%s%s", any ? ", " : "\n    may: [", access_may_name(what));
            any = true;
        }
    }
    if (any)
        buf_append_u8(out, ']');
}

/* `moat invite` grants the key of the user's renewed certificate, even if a wider range covers it.
 */
static size_t drop_covered_renewal(struct access_grant *grants, size_t n, struct slice name,
                                   struct arena *a)
{
    AUTO(buf_fini) struct buf key = {0};
    buf_append_str(&key, MAILBOX_CERT_PREFIX);
    buf_append_slice(&key, name);
    const struct key_interval renewal = key_interval_of_key(a, buf_slice(&key));
    size_t at = n;
    bool covered = false;
    for (size_t i = 0; i < n; i++) {
        if (key_interval_equal(grants[i].keys, renewal))
            at = i;
        else if (grants[i].mode & ACCESS_READ)
            covered = covered || key_set_covers((struct key_set){&grants[i].keys, 1}, renewal);
    }
    if (at == n || !covered || grants[at].mode != ACCESS_READ)
        return n;
    memmove(&grants[at], &grants[at + 1], (n - at - 1) * sizeof(*grants));
    return n - 1;
}

static void write_user(struct buf *out, const struct access_user *u, struct arena *a)
{
    static const enum access_mode modes[] = {ACCESS_READ, ACCESS_READ_WRITE, ACCESS_WRITE};
    size_t n = 0;
    struct access_grant *grants = access_distinct_grants(u, a, &n);
    n = drop_covered_renewal(grants, n, u->name, a);
    access_write_user_key(out, u->name);
    size_t start = out->n;
    write_may(out, u);
    for (size_t i = 0; i < ARRAY_LEN(modes) && !u->may[ACCESS_MAY_ROOT]; i++)
        write_patterns(out, grants, n, modes[i]);
    if (access_limits_are_set(&u->limits)) {
        buf_append_str(out, "\n    limits: ");
        access_write_limits(out, &u->limits);
    }
    if (u->audit)
        buf_append_str(out, "\n    audit: true");
    buf_append_str(out, out->n == start ? " {}\n" : "\n");
}

static void write_settings(struct buf *out, const struct access_model *m)
{
    struct access_limits defaults = m->defaults;
    defaults.enforce = ACCESS_UNSET;
    if (access_limits_are_set(&defaults) || m->defaults.enforce == ACCESS_OFF)
        buf_append_str(out, "limits:\n");
    if (access_limits_are_set(&defaults)) {
        buf_append_str(out, "  default: ");
        access_write_limits(out, &defaults);
        buf_append_u8(out, '\n');
    }
    if (m->defaults.enforce == ACCESS_OFF)
        buf_append_str(out, "  enforce: false\n");
    if (m->tenants)
        buf_append_str(out, "tenants: true\n");
    if (m->audit)
        buf_append_str(out, "audit: true\n");
}

void access_export(const struct access_cluster *c, struct buf *out)
{
    AUTO(arena_fini) struct arena a = {0};
    AUTO(buf_fini) struct buf users = {0};
    const struct access_model m = access_cluster_model(c, &a);
    buf_append_str(out, "# Written by `moat access export`. The format is described in "
                        "moat-access.yaml(5).\n");
    if (!c->auth_enabled)
        buf_append_str(out, "# Authentication was disabled, so the cluster did not enforce these "
                            "rights.\n");
    for (size_t i = 0; i < c->limits.users_n; i++)
        if (!access_model_find(&m, c->limits.users[i].name))
            buf_printf(out, "# The cluster also has limits for %s, which is not a user.\n",
                       key_text_word_str(&a, c->limits.users[i].name));
    size_t invitations = 0;
    for (size_t i = 0; i < m.users_n; i++) {
        const struct access_user *u = &m.users[i];
        if (access_is_temporary(u->name))
            buf_printf(
                out,
                "# The cluster also has the temporary user %s%s, which the next apply deletes.\n",
                key_text_word_str(&a, u->name), u->may[ACCESS_MAY_ROOT] ? " (may: root)" : "");
        else if (access_is_invitation(c, u))
            invitations++;
        else
            write_user(&users, u, &a);
    }
    if (invitations > 0)
        buf_printf(out, "# The cluster also has %zu user%s for open invitations.\n", invitations,
                   invitations == 1 ? "" : "s");
    buf_append_str(out, users.n > 0 ? "users:\n" : "users: {}\n");
    buf_append_slice(out, buf_slice(&users));
    write_settings(out, &m);
}
