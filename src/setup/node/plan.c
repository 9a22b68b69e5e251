#include "setup/node/plan.h"

#include "core/base/ip.h"
#include "core/base/text.h"
#include "core/os/atomic_file.h"
#include "core/text/fields.h"
#include "etcd/conf/conf.h"
#include "setup/authority/member_url.h"
#include "setup/command/setup.h"
#include "setup/node/config.h"
#include "setup/node/host.h"
#include "setup/profile/places.h"

#include "core/base/mem.h"

#include <errno.h>
#include <unistd.h>

static const char *const progress_names[PLAN_PROGRESS_COUNT + 1] = {
    "none", "begun", "adopting", "staged", "configured", "joined", "done", "failed"};

static const struct field plan_fields[] = {
    {"step", FIELD_WORD, offsetof(struct plan, progress), progress_names},
    {"operation", FIELD_TEXT, offsetof(struct plan, operation)},
    {"finished", FIELD_TEXT, offsetof(struct plan, finished)},
    {"invitation", FIELD_TEXT, offsetof(struct plan, invitation)},
    {"cluster", FIELD_TEXT, offsetof(struct plan, cluster)},
    {"name", FIELD_TEXT, offsetof(struct plan, name)},
    {"address", FIELD_TEXT, offsetof(struct plan, address)},
    {"client_port", FIELD_NUMBER, offsetof(struct plan, client_port)},
    {"peer_port", FIELD_NUMBER, offsetof(struct plan, peer_port)},
    {"behind_nat", FIELD_BOOL, offsetof(struct plan, behind_nat)},
    {"outbound", FIELD_BOOL, offsetof(struct plan, outbound)},
    {"returns_to", FIELD_TEXT, offsetof(struct plan, returns_to)},
    {"ssh", FIELD_BOOL, offsetof(struct plan, ssh)},
    {"ssh_port", FIELD_NUMBER, offsetof(struct plan, ssh_port)},
    {"ssh_url", FIELD_TEXT, offsetof(struct plan, ssh_url)},
    {"ssh_id", FIELD_TEXT, offsetof(struct plan, ssh_id)},
    {"ssh_hostkey", FIELD_TEXT, offsetof(struct plan, ssh_hostkey)},
    {"leader_priority", FIELD_TEXT, offsetof(struct plan, leader_priority)},
    {"member_id", FIELD_ID, offsetof(struct plan, member_id)},
    {"cluster_token", FIELD_TEXT, offsetof(struct plan, cluster_token)},
    {"ca_dir", FIELD_TEXT, offsetof(struct plan, ca_dir)},
    {"members", FIELD_NUMBER, offsetof(struct plan, members)},
    {"restores", FIELD_TEXT, offsetof(struct plan, restores)},
    {"quota_bytes", FIELD_NUMBER, offsetof(struct plan, quota_bytes)},
    {"adopt", FIELD_BOOL, offsetof(struct plan, adopt)},
    {"recovery_key", FIELD_TEXT, offsetof(struct plan, recovery_key)},
    {"ends_cluster", FIELD_BOOL, offsetof(struct plan, ends_cluster)},
    {NULL}};

enum rc plan_load(struct setup *s, const char *dir, struct plan *out, struct err *err)
{
    AUTO(buf_fini) struct buf text = {0};
    const char *path = setup_text(s, "%s/" PLACES_PLAN_FILE, dir);
    *out = (struct plan){0};
    if (access(path, F_OK) != 0 && errno == ENOENT)
        return fields_read(plan_fields, SLICE_LIT("{}"), &s->arena, out);
    enum rc rc = atomic_file_read(path, &text, err);
    if (rc != RC_OK)
        return rc;
    if (fields_read(plan_fields, buf_slice(&text), &s->arena, out) != RC_OK || !*out->name ||
        !*out->address)
        return err_set(err, RC_CORRUPT,
                       "%s is damaged, so this command cannot continue. A member that is already "
                       "set up does not need the file: moat server --config-file %s",
                       path, setup_word(s, setup_text(s, "%s/moat.yaml", dir)));
    return RC_OK;
}

/* Return true if the plan's command has this operation. */
static bool has_operation(const struct plan *p, const char *name)
{
    if (!*name || strcmp(name, "move") == 0 || strcmp(name, "leave") == 0)
        return true;
    return *p->invitation ? strcmp(name, "join") == 0
                          : strcmp(name, "init") == 0 || strcmp(name, "restore") == 0;
}

static const char *find_contradiction(struct setup *s, const struct plan *p)
{
    const struct dir_facts facts = plan_facts(p);
    const char *kind = facts.is_join ? "with an invitation" : "without an invitation";
    if (!plan_exists(p))
        return *p->name ? "it records no step" : NULL;
    if (dir_classify(&facts) == DIR_IMPOSSIBLE)
        return setup_text(s, "a member %s never reaches the step \"%s\"", kind,
                          progress_names[p->progress]);
    if ((uint64_t)p->client_port > UINT16_MAX || (uint64_t)p->peer_port > UINT16_MAX)
        return "a port is not between 1 and 65535";
    if (!has_operation(p, p->operation))
        return setup_text(s, "a member %s has no operation %s", kind,
                          text_quote(slice_str(p->operation), (char[TEXT_QUOTED_MAX]){0}));
    return NULL;
}

