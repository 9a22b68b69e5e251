#include "setup/node/init.h"

#include "core/base/mem.h"
#include "core/base/secret.h"
#include "core/os/disk.h"
#include "core/os/process.h"
#include "core/os/random.h"
#include "pki/ca/create.h"
#include "setup/authority/authority.h"
#include "setup/authority/issuers.h"
#include "setup/node/ca_home.h"
#include "setup/node/config.h"
#include "setup/node/data.h"
#include "setup/node/firewall.h"
#include "setup/node/host.h"
#include "setup/node/image.h"
#include "setup/node/init_key.h"
#include "setup/node/init_steps.h"
#include "setup/node/leave_marker.h"
#include "setup/node/membership.h"
#include "setup/node/move.h"
#include "setup/node/paths.h"
#include "setup/node/preflight.h"
#include "setup/node/server.h"
#include "setup/node/ssh.h"
#include "setup/node/ssh_publish.h"
#include "setup/node/takeover.h"
#include "setup/node/user_members.h"
#include "setup/service/child.h"

#include <fcntl.h>
#include <inttypes.h>
#include <unistd.h>

static const char *passphrase_of(const struct init *c)
{
    return c->passphrase.n > 0 ? (const char *)c->passphrase.p : NULL;
}

static enum rc read_passphrase(struct init *c)
{
    const char *dir = c->n.plan.ca_dir;
    bool given = c->opt->has_passphrase;
    bool exists = authority_exists(dir) && !c->ca_decision.sets_ca_aside;
    bool needed = exists && authority_needs_passphrase(dir);
    if (c->cluster)
        return RC_OK;
    /* A complete cluster starts without its CA. */
    if (plan_is_done(&c->n.plan) ? !needed || !given || service_is_unit(&c->n.server)
                                 : !needed && !given)
        return RC_OK;
    return passphrase_of(c) ? RC_OK : c->opt->read_passphrase(&c->s, !exists, &c->passphrase);
}

/* ---- The plan ---- */

static enum rc open_node(struct init *c)
{
    struct user_members all;
    const char *name;
    enum rc rc = host_choose_name(&c->s, &name);
    if (rc == RC_OK)
        rc = user_members_list(&all, &c->s);
    if (rc != RC_OK)
        return rc;
    const struct user_member *first = user_members_find(&all, "");
    bool resumes = first && !c->s.options.name;
    return node_open(&c->n, &c->s, resumes ? first->dir_name : name);
}

static enum rc refuse_joined(struct init *c)
{
    struct setup *s = &c->s;
    const char *other = setup_new_dir(s, "second-cluster");
    plan_advise_start(s, &c->n.plan, c->n.places.dir);
    setup_advise(s, "To take that member out of its cluster and clear this machine, run: %s",
                 node_leave_command(&c->n));
    setup_advise(s, "To create a separate cluster on this machine, run:");
    setup_advise(s, "  %s",
                 setup_command_with(s, (const char *const[]){"dir", other, "client-port", "12379",
                                                             "peer-port", "12380", NULL}));
    return err_set(&s->err, RC_EXISTS, "`moat join` has already set up the member %s in %s",
                   c->n.plan.name, c->n.dir);
}

static enum rc make_plan(struct init *c)
{
    struct setup *s = &c->s;
    struct plan *p = &c->n.plan;
    const char *ca_dir = c->opt->ca_dir;
    AUTO(mem_free_at) char *ca_path = places_absolute(*ca_dir ? ca_dir : c->n.places.ca);
    uint64_t token;
    os_random(&token, sizeof(token));
    *p = (struct plan){.invitation = "",
                       .cluster = "",
                       .client_port = PLAN_CLIENT_PORT,
                       .peer_port = PLAN_PEER_PORT,
                       .ssh = s->options.ssh,
                       .ssh_url = "",
                       .ssh_id = "",
                       .ssh_hostkey = "",
                       .cluster_token = setup_text(s, "moat-%016" PRIx64, token),
                       .ca_dir = setup_text(s, "%s", ca_path),
                       .members = c->opt->members,
                       .restores = c->opt->restores,
                       .adopt = c->opt->adopt};
    enum rc rc = host_choose_name(s, &p->name);
    if (rc == RC_OK)
        rc = plan_apply_flags(s, p);
    return rc == RC_OK && !p->address ? host_choose_address(s, &p->address) : rc;
}

