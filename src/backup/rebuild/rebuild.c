#include "backup/rebuild/rebuild.h"

#include "backup/rebuild/inner.h"
#include "core/base/mem.h"
#include "setup/authority/authority.h"
#include "setup/authority/issuers.h"
#include "setup/node/init_key.h"
#include "setup/node/leave_marker.h"
#include "setup/node/paths.h"
#include "setup/node/recover.h"
#include "setup/node/ssh.h"

#include <sys/stat.h>

bool rebuild_is_snapshot(const char *source)
{
    struct stat st;
    return stat(source, &st) == 0 ? !S_ISDIR(st.st_mode) : !strchr(source, ':');
}

/* ---- The source ---- */

static enum rc open_source(struct rebuild *r)
{
    struct setup *s = &r->init.s;
    const char *source = r->opt->source;
    if (!rebuild_is_snapshot(source)) {
        enum rc rc = r->opt->open(s->cli, &r->backup, &s->err);
        return rc == RC_OK ? backup_image_map_without_keys(r->backup.image, &r->file.bbolt, &s->err)
                           : rc;
    }
    r->backup.bump = REBUILD_BUMP;
    enum rc rc = restore_open(source, true, &r->file, &s->err);
    if (rc == RC_OK && !r->file.has_hash)
        return err_set(
            &s->err, RC_INVALID,
            "%s has no checksum, so it may be incomplete: use a file that `snapshot save` wrote",
            source);
    return rc;
}

static void close_source(struct rebuild *r)
{
    if (r->backup.handle)
        r->opt->close(r->backup.handle);
    r->backup.handle = NULL;
    restore_close(&r->file);
    arena_fini(&r->copy);
    recovery_input_fini(&r->ca.from);
    recovery_key_fini(&r->key);
}

/* ---- The CA ---- */

/* A CA that was never sealed gets a new key later, so a missing file is not an error yet. */
static enum rc read_key(struct rebuild *r)
{
    struct init *c = &r->init;
    const char *given = c->opt->recovery_key;
    const char *path = given ? given : setup_text(&c->s, "%s/" RECOVERY_KEY_FILE, c->n.dir);
    struct err why = {0};
    enum rc rc = recovery_key_read(path, &r->key, &why);
    if (rc != RC_NOT_FOUND)
        return rc == RC_OK ? rc : err_set(&c->s.err, rc, "%s", why.text);
    r->key.path = NULL;
    err_set(&r->ca.no_key, rc,
            "the cluster's CA needs its recovery key, but %s does not exist: name the key with "
            "--recovery-key",
            path);
    return RC_OK;
}

static enum rc check_ca_in(struct rebuild *r, const char *dir)
{
    struct init *c = &r->init;
    enum rc rc = RC_OK;
    if (authority_needs_passphrase(dir))
        rc = c->opt->read_passphrase(&c->s, false, &c->passphrase);
    else if (c->opt->has_passphrase)
        rc = err_set(&c->s.err, RC_INVALID, "the cluster's CA has no passphrase: remove that flag");
    r->ca.passphrase = (const char *)c->passphrase.p;
    if (rc == RC_OK)
        rc = issuers_require_names(dir, c->opt->names, &c->s.err);
    return rc == RC_OK ? restore_ca_check(&r->ca, dir, &c->s.arena, &c->s.err) : rc;
}

/* The copy is tried in a scratch directory, so that a refusal changes nothing. */
static enum rc check_sealed_ca(struct rebuild *r)
{
    struct setup *s = &r->init.s;
    const char *dir = setup_text(s, "%s/checked-by-setup", r->init.n.dir);
    enum rc rc = sealed_unpack(&r->ca.from.copy, r->ca.key, dir, &s->err);
    if (rc == RC_OK)
        rc = check_ca_in(r, dir);
    path_remove_tree(dir);
    if (rc != RC_OK && rc != RC_EXISTS)
        setup_advise(s, "If the sealed CA is unusable, add --new-ca, and enrol all clients again.");
    return rc;
}

static enum rc check_ca(struct rebuild *r)
{
    struct setup *s = &r->init.s;
    r->ca.unpacks = r->init.replaces_ca; /* the directory will be empty by then */
    enum rc rc = r->ca.unpacks ? RC_OK : restore_ca_choose(&r->ca, &s->err);
    if (rc != RC_OK || r->ca.unpacks)
        return rc == RC_OK ? check_sealed_ca(r) : rc;
    if (authority_exists(r->ca.dir))
        return check_ca_in(r, r->ca.dir);
    setup_advise(s, "Name a copy of the CA's directory with --ca-dir, or create a new CA, with "
                    "which all clients must enrol again:");
    setup_advise(s, "  %s", setup_command(s, "new-ca", NULL));
    return err_set(&s->err, RC_NOT_FOUND, "%s has no sealed copy of a CA, and there is no CA in %s",
                   r->opt->source, r->ca.dir);
}

/* ---- The steps ---- */