enum rc plan_check_possible(struct setup *s, const char *dir, const struct plan *p)
{
    const char *cause = find_contradiction(s, p);
    if (!cause)
        return RC_OK;
    setup_advise(s, "If the file was edited, undo the edit. If a later release wrote it, use that "
                    "release.");
    setup_advise(s, "A member that is already set up also starts without the file:");
    setup_advise(s, "  moat server --config-file %s",
                 setup_word(s, setup_text(s, "%s/moat.yaml", dir)));
    return err_set(&s->err, RC_CORRUPT,
                   "cannot use %s/" PLACES_PLAN_FILE ", because %s; nothing was changed", dir,
                   cause);
}

enum rc plan_save(struct setup *s, const char *dir, const struct plan *p)
{
    AUTO(buf_fini) struct buf text = {0};
    fields_write(plan_fields, p, &text);
    buf_append_u8(&text, '\n');
    return atomic_file_write(setup_text(s, "%s/" PLACES_PLAN_FILE, dir), buf_slice(&text),
                             ATOMIC_FILE_PUBLIC, &s->err);
}

struct dir_facts plan_facts(const struct plan *p)
{
    return (struct dir_facts){p->progress, text_is_set(p->invitation), p->member_id != 0};
}

bool plan_exists(const struct plan *p)
{
    return p->progress != PLAN_NONE;
}

bool plan_is_preparing_data(const struct plan *p)
{
    return p->progress == PLAN_ADOPTING;
}

bool plan_has_prepared_data(const struct plan *p)
{
    return p->progress == PLAN_STAGED || plan_is_startable(p);
}

bool plan_has_joined(const struct plan *p)
{
    return p->progress == PLAN_JOINED || p->progress == PLAN_DONE;
}

bool plan_is_done(const struct plan *p)
{
    return p->progress == PLAN_DONE;
}

/* ---- Flags ---- */

static enum rc apply_port(struct setup *s, const char *flag, uint64_t given, int64_t *port)
{
    if (given < 1 || given > UINT16_MAX)
        return err_set(&s->err, RC_INVALID, "--%s must be between 1 and 65535", flag);
    *port = (int64_t)given;
    return RC_OK;
}

enum rc plan_apply_flags(struct setup *s, struct plan *p)
{
    const struct setup_options *o = &s->options;
    enum rc rc = RC_OK;
    if (o->has_behind_nat)
        p->behind_nat = o->behind_nat;
    if (o->has_ssh_url)
        p->ssh_url = o->ssh_url;
    if (*o->ssh_hostkey)
        p->ssh_hostkey = o->ssh_hostkey;
    if (*o->ssh_id) {
        AUTO(mem_free_at) char *path = places_absolute(o->ssh_id);
        p->ssh_id = setup_text(s, "%s", path);
    }
    if (o->has_leader_priority) {
        rc = conf_check_priority(o->leader_priority, &s->err);
        p->leader_priority = setup_text(s, "%lld", (long long)o->leader_priority);
    }
    if (rc == RC_OK && o->has_client_port)
        rc = apply_port(s, "client-port", o->client_port, &p->client_port);
    if (rc == RC_OK && o->has_peer_port)
        rc = apply_port(s, "peer-port", o->peer_port, &p->peer_port);
    if (rc == RC_OK && o->has_ssh_port)
        rc = apply_port(s, "ssh-port", o->ssh_port, &p->ssh_port);
    if (rc == RC_OK && o->name)
        rc = host_choose_name(s, &p->name);
    if (rc == RC_OK && o->address)
        rc = host_check_address(s, o->address, p->behind_nat, &p->address);
    p->outbound = p->outbound && !o->address;
    return rc;
}

/* The original command must keep working after an edit of moat.yaml, and so must an updated one. */
static enum rc check_priority(struct setup *s, const char *config, const struct plan *p,
                              const char *given)
{
    const char *planned = text_is_set(p->leader_priority) ? p->leader_priority : "0";
    if (strcmp(given, planned) == 0 || strcmp(given, config_read_priority(s, config)) == 0)
        return RC_OK;
    setup_advise(s, "Leave the flag out. To change the priority, set this line in that file, and "
                    "restart the member:");
    setup_advise(s, "  leader-priority: %s", given);
    return err_set(&s->err, RC_EXISTS,
                   "the member %s is already set up in %s, and --leader-priority cannot change it",
                   p->name, config);
}