static enum rc decide_new_ca(struct init *c)
{
    struct setup *s = &c->s;
    struct node *n = &c->n;
    const char *dir = n->plan.ca_dir;
    c->ca_decision =
        dir_decide_new_ca(&(struct new_ca_facts){.has_ca = authority_exists(dir),
                                                 .has_left = leave_marker_exists(n),
                                                 .is_retired = leave_marker_names_ca(n, dir),
                                                 .is_container = getpid() == 1,
                                                 .restores = c->opt->restores,
                                                 .keeps_ca = c->cluster,
                                                 .is_of_backup = !c->replaces_ca,
                                                 .names_recovery_key = c->opt->recovery_key});
    if (c->ca_decision.refusal == NEW_CA_ACCEPTED)
        return RC_OK;
    if (c->ca_decision.refusal == NEW_CA_CONTAINER_HAS_LEFT)
        return err_set(&s->err, RC_EXISTS,
                       "the member in %s has left its cluster: remove this container, or give it "
                       "an empty volume for a new cluster",
                       n->dir);
    setup_advise(s, "To add a member to that cluster, run:");
    setup_advise(s, "  moat invite --member --ca-dir %s", setup_word(s, dir));
    setup_advise(s, "If that cluster no longer exists, move its CA away and repeat the command:");
    setup_advise(s, "  mv -T %s %s", setup_word(s, dir), setup_word(s, setup_free_path(s, dir)));
    return err_set(&s->err, RC_EXISTS, "%s already holds the CA of a cluster", dir);
}

static enum rc refuse_shared_ca_dir(struct init *c)
{
    struct setup *s = &c->s;
    const char *dir = c->n.plan.ca_dir;
    setup_forget(s);
    setup_advise(s, "Give the CA its own directory:");
    setup_advise(s, "  %s", setup_command(s, "ca-dir", setup_text(s, "%s/moat-ca", dir)));
    return err_set(&s->err, RC_EXISTS, "cannot create the CA in %s, which contains other files",
                   dir);
}

/* Leaves the new plan in the node, but does not store it. */
static enum rc check_new_cluster(struct init *c)
{
    struct node *n = &c->n;
    enum rc rc = init_key_check_algorithms(&c->s);
    if (rc == RC_OK)
        rc = make_plan(c);
    if (rc == RC_OK)
        rc = issuers_check_names(c->opt->names, n->plan.address, &c->s.err);
    if (rc == RC_OK)
        rc = node_ssh_check(n, &n->plan);
    if (rc == RC_OK)
        rc = decide_new_ca(c);
    if (rc == RC_OK)
        rc = init_key_check(n, c->opt->recovery_key);
    if (rc == RC_OK)
        rc = node_check_client_dir(n, c->cluster ? c->cluster : "no cluster yet");
    if (rc == RC_OK)
        rc = read_passphrase(c);
    if (rc == RC_OK)
        rc = preflight_check_files(n, &c->decision);
    if (rc != RC_OK)
        return rc;
    n->plan.adopt = n->plan.adopt && c->decision.data != DATA_DELETE && node_data_exists(n);
    if (c->opt->adopt && !n->plan.adopt)
        setup_say("Warning: --adopt found no data in %s, so the new cluster will be empty.",
                  n->places.data);
    rc = image_check_volumes(n->places.data, !n->plan.adopt, &c->s.err);
    if (rc == RC_OK)
        rc = preflight_check_ports(n);
    if (rc == RC_OK && n->places.system && !n->plan.adopt &&
        n->plan.client_port == PLAN_CLIENT_PORT)
        rc = c->opt->check_no_etcd(&c->s.err);
    if (rc == RC_OK)
        rc = preflight_check_takeover(n, &c->decision);
    return rc == RC_OK && n->plan.adopt ? first_store_check_adoption(n) : rc;
}

/* For a CA that `moat pki init` has created, and that the cluster is about to use. */
static enum rc check_ca_keys(struct init *c)
{
    enum rc rc = authority_try_keys(c->n.plan.ca_dir, passphrase_of(c), &c->s.err);
    if (rc == RC_PERMISSION)
        setup_advise(&c->s, "Give the CA's passphrase with --passphrase or --passphrase-file.");
    return rc;
}

