#include "setup/tunnel/client_invite.h"

#include "core/base/mem.h"
#include "core/base/text.h"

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
    v->record.user = i->terms.user;
    AUTO(token_fini) struct token inner = {0};
    if (token_parse(slice_str(i->token), &inner, &s->err) != RC_OK)
        return s->err.rc;
    v->record.cluster = setup_text(s, "%s", inner.cluster);
    AUTO(mem_free_at) char *dir = realpath(v->hub.opt.state_dir, NULL);
    const char *hub_key = setup_text(s, "%s %s %s", i->id, v->record.name, dir);
    if (attendant_note_hub(ca, i->id, hub_key, &s->err) != RC_OK || inviter_commit(v) != RC_OK)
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
        if ((path[n] == '/' || !path[n]) &&
            (lstat(setup_text(s, "%.*s", n, path), &st) != 0 || !S_ISDIR(st.st_mode) ||
             st.st_uid == ca.st_uid || st.st_mode & (S_IWGRP | S_IWOTH)))
            return err_set(&s->err, RC_PERMISSION,
                           "%.*s is not a directory, or the CA's account may change it", n, path);
    return RC_OK;
}

static enum rc revoke_key(struct setup *s, const char *id, const char *name, const char *dir)
{
    AUTO(inviter_fini) struct inviter v = client_inviter(s, dir);
    if (inviter_open(&v) != RC_OK || !v.store.account || v.store.records.damaged)
        return err_set(&s->err, RC_IO, "the hub's records are damaged, or not on this machine");
    const struct enrol_record *r = enrol_find(&v.store.records, name);
    return r && strcmp(r->invitation, id) == 0 ? inviter_revoke(&v, name) : RC_OK;
}

int client_revoke(const struct attendant_options *ca, const char *hub_key)
{
    struct setup s = {0};
    struct slice rest = slice_str(hub_key);
    const char *id = arena_string(&s.arena, slice_take_until(&rest, ' '));
    const char *name = arena_string(&s.arena, slice_take_until(&rest, ' '));
    const char *dir = arena_string(&s.arena, rest);
    if (check_path(&s, dir, ca->dir) == RC_OK && revoke_key(&s, id, name, dir) == RC_OK) {
        (void)!attendant_note_hub(ca, id, "", &(struct err){0});
    } else {
        setup_advise(&s, "The SSH key was not revoked. Run this on the hub's machine:");
        setup_advise(&s, "  moat hub revoke %s --state-dir %s", setup_word(&s, name),
                     setup_word(&s, dir));
    }
    return setup_end(&s, s.err.rc);
}