enum rc plan_check_flags(struct setup *s, const char *config, const struct plan *p)
{
    struct plan now = *p;
    enum rc rc = plan_apply_flags(s, &now);
    if (rc == RC_OK && p->outbound && !now.outbound) {
        setup_advise(s, "Finish the join without that flag, and then run: moat join --address %s",
                     now.address);
        return err_set(&s->err, RC_EXISTS,
                       "%s is still joining as an outbound member, and --address cannot change it",
                       p->name);
    }
    const char *const compared[][3] = {{"name", p->name, now.name},
                                       {"address", p->address, now.address},
                                       {"client-port",
                                        setup_text(s, "%u", (unsigned)p->client_port),
                                        setup_text(s, "%u", (unsigned)now.client_port)},
                                       {"peer-port", setup_text(s, "%u", (unsigned)p->peer_port),
                                        setup_text(s, "%u", (unsigned)now.peer_port)},
                                       {"ssh-url", p->ssh_url, now.ssh_url},
                                       {"ssh-hostkey", p->ssh_hostkey, now.ssh_hostkey}};
    for (size_t i = 0; i < ARRAY_LEN(compared) && rc == RC_OK; i++) {
        if (strcmp(compared[i][1], compared[i][2]) == 0)
            continue;
        rc = err_set(&s->err, RC_EXISTS,
                     "the member %s is already set up in %s, and --%s cannot change it", p->name,
                     config, compared[i][0]);
        if (!plan_has_lost_address(p)) {
            setup_advise(s, "To continue with that member, run:");
            setup_advise(s, "  %s", setup_command(s, compared[i][0], compared[i][1]));
        }
        if (plan_has_lost_address(p) || strcmp(p->address, now.address) != 0)
            plan_advise_move(s, p);
    }
    if (rc == RC_OK && s->options.has_ssh && s->options.ssh != p->ssh &&
        (p->ssh || !plan_is_done(p)))
        rc =
            err_set(&s->err, RC_EXISTS,
                    "the member %s was set up %s --ssh: repeat the command without this flag%s",
                    p->name, p->ssh ? "with" : "without",
                    p->ssh ? "" : ", and run `moat join --ssh` on each member while it is running");
    if (rc == RC_OK && s->options.has_leader_priority)
        rc = check_priority(s, config, p, now.leader_priority);
    return rc;
}

/* ---- Starting again ---- */

bool plan_is_startable(const struct plan *p)
{
    const struct dir_facts facts = plan_facts(p);
    return dir_is_startable(dir_classify(&facts));
}

const char *plan_start_command(struct setup *s, const struct plan *p, const char *dir)
{
    return setup_text(s, "moat %s%s%s", *p->invitation ? "join" : "init", dir ? " --dir " : "",
                      dir ? setup_word(s, dir) : "");
}

bool plan_has_lost_address(const struct plan *p)
{
    return !p->behind_nat && !p->outbound && ip_is_address(p->address) && !host_is_own(p->address);
}

void plan_advise_start(struct setup *s, const struct plan *p, const char *dir)
{
    const char *to = s->options.address;
    if (!to)
        to = plan_has_lost_address(p) ? host_suggest_address(&s->arena) : p->address;
    bool moves = strcmp(to, p->address) != 0 || (p->outbound && s->options.address);
    setup_advise(s, "To %s %s, run:", moves ? "change the address of" : "start", p->name);
    setup_advise(s, "  %s%s%s", plan_start_command(s, p, dir),
                 moves ? setup_text(s, " --address %s", setup_word(s, to)) : "",
                 moves && s->options.behind_nat ? " --behind-nat" : "");
}

void plan_advise_move(struct setup *s, const struct plan *p)
{
    if (*p->invitation && !plan_has_joined(p)) {
        setup_advise(s, "To join with another address, run `moat leave`, and use a new token.");
        return;
    }
    setup_advise(s, "To move the member to another address, with its data, run:");
    setup_advise(s, "  %s", setup_command(s, "address", host_suggest_address(&s->arena)));
}

/* ---- Addresses ---- */

static const char *url_at(struct setup *s, const char *host, int64_t port)
{
    return setup_text(s, "https://%s", host_and_port(s, host, (unsigned)port));
}

const char *plan_peer_host(struct setup *s, const struct plan *p)
{
    return p->outbound ? member_url_outbound_host(p->name, &s->arena) : p->address;
}

const char *plan_url(struct setup *s, const struct plan *p, int64_t port)
{
    const bool is_local = p->outbound && port == p->client_port;
    return url_at(s, is_local ? "127.0.0.1" : plan_peer_host(s, p), port);
}

const char *plan_address_url(struct setup *s, const struct plan *p)
{
    return url_at(s, p->address, p->client_port);
}

const char *plan_client_urls(struct setup *s, const struct plan *p)
{
    const char *first = url_at(s, plan_peer_host(s, p), p->client_port);
    return p->outbound ? setup_text(s, "%s,%s", first, plan_address_url(s, p)) : first;
}

size_t plan_listen_hosts(const struct plan *p, const char *out[2])
{
    /* A host name can resolve differently here (127.0.1.1) and on the other machines. */
    if (p->outbound ||
        (strcmp(p->address, "localhost") != 0 && (p->behind_nat || !ip_is_address(p->address)))) {
        out[0] = "0.0.0.0";
        return 1;
    }
    out[0] = p->address;
    out[1] = "127.0.0.1";
    return host_is_loopback(p->address) ? 1 : 2;
}