/* Check the CA's directory and the recovery key, which init_create_certificates will use. */
static enum rc check_ca_files(struct init *c)
{
    struct node *n = &c->n;
    const char *dir = n->plan.ca_dir;
    bool creates_ca = !c->cluster && access(setup_text(n->s, "%s/record", dir), F_OK) != 0;
    bool gets_files = path_is_within(n->places.data, dir) || path_is_within(n->places.pki, dir);
    if (creates_ca && !c->ca_decision.sets_ca_aside &&
        (gets_files || ca_check_directory(dir, NULL) == RC_EXISTS))
        return refuse_shared_ca_dir(c);
    bool reuses_ca = !creates_ca && !c->cluster && !c->ca_decision.sets_ca_aside;
    if (reuses_ca && check_ca_keys(c) != RC_OK)
        return n->s->err.rc;
    return c->has_read_key ? RC_OK : init_key_try(n, c->opt->recovery_key, &c->ca_decision);
}

static enum rc begin_new_cluster(struct init *c)
{
    struct node *n = &c->n;
    const char *ca_dir = n->plan.ca_dir;
    const char *created = path_first_missing_dir(n, ca_dir);
    const struct takeover t = {c->decision,
                               .retired_ca = c->ca_decision.sets_ca_aside ? ca_dir : NULL,
                               .sets_recovery_key_aside = c->ca_decision.sets_recovery_key_aside};
    enum rc rc = t.retired_ca ? RC_OK : ca_home_make(n); /* finds an unwritable --ca-dir in time */
    if (rc == RC_OK)
        rc = check_ca_files(c);
    if (rc == RC_OK && n->plan.adopt) /* the service's account opens the data */
        rc = takeover_install(n);
    if (rc == RC_OK && n->plan.adopt)
        rc = first_store_open(&c->store, n);
    if (rc == RC_OK)
        rc = takeover_run(n, &t);
    if (rc == RC_OK) /* again, because the CA's account may be new */
        rc = ca_home_make(n);
    if (rc != RC_OK) {
        first_store_close(&c->store);
        path_remove_empty_dirs(n, ca_dir, created);
    }
    return rc;
}

/* Check the flags that describe the cluster. A move leaves these as they are. */
static enum rc check_same_cluster(struct init *c)
{
    struct setup *s = &c->s;
    struct plan *p = &c->n.plan;
    const char *ca_dir = c->opt->ca_dir;
    if (*ca_dir) { /* the operator may have moved the CA */
        AUTO(mem_free_at) char *path = places_absolute(ca_dir);
        bool is_own = *p->cluster ? authority_is_of(path, p->cluster) : authority_exists(path);
        if (is_own)
            p->ca_dir = setup_text(s, "%s", path);
        else if (strcmp(path, p->ca_dir) != 0)
            setup_say("Warning: %s does not hold this cluster's CA, so moat keeps using %s.", path,
                      p->ca_dir);
    }
    if (c->opt->names.n > 0 && authority_exists(p->ca_dir) &&
        issuers_require_names(p->ca_dir, c->opt->names, &s->err) != RC_OK)
        return s->err.rc;
    if (!c->opt->has_members || c->opt->members == p->members)
        return init_key_check(&c->n, c->opt->recovery_key);
    setup_advise(s, "To continue with that cluster, run:");
    setup_advise(s, "  %s", setup_command(s, "members", setup_text(s, "%d", (int)p->members)));
    setup_advise(s, "To add a member afterwards, run: moat invite --member");
    return err_set(&s->err, RC_EXISTS, "the cluster in %s was already created with --members %d",
                   c->n.dir, (int)p->members);
}

enum rc init_plan(void *arg)
{
    struct init *c = arg;
    struct node *n = &c->n;
    if (c->decision.action == DIR_RESUME) {
        enum rc rc = plan_check_flags(&c->s, n->places.config, &n->plan);
        return rc == RC_OK ? read_passphrase(c) : rc;
    }
    enum rc rc = check_new_cluster(c);
    if (rc == RC_OK)
        rc = begin_new_cluster(c);
    if (rc != RC_OK)
        preflight_undo(n);
    return rc;
}

/* ---- The first member ---- */