static enum rc verify(void *arg)
{
    struct rebuild *r = arg;
    struct init *c = &r->init;
    const struct plan *p = &c->n.plan;
    if (plan_has_prepared_data(p)) {
        setup_say("This member's data is already restored. To restore again, first run `moat leave "
                  "--force`.");
        if (p->ssh && !r->opt->new_ca)
            setup_say("On each client that has not found this cluster yet, run: %s",
                      node_client_command(&c->n, node_ssh_route(&c->n)));
        return RC_OK;
    }
    bool begun = plan_exists(p) && *p->restores && authority_exists(p->ca_dir);
    AUTO(mem_free_at)
    char *dir = places_absolute(begun             ? p->ca_dir
                                : *c->opt->ca_dir ? c->opt->ca_dir
                                                  : c->n.places.ca);
    r->ca.dir = setup_text(&c->s, "%s", dir);
    r->ca.key = &r->key;
    enum rc rc = r->opt->new_ca ? RC_OK : read_key(r);
    if (rc == RC_OK)
        rc = open_source(r);
    if (rc == RC_OK)
        rc = rebuild_search(r);
    c->replaces_ca = rc == RC_OK && r->ca.from.copy.bundle.pem &&
                     !authority_is_of(dir, r->ca.from.copy.bundle.cluster) &&
                     leave_marker_names_ca(&c->n, dir);
    if (rc == RC_OK && !r->opt->new_ca)
        rc = check_ca(r);
    if (rc == RC_OK && r->ca.clock_doubt)
        setup_say("Warning: %s. If the clock is wrong, set it, run `moat leave --force`, and "
                  "restore again.",
                  r->ca.clock_doubt);
    c->cluster = r->ca.from.cluster;
    c->has_read_key = r->key.path;
    if (!c->s.options.has_ssh && !c->s.options.has_ssh_url)
        c->s.options.ssh = r->ca.over_ssh;
    return rc;
}

static enum rc take_over_ca(void *arg)
{
    struct rebuild *r = arg;
    struct node *n = &r->init.n;
    if (r->opt->new_ca)
        return RC_OK;
    r->ca.is_snapshot = !r->backup.image;
    enum rc rc = r->key.path ? RC_OK : init_key_open(n, r->init.opt->recovery_key, &r->key);
    if (rc == RC_OK)
        rc = restore_ca_take_over(&r->ca, n->plan.name,
                                  plan_url(n->s, &n->plan, n->plan.client_port), &n->s->err);
    if (rc != RC_OK)
        return rc;
    path_remove_tree(setup_text(n->s, "%s/invitations", r->ca.dir));
    setup_say("The CA is restored, and all former members are revoked.");
    if (r->ca.had_outbound)
        setup_say(
            "Warning: the former cluster had outbound members. Stop any that still run, because "
            "this command cannot reach them. New members must be able to connect to %s. If "
            "this machine is behind NAT, only its LAN can join until you forward its ports, "
            "and run: moat init --address PUBLIC-ADDRESS --behind-nat",
            n->plan.address);
    recover_explain_theft(n->s, r->ca.dir);
    if (r->backup.image)
        return RC_OK;
    setup_say("Warning: a snapshot lacks the revocations that followed it. Check `moat pki "
              "list`, and repeat them.");
    setup_say("Warning: if the CAs were rotated after the snapshot, the retired CAs are trusted "
              "again, and the renewed clients are locked out. Restore a newer snapshot, or enrol "
              "those clients again and run:");
    setup_say("  moat pki rotate-ca --recovery-key FILE --grace 0 --again");
    return RC_OK;
}

static enum rc restore_data(void *arg)
{
    struct rebuild *r = arg;
    struct node *n = &r->init.n;
    recovery_key_fini(&r->key); /* the temporary server is a fork of this process */
    enum rc rc = rebuild_prepare_data(r);
    close_source(r); /* a server in the foreground would keep the scratch files forever */
    if (rc == RC_OK && r->opt->new_ca)
        setup_say("The CA is new, so enrol each client again. Users keep their roles: moat invite "
                  "--user NAME");
    else if (rc == RC_OK)
        setup_say("Clients that joined after that revision need a new invitation. If the addresses "
                  "%shave changed, run on each client: %s",
                  n->plan.ssh ? "or the host keys " : "",
                  node_client_command(n, node_ssh_route(n)));
    return rc;
}

static const struct node_step steps[] = {
    {"verify", verify, .always = true},
    {"plan", init_plan, PLAN_BEGUN, .always = true},
    {"take-over-ca", take_over_ca},
    {"certificates", init_create_certificates, PLAN_ADOPTING},
    {"restore-data", restore_data, PLAN_STAGED},
    {"configure", init_configure, PLAN_CONFIGURED},
    {"start", init_start_member, .always = true},
    {"form-cluster", init_form_cluster, PLAN_DONE},
    {NULL},
};

int rebuild_cluster(const struct setup *s, const struct init_options *init,
                    const struct rebuild_options *opt)
{
    struct rebuild r = {.init = {.s = *s, .opt = init}, .opt = opt};
    int status = init_run(&r.init, &(struct operation){"restore", steps});
    close_source(&r);
    return status;
}
