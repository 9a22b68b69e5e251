#include "access/cluster/prune_advice.h"

#include "access/rights/key_text.h"
#include "core/base/mem.h"
#include "core/text/shell_quote.h"

/* Bytes that cannot be pasted into a shell are described in a comment instead. */
static void add_command(struct arena *a, const char *command, struct slice argument,
                        struct access_remarks *out)
{
    AUTO(mem_free_at) char *word = shell_word(arena_string(a, argument));
    if (key_text_printable_len(argument) < argument.n)
        access_remark(out, "  # and %s", key_text_word_str(a, argument));
    else
        access_remark(out, "  %s %s%s", command,
                      slice_has_prefix(argument, SLICE_LIT("-")) ? "-- " : "", word);
}

/* Other users may need these keys, so the command that is ready to paste only lists them. */
static void add_keys(struct access_proposal *p, struct key_interval keys,
                     struct access_remarks *out)
{
    struct arena *a = &p->arena;
    struct slice prefix;
    const char *get = arena_printf(a, "moat ctl get%s --keys-only", p->connection.ctl_flags);
    if (key_interval_is_prefix(keys, &prefix))
        add_command(a, arena_printf(a, "%s --prefix", get), prefix, out);
    else if (key_interval_is_key(keys))
        add_command(a, get, keys.from, out);
    else
        access_remark(out, "  # and %s", key_text_interval_str(a, keys));
}

void access_prune_advice(struct access_proposal *p, struct access_remarks *out)
{
    AUTO(access_remarks_fini) struct access_remarks keys = {0};
    size_t deleted = 0;
    for (size_t i = 0; i < p->target.unlisted_n; i++) {
        const struct access_user *u = p->target.unlisted[i].user;
        if (!p->target.unlisted[i].deleted)
            continue;
        if (deleted++ == 0)
            access_remark(out, "A deleted user's certificates and invitations stay valid. Revoke "
                               "them on the CA's machine:");
        add_command(&p->arena, "moat pki revoke", u->name, out);
        for (size_t k = 0; k < u->grants_n; k++)
            if (u->grants[k].mode & ACCESS_WRITE)
                add_keys(p, u->grants[k].keys, &keys);
    }
    if (deleted == 0)
        return;
    access_remark(out, "Leases stay until they expire. Before you reuse a name, end its leases "
                       "with `moat ctl lease revoke ID`. To list all leases:");
    access_remark(out, "  moat ctl lease list%s", p->connection.ctl_flags);
    if (keys.n > 0)
        access_remark(out, "Keys stay until you delete them with `moat ctl del`. To list them:");
    for (const char *s = access_remarks_next(&keys, NULL); s; s = access_remarks_next(&keys, s))
        access_remark(out, "%s", s);
    access_remark(
        out, "SSH keys stay valid until you write the SSH files again with `moat access ssh`.");
}