enum rc init_open_store(void *arg)
{
    struct init *c = arg;
    if (plan_has_prepared_data(&c->n.plan) || c->store.server.dir)
        return RC_OK;
    return first_store_open(&c->store, &c->n);
}

enum rc init_create_certificates(void *arg)
{
    struct init *c = arg;
    struct setup *s = &c->s;
    struct node *n = &c->n;
    AUTO(authority_first_fini) struct authority_first first = {0};
    AUTO(recovery_key_fini) struct recovery_key key = {0};
    enum rc rc = init_key_open(n, c->opt->recovery_key, &key);
    if (rc == RC_OK)
        rc = node_make_keys(n);
    const char *ssh_host = "";
    if (rc == RC_OK)
        rc = node_ssh_prepare(n, &n->plan, &ssh_host);
    if (rc == RC_OK)
        rc = authority_create(
            &(struct authority_options){.dir = n->plan.ca_dir,
                                        .passphrase = passphrase_of(c),
                                        .name = n->plan.name,
                                        .names = c->opt->names,
                                        .restored_cluster = c->cluster,
                                        .ssh_host = ssh_host,
                                        .peer_url = plan_url(s, &n->plan, n->plan.peer_port),
                                        .client_url = plan_url(s, &n->plan, n->plan.client_port),
                                        .recovery = key.path ? &key : NULL,
                                        .issuer_key = n->issuer_key,
                                        .client_key = n->client_key},
            &first, &s->err);
    if (rc == RC_EXISTS && !authority_exists(n->plan.ca_dir))
        return refuse_shared_ca_dir(c);
    if (rc != RC_OK)
        return rc;
    n->plan.cluster = setup_text(s, "%s", first.cluster);
    return node_install(n, &first.answer, false);
}

enum rc init_prepare_store(void *arg)
{
    struct init *c = arg;
    return first_store_prepare(&c->store, &c->n);
}

enum rc init_configure(void *arg)
{
    struct init *c = arg;
    struct node *n = &c->n;
    enum rc rc = first_store_install(n);
    /* Without the data, the server would create new data, with authentication off. */
    if (rc == RC_OK)
        rc = preflight_require_data(n);
    if (rc == RC_OK)
        rc = config_write(n, NULL);
    return rc;
}

enum rc init_start_member(void *arg)
{
    struct init *c = arg;
    struct setup *s = &c->s;
    struct node *n = &c->n;
    const struct plan *p = &n->plan;
    enum rc rc = preflight_require_data(n);
    if (rc == RC_OK)
        rc = plan_is_done(p) ? node_server_restart(n) : node_server_start(n);
    if (rc != RC_OK)
        return rc;
    setup_say("%s is serving %s. Authentication is on, and you are root.", p->name,
              plan_url(s, p, p->client_port));
    s->result.recovery_key_file = p->recovery_key;
    node_share_client_dir(n, plan_is_done(p) ? NULL : "");
    if (plan_is_done(p))
        return RC_OK;
    if (p->adopt)
        setup_say("The existing v3 data is kept. Its clients now need certificates: moat invite "
                  "--user NAME");
    setup_say("The CA is in %s.", p->ca_dir);
    if (p->recovery_key && access(p->recovery_key, F_OK) == 0)
        setup_say("Its recovery key is in %s. Move that file to a safe place outside the cluster.",
                  p->recovery_key);
    firewall_report(n);
    ca_home_start(n, passphrase_of(c));
    return RC_OK;
}

/* ---- The other members ---- */

static enum rc open_attendant(struct init *c, struct err *err)
{
    const struct attendant_options opt = {.dir = c->n.plan.ca_dir,
                                          .passphrase = passphrase_of(c),
                                          .stop_fd = -1,
                                          .report = node_server_report,
                                          .resident = !service_is_unit(&c->n.server)};
    return attendant_new(&opt, &c->attendant, err);
}

/* A server in the foreground must stay up, because the others may need it for their quorum. */
static enum rc invite_founders(struct init *c, struct invitations *out)
{
    for (bool reported = false;; reported = true) {
        enum rc rc = attendant_invite_founders(c->attendant, (unsigned)c->n.plan.members,
                                               c->opt->valid_s, out, &c->s.err);
        if (rc != RC_TIMEOUT || service_is_unit(&c->n.server))
            return rc;
        if (!reported)
            setup_say("Waiting for the cluster: %s", c->s.err.text);
        invitations_fini(out);
        setup_forget(&c->s);
        rc = node_server_check(&c->n);
        if (rc != RC_OK)
            return rc;
        setup_sleep_ms(NODE_POLL_MS);
    }
}

