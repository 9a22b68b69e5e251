#include "setup/node/approve.h"

#include "core/base/text.h"
#include "core/os/atomic_file.h"
#include "core/x509/template.h"
#include "pki/ca/owner.h"
#include "pki/trust/install.h"
#include "setup/node/node.h"
#include "setup/node/user_members.h"
#include "setup/profile/renew.h"

#include <limits.h>

enum rc approve_read(struct setup *s, const char *given, struct trust_bundle *out)
{
    AUTO(buf_fini) struct buf text = {0};
    struct err why = {0};
    if (strstr(given, TRUST_WORD_PREFIX) || strcspn(given, "/") > NAME_MAX || strchr(given, '\n'))
        buf_append_str(&text, given);
    else if (atomic_file_read(given, &text, &s->err) != RC_OK)
        return s->err.rc;
    if (trust_parse_pasted(buf_slice(&text), &s->arena, out, &why) == RC_OK)
        return RC_OK;
    setup_advise(s, "Pass the whole word that begins with " TRUST_WORD_PREFIX
                    ", or the file " TRUST_FILE " from the CA's directory.");
    return err_set(&s->err, RC_INVALID, "cannot use --trust: %s", why.text);
}

/* The operator vouches for the key. All other rules for a next bundle still hold. */
static enum rc approve_dir(struct setup *s, const struct trust_bundle *b, const char *dir,
                           bool is_member, bool write)
{
    CA_OWNER_SCOPE(is_member ? dir : "");
    struct trust_bundle pin;
    struct err why = {0};
    enum rc rc = trust_read(dir, &s->arena, &pin, &s->err);
    if (rc != RC_OK || (pin.pem && strcmp(pin.pem, b->pem) == 0))
        return rc;
    pin.key = b->key;
    pin.holder = b->holder;
    if (pin.pem && trust_check_next(&pin, SLICE_LIT(""), b, &why) != RC_OK && why.rc != RC_OK) {
        setup_advise(s, "The current bundle is the file " TRUST_FILE " in the CA's directory.");
        return err_set(&s->err, why.rc, "cannot approve the bundle for %s: %s", dir, why.text);
    }
    if (!write)
        return RC_OK;
    s->changed = true;
    setup_say("Installing the bundle in %s.", dir);
    return is_member ? trust_install(dir, b, &s->err)
                     : profile_set_trust(&(struct profile){.dir = dir}, b, true, &s->err);
}

static enum rc find_dirs(struct setup *s, const char *cluster, struct texts *members,
                         struct texts *clients)
{
    AUTO(pki_list_fini) struct pki_list dirs = {0};
    struct user_members all = {0};
    enum rc rc = user_members_select(s, &all);
    for (size_t i = 0; i < all.n && rc == RC_OK; i++) {
        AUTO(node_close) struct node n = {0};
        rc = node_find(&n, s, all.v[i].dir_name);
        if (rc != RC_OK || strcmp(all.v[i].plan.cluster, cluster) != 0)
            continue;
        texts_add(members, &s->arena, n.places.pki);
        pki_list_add(&dirs, 0, slice_str(n.client_dir));
    }
    if (*s->options.dir && members->n == 0)
        pki_list_add(&dirs, 0, slice_str(s->options.dir));
    else if (rc == RC_OK)
        rc = renew_list_dirs(&dirs, &s->err);
    for (size_t i = 0; i < dirs.n; i++) {
        AUTO(profile_fini) struct profile p = {0};
        struct err why = {0};
        if (profile_read(&p, dirs.v[i].text, &why) == RC_OK &&
            strcmp(p.settings.cluster, cluster) == 0)
            texts_add(clients, &s->arena, p.dir);
        else if (why.rc != RC_OK && why.rc != RC_NOT_FOUND)
            setup_say("Warning: %s", why.text);
    }
    if (rc != RC_OK || members->n + clients->n > 0)
        return rc;
    setup_advise(s, "Run the command as the account that has joined, with the same --dir.");
    return err_set(&s->err, RC_FOREIGN,
                   "the bundle belongs to another cluster, or this account has no member and no "
                   "client directory");
}

enum rc approve_bundle(struct setup *s, const struct trust_bundle *b)
{
    struct texts members = {0};
    struct texts clients = {0};
    enum rc rc = find_dirs(s, b->cluster, &members, &clients);
    for (int write = 0; write < 2; write++) {
        for (size_t i = 0; i < members.n && rc == RC_OK; i++)
            rc = approve_dir(s, b, members.v[i], true, write);
        for (size_t i = 0; i < clients.n && rc == RC_OK; i++)
            rc = approve_dir(s, b, clients.v[i], false, write);
    }
    s->result = (struct output){.state = "trusted", .client_dir = clients.n ? clients.v[0] : NULL};
    if (rc == RC_OK)
        setup_say("This machine %s trusts the bundle's CAs, and the recovery key %s. Their holders "
                  "have full access to the cluster.",
                  s->changed ? "now" : "already",
                  age_recipient_text(&b->recipient, (char[AGE_RECIPIENT_TEXT_MAX]){0}));
    return rc;
}
