#include "setup/tunnel/client_invite.h"

#include "core/base/mem.h"

#include <ctype.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

struct inviter client_inviter(struct setup *s, const char *hub)
{
    struct stat st;
    bool is_dir = hub && stat(hub, &st) == 0 && S_ISDIR(st.st_mode);
    struct hub_options opt = {.args.file = is_dir ? NULL : hub, .state_dir = is_dir ? hub : NULL};
    hub_options_complete(&opt);
    struct inviter v = inviter_of(s, opt);
    v.may_start = !hub;
    return v;
}

enum rc client_invite(struct inviter *v, struct inviter_terms terms,
                      const struct attendant_options *ca, struct invitation *i)
{
    struct setup *s = v->s;
    char *name = setup_text(s, "%.32s", i->terms.user); /* a hub's names are more restricted */
    for (char *c = name; *c; c++)
        if (!isalnum((unsigned char)*c) && *c != '-')
            *c = '_';
    terms.name = enrol_name_is_valid(name) ? name : setup_text(s, "user-%s", name);
    terms.invitation = i->id;
    terms.reach = i->addresses;
    if (inviter_prepare(v, &terms) != RC_OK)
        return s->err.rc;
    AUTO(mem_free_at) char *dir = realpath(v->hub.opt.state_dir, NULL);
    if (attendant_note_hub(ca, i->id, dir, v->record.name, &s->err) != RC_OK ||
        inviter_commit(v) != RC_OK)
        return s->err.rc;
    if (!v->hub.hub_runs)
        setup_say("Warning: no hub is running at %s. Start it before the client joins.", dir);
    v->token.cluster = i->token;
    if (!terms.key_file)
        i->token = tunnel_token_text(&v->token, &s->arena);
    return RC_OK;
}

/* The CA's account can store any path, and root must not write where that account leads it. */
static enum rc check_path(struct setup *s, const char *path, const char *ca_dir)
{
    struct stat ca = {0};
    struct stat st;
    if (stat(ca_dir, &ca) == 0 && ca.st_uid == geteuid())
        return RC_OK;
    for (int n = 1; path[n - 1]; n++)
        if ((path[n] == '/' || !path[n]) && (lstat(setup_text(s, "%.*s", n, path), &st) != 0 ||
                                             !S_ISDIR(st.st_mode) || st.st_uid == ca.st_uid))
            return err_set(&s->err, RC_PERMISSION,
                           "%.*s is not a directory, or belongs to the CA's account", n, path);
    return RC_OK;
}

static enum rc revoke_key(struct setup *s, const struct invitation *i)
{
    AUTO(inviter_fini) struct inviter v = client_inviter(s, i->hub_dir);
    if (inviter_open(&v) != RC_OK || !v.store.account || v.store.records.damaged)
        return err_set(&s->err, RC_IO, "the hub's records are missing or damaged");
    const struct enrol_record *r = enrol_find(&v.store.records, i->hub_name);
    return r && strcmp(r->invitation, i->id) == 0 ? inviter_revoke(&v, i->hub_name) : RC_OK;
}

enum rc client_revoke(const struct attendant_options *ca, struct texts ids, struct err *err)
{
    AUTO(invitations_fini) struct invitations all = {0};
    enum rc rc = ids.n > 0 ? invitations_load(ca->dir, &all, err) : RC_OK;
    for (size_t k = 0; k < all.n; k++) {
        const struct invitation *i = &all.v[k];
        struct setup s = {0};
        if (!*i->hub_dir || !texts_contain(ids, i->id))
            continue;
        if (check_path(&s, i->hub_dir, ca->dir) == RC_OK && revoke_key(&s, i) == RC_OK) {
            (void)!attendant_note_hub(ca, i->id, "", "", &(struct err){0});
        } else {
            setup_advise(&s, "To revoke the SSH key, run this on the hub's machine:");
            setup_advise(&s, "  moat hub revoke %s --state-dir %s", setup_word(&s, i->hub_name),
                         setup_word(&s, i->hub_dir));
            rc = err_set(err, s.err.rc, "an SSH key of %s was not revoked", i->terms.user);
        }
        (void)setup_end(&s, s.err.rc);
    }
    return rc;
}