static void print_tokens(struct init *c, const struct invitations *list)
{
    const struct plan *p = &c->n.plan;
    int64_t expires_s = INT64_MAX;
    size_t open = 0;
    for (size_t i = 0; i < list->n; i++) {
        if (list->v[i].state != INVITATION_OPEN)
            continue;
        open++;
        texts_add(&c->s.result.tokens, &c->s.arena, list->v[i].token);
        expires_s = list->v[i].expires_s < expires_s ? list->v[i].expires_s : expires_s;
    }
    if (open == 0)
        return;
    const char *where = host_is_loopback(p->address) ? "for each other member, on this machine,"
                                                     : "on each other machine";
    const char *within = setup_time_until(&c->s, expires_s);
    if (open == 1)
        setup_say("Run this for the remaining member within %s:", within);
    else
        setup_say("Run one of these %s within %s:", where, within);
    const char *ssh =
        *p->ssh_url ? setup_text(&c->s, " --ssh-url %s", setup_word(&c->s, p->ssh_url)) : "";
    const char *id =
        *p->ssh_id ? setup_text(&c->s, " --ssh-id %s", setup_word(&c->s, p->ssh_id)) : "";
    const char *pin =
        *p->ssh_hostkey ? setup_text(&c->s, " --ssh-hostkey %s", setup_word(&c->s, p->ssh_hostkey))
                        : "";
    for (size_t i = 0; i < list->n; i++)
        if (list->v[i].state == INVITATION_OPEN)
            setup_say("  moat join %s%s%s%s", list->v[i].token, ssh, id, pin);
    if (process_is_static() && strcmp(setup_program(&c->s), "/usr/bin/moat") != 0)
        setup_say("Where moat is not installed, type ./moat instead, in the unpacked tarball.");
}

static enum rc await_founders(struct init *c, const struct invitations *list)
{
    struct texts ids = {0};
    enum rc rc = RC_TIMEOUT;
    for (size_t i = 0; i < list->n; i++)
        texts_add(&ids, &c->s.arena, list->v[i].id);
    if (service_is_unit(&c->n.server)) {
        setup_say("Waiting for them. If you interrupt this, repeat the command to continue.");
        return attendant_run(c->attendant, ids, BLOCKING_FOREVER, &c->s.err);
    }
    setup_say("Waiting for them. Leave this command running: it runs the server.");
    while (rc == RC_TIMEOUT) {
        setup_forget(&c->s);
        rc = node_server_check(&c->n);
        if (rc == RC_OK)
            rc = attendant_run(c->attendant, ids, blocking_deadline(4UL * NODE_POLL_MS), &c->s.err);
    }
    return rc;
}

static void print_result(struct init *c)
{
    size_t voters;
    size_t learners;
    attendant_count_members(c->attendant, &voters, &learners);
    voters = voters > 0 ? voters : 1;
    setup_say("The cluster is ready, with %zu voter%s.", voters, voters == 1 ? "" : "s");
    if (voters % 2 == 0)
        setup_say("%zu voters tolerate no more failures than %zu. To add one: moat invite --member",
                  voters, voters - 1);
    setup_say("Next: moat status");
    setup_say("To enrol a client: moat invite --user NAME --write '/PREFIX/*'");
}

enum rc init_form_cluster(void *arg)
{
    struct init *c = arg;
    struct setup *s = &c->s;
    AUTO(invitations_fini) struct invitations list = {0};
    const char *stored = setup_text(s, "%s/invitations", c->n.plan.ca_dir);
    int before = os_disk_count_entries(AT_FDCWD, stored);
    enum rc rc = open_attendant(c, &s->err);
    if (rc == RC_OK)
        rc = invite_founders(c, &list);
    if (rc != RC_OK)
        return rc;
    s->changed |= os_disk_count_entries(AT_FDCWD, stored) > before;
    print_tokens(c, &list);
    membership_report(&c->n);
    if (list.n > 0 && service_is_unit(&c->n.server) && c->opt->no_wait)
        return STEP_LATER;
    rc = list.n > 0 ? await_founders(c, &list) : attendant_run_once(c->attendant, &s->err);
    if (rc == RC_END)
        setup_advise(s, "For new tokens, run: %s", setup_command(s, NULL, NULL));
    if (rc == RC_OK) /* before the result is printed */
        rc = steps_commit(&c->n);
    if (rc == RC_OK) {
        (void)node_server_renew(&c->n);
        print_result(c);
    }
    return rc;
}

static void resume_attending(struct init *c)
{
    struct err why = {0};
    if (service_is_unit(&c->n.server))
        setup_say("The cluster was already set up. To add a member, run: moat invite --member");
    else if (open_attendant(c, &why) != RC_OK)
        setup_say("Invitations and renewals need `moat pki attend`: %s", why.text);
}

static enum rc decide(struct init *c)
{
    const struct plan *p = &c->n.plan;
    const char *wanted = c->opt->restores;
    const struct init_facts facts = {node_read_facts(&c->n), .plan_restores = *p->restores,
                                     .command_restores = wanted,
                                     .same_source = wanted && strcmp(wanted, p->restores) == 0};
    c->decision = dir_decide_init(&facts);
    const enum dir_action action = c->decision.action;
    if (action == DIR_BEGIN || action == DIR_RESUME)
        return RC_OK;
    if (action == DIR_REFUSE_JOINED)
        return refuse_joined(c);
    setup_advise(&c->s, "To set that member's data aside and begin again, first run:");
    setup_advise(&c->s, "  %s --force", node_leave_command(&c->n));
    if (action == DIR_REFUSE_OTHER_RESTORE)
        return err_set(
            &c->s.err, RC_EXISTS,
            "`moat init --restore %s` has not finished here; repeat that command to continue",
            p->restores);
    return err_set(&c->s.err, RC_EXISTS, "cannot restore, because %s already holds the member %s",
                   c->n.dir, p->name);
}

static enum rc run(struct init *c, const struct operation *op)
{
    enum rc rc = open_node(c);
    if (rc == RC_OK)
        rc = decide(c);
    bool was_done = plan_is_done(&c->n.plan);
    if (rc == RC_OK && c->decision.action == DIR_RESUME)
        rc = check_same_cluster(c);
    if (rc == RC_OK && c->decision.action == DIR_RESUME)
        rc = move_if_wanted(&c->n, c->opt->read_passphrase, &c->passphrase);
    if (rc != RC_OK)
        return rc;
    rc = steps_run(&c->n, op, c);
    first_store_close(&c->store);
    if (rc == RC_OK && was_done) {
        ssh_publish_after_start(&c->n);
        resume_attending(c);
    }
    /* A server in the foreground stays up, because it may already have clients and peers. */
    if (rc != RC_OK && !service_is_unit(&c->n.server) && service_is_running(&c->n.server)) {
        output_failure(c->s.err.text, buf_slice(&c->s.advice));
        setup_say("Warning: the cluster is not complete: %s", c->s.err.text);
        setup_forget(&c->s);
        rc = RC_OK;
    }
    return rc == RC_OK ? node_server_stay(&c->n, c->attendant) : rc;
}

int init_run(struct init *c, const struct operation *op)
{
    c->s.result.is_init = true;
    child_catch_signals();
    enum rc rc = run(c, op);
    init_key_forget(&c->n);
    attendant_free(c->attendant);
    secret_buf_fini(&c->passphrase);
    return node_server_end(&c->n, &c->s, rc);
}

static const struct node_step steps[] = {
    {"plan", init_plan, PLAN_BEGUN, .always = true},
    {"open-store", init_open_store, .always = true},
    {"certificates", init_create_certificates, PLAN_ADOPTING},
    {"prepare-store", init_prepare_store, PLAN_STAGED},
    {"configure", init_configure, PLAN_CONFIGURED},
    {"start", init_start_member, .always = true},
    {"form-cluster", init_form_cluster, PLAN_DONE},
    {NULL},
};

int init_cluster(const struct setup *s, const struct init_options *opt)
{
    struct init c = {.s = *s, .opt = opt};
    c.s.result.is_init = true;
    enum rc rc = ssh_publish_if_running(&c.s);
    return rc == RC_END ? init_run(&c, &(struct operation){"init", steps}) : setup_end(&c.s, rc);
}
