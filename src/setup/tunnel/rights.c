#include "setup/tunnel/rights.h"

#include "core/base/text.h"
#include "core/os/clock.h"
#include "core/os/random.h"
#include "setup/node/ports.h"
#include "ssh/policy/survey.h"

#include <strings.h>
#include <unistd.h>

#define SERVICE_ACCOUNT "moat-tunnel"
#define RANDOM_FIRST    11000
#define RANDOM_END      30000
#define RANDOM_TRIES    1000

uint16_t rights_random_port(void)
{
    uint32_t n;
    os_random(&n, sizeof(n));
    return (uint16_t)(RANDOM_FIRST + n % (RANDOM_END - RANDOM_FIRST));
}

/* Return the port if the address is on loopback, and so may name a tunnel endpoint; otherwise 0. */
static unsigned loopback_port(const char *address)
{
    struct address a;
    return enrol_address_parse(address, &a) && address_host_is_localhost(a.name) ? a.port : 0;
}

/* The hub would resolve the device's name as a host name, and connect to another machine. */
static enum rc refuse_device_port(struct setup *s, const struct enrol_record *r, const char *given)
{
    if (r->listen > 0 && !r->shares)
        setup_advise(s, "For the service that the device offers, use: --reach %s", r->name);
    setup_advise(s, "For another host with that name, give its full DNS name or its IP address.");
    return err_set(
        &s->err, RC_INVALID,
        "cannot grant access to \"%s\": %s is a device (%s), and has no such port at the hub",
        given, r->name, enrol_describe(r, &s->arena));
}

/* A device is stored by name, so that the next owner of its port does not inherit its visitors. */
static enum rc add_reach(struct inviter *v, const char *given)
{
    struct setup *s = v->s;
    const struct enrol_records *all = &v->store.records;
    const struct enrol_record *device = enrol_find(all, given);
    bool is_port = !given[strspn(given, "0123456789")];
    const char *address = is_port ? setup_text(s, "localhost:%s", given) : given;
    struct address a;
    bool is_address = enrol_address_parse(address, &a);
    for (size_t i = 0; is_address && i < all->n; i++)
        if (all->v[i].listen == a.port &&
            (address_host_is_localhost(a.name) || strcmp(a.name, all->v[i].name) == 0))
            device = &all->v[i];
    for (size_t i = 0; is_address && !device && !*v->record.invitation && i < all->n; i++)
        if (strcasecmp(a.name, all->v[i].name) == 0 && !address_host_is_localhost(a.name))
            return refuse_device_port(s, &all->v[i], given);
    if (device && device->shares)
        return err_set(&s->err, RC_INVALID, "only %s invites its guests, with `moat share`",
                       device->name);
    if (device ? device->listen == 0 : !is_address)
        return err_set(&s->err, RC_INVALID,
                       "cannot grant access to \"%s\": expected PORT, HOST:PORT, or the name of a "
                       "device that was invited with --listen",
                       given);
    if (v->record.reach.n == ENROL_REACH_MAX)
        return err_set(&s->err, RC_LIMIT, "a key can reach at most %u addresses", ENROL_REACH_MAX);
    if (!texts_contain(v->record.reach, device ? device->name : address))
        texts_add(&v->record.reach, &s->arena, device ? device->name : address);
    return RC_OK;
}

/* Return who has the port, or NULL. With `any_use`, a rule that only mentions the port counts. */
static const char *find_owner(struct inviter *v, unsigned port, bool any_use)
{
    const struct enrol_records *all = &v->store.records;
    const struct permit_survey *survey = &v->hub.survey;
    char where[SSHCONF_WHERE_MAX];
    for (size_t i = 0; i < all->n; i++) {
        const struct enrol_record *r = &all->v[i];
        if (r->listen == port)
            return strcmp(r->name, v->record.name) == 0
                       ? NULL
                       : setup_text(v->s, "%s (to free it, run: moat hub revoke %s)", r->name,
                                    r->name);
        for (size_t k = 0; k < r->reach.n; k++)
            if (loopback_port(r->reach.v[k]) == port)
                return setup_text(v->s, "the service that %s may reach", r->name);
    }
    for (const struct permit_survey_target *p = survey->targets; p; p = p->next) {
        if (p->is.name.port != port || !(any_use || *p->is.owner))
            continue;
        const struct permit_survey_key *key = permit_survey_owner(survey, &p->is);
        return key ? setup_text(v->s, "%s (%s)", key->name, sshconf_where(key->login.at, where))
                   : setup_text(v->s, "%s (to free it, run: moat hub release %s)", p->is.owner,
                                p->label);
    }
    if (!v->record.publishes || ports_try("127.0.0.1", port) == 0)
        return NULL;
    const char *program = ports_owner(v->s, port);
    return program ? program : "another program";
}

enum rc rights_take_terms(struct inviter *v, const struct inviter_terms *terms)
{
    struct enrol_record *r = &v->record;
    struct setup *s = v->s;
    if (terms->replaces && ((terms->listen > 0 && terms->listen != r->listen) ||
                            (terms->shares && !r->shares) || (terms->publishes && !r->publishes)))
        return err_set(
            &s->err, RC_INVALID,
            "--replace keeps the port of %s (%s); to change it, revoke %s and invite it again",
            r->name, enrol_describe(r, &s->arena), r->name);
    if (terms->reach.n > 0)
        r->reach = (struct texts){0};
    for (size_t i = 0; i < terms->reach.n; i++)
        if (add_reach(v, terms->reach.v[i]) != RC_OK)
            return s->err.rc;
    for (size_t i = 0; i < r->reach.n; i++)
        texts_add(&v->token.reach, &s->arena,
                  enrol_target(&v->store.records, r->reach.v[i], &s->arena));
    if (terms->replaces || v->former_rights)
        return RC_OK;
    r->listen = terms->listen;
    r->publishes = terms->publishes;
    r->shares = terms->shares;
    const char *owner = r->listen > 0 ? find_owner(v, terms->listen, false) : NULL;
    for (unsigned i = 0; r->shares && (i == 0 || owner) && i < RANDOM_TRIES; i++) {
        r->listen = rights_random_port();
        owner = find_owner(v, (unsigned)r->listen, true);
    }
    if (owner)
        return err_set(&s->err, RC_EXISTS, "port %d is taken by %s; choose another port",
                       (int)r->listen, owner);
    return RC_OK;
}

/* The tests of an access file prove nothing about keys that it does not list. */
static enum rc refuse_generated(struct inviter *v, const char *file, const char *account)
{
    struct setup *s = v->s;
    const struct enrol_record *r = &v->record;
    const char *rights =
        r->listen > 0 ? setup_text(s, ", listen: ['localhost:%d']", (int)r->listen) : "";
    for (size_t i = 0; i < v->token.reach.n; i++)
        rights = setup_text(s, "%s, %s'%s'%s", rights, i == 0 ? "reach: [" : "",
                            v->token.reach.v[i], i + 1 == v->token.reach.n ? "]" : "");
    setup_advise(s,
                 "Add this below \"users:\" in the access file, and run `moat access ssh` again:");
    setup_advise(s, "  %s:", r->name);
    setup_advise(s, "    ssh: {account: %s, key: keys/%s.pub%s}", account, r->name, rights);
    return err_set(&s->err, RC_UNSUPPORTED,
                   "an access file manages this hub's keys: it generated %s", file);
}

static enum rc check_other_keys(struct inviter *v)
{
    const struct enrol_record *same = enrol_find_key(&v->store.records, v->record.key);
    const char *name = same && strcmp(same->name, v->record.name) != 0 ? same->name : NULL;
    const char *fingerprint = enrol_fingerprint(v->record.key, &v->s->arena);
    for (const struct permit_survey_key *k = v->hub.survey.keys; k; k = k->next) {
        if (k->login.is_generated)
            return refuse_generated(v, k->login.at.file, k->login.account);
        if (strcmp(k->login.fingerprint, fingerprint) == 0)
            name = setup_text(v->s, "%s in %s", k->name, k->login.at.file);
    }
    if (text_contains(slice_before(v->hub.policy.text, '\n'), PERMIT_GENERATED_MARK))
        return refuse_generated(v, v->hub.policy.path, SERVICE_ACCOUNT);
    if (name)
        return err_set(&v->s->err, RC_EXISTS, "the key is already authorized as %s; use a new key",
                       name);
    return RC_OK;
}

/* Log in as if the token's key had been enrolled. A NULL account is the caller's. */
static enum rc try_login(struct inviter *v, const char *name, struct permit_login *out,
                         struct err *why)
{
    AUTO(permit_account_fini) struct permit_account account = {0};
    AUTO(sshconf_files_fini) struct sshconf_files files = {0};
    AUTO(buf_fini) struct buf text = {0};
    AUTO(buf_fini) struct buf blob = {0};
    struct sshconf_server *server = NULL;
    struct permit_refusal refusal = {0};
    struct enrol_record r = v->record;
    r.key = *r.key ? r.key : r.token;
    r.token = "";
    r.reach = v->token.reach;
    if (permit_account_find(name, &account, why) != RC_OK ||
        ssh_line_read(slice_str(r.key), &blob, why) != RC_OK)
        return why->rc;
    if (geteuid() != 0 && account.uid != geteuid())
        return err_set(why, RC_PERMISSION, "only root's hub serves other accounts");
    if (sshconf_server_read(&v->hub.opt.args, &files, &server, why) != RC_OK)
        return why->rc;
    enrol_records_write(&(struct enrol_records){&r, 1}, &text);
    sshconf_files_put(&files, setup_text(v->s, "%s/%s", server->enrolled, account.name),
                      buf_slice(&text));
    struct permit_keys *keys = permit_keys_new(server, &account, &files);
    const struct permit_attempt attempt = {.key.blob = buf_slice(&blob),
                                           .local_port = server->listens[0].port,
                                           .now_s = (uint64_t)os_clock_wall_ms() / 1000};
    enum rc rc = permit_login_authorize(keys, &attempt, out, &refusal);
    permit_keys_free(keys);
    sshconf_server_free(server);
    return rc == RC_OK ? RC_OK : err_set(why, rc, "%s", refusal.why.text);
}

static enum rc choose_account(struct inviter *v, const char *given, struct permit_login *out)
{
    const char *account = v->store.account ? v->store.account : given;
    struct err why = {0};
    if (given && strcmp(given, account) != 0)
        return err_set(&v->s->err, RC_INVALID,
                       "this hub's enrolled keys log in to the account %s; omit --account",
                       account);
    if (try_login(v, account ? account : SERVICE_ACCOUNT, out, &why) != RC_OK) {
        if (why.rc == RC_NOT_FOUND && !account)
            why = (struct err){0};
        if (account || try_login(v, NULL, out, &why) != RC_OK)
            return err_set(&v->s->err, RC_PERMISSION, "the hub would deny the key's login: %s%s",
                           why.text, account ? "" : "; name an account with --account");
    }
    v->store.account = setup_text(v->s, "%s", out->account);
    return RC_OK;
}

static enum rc check_verdict(struct setup *s, const struct permit_verdict *verdict)
{
    char where[SSHCONF_WHERE_MAX];
    if (verdict->allowed || verdict->cause == PERMIT_TAKEN) /* by the key that is replaced */
        return RC_OK;
    return err_set(&s->err, RC_PERMISSION, "the hub would deny the forward (%s: %s): %s",
                   sshconf_where(verdict->at, where), verdict->rule, verdict->text);
}

enum rc rights_assign(struct inviter *v, const struct inviter_terms *terms)
{
    AUTO(permit_login_fini) struct permit_login login = {0};
    struct permit_listening listening = {.verdict.allowed = true};
    struct permit_opening opening;
    if (rights_take_terms(v, terms) != RC_OK || check_other_keys(v) != RC_OK ||
        choose_account(v, terms->account, &login) != RC_OK)
        return v->s->err.rc;
    if (v->record.listen > 0)
        permit_listen(&v->hub.survey.hub, &login,
                      &(struct address){"localhost", (uint16_t)v->record.listen}, &listening);
    enum rc rc = check_verdict(v->s, &listening.verdict);
    for (size_t i = 0; rc == RC_OK && i < v->token.reach.n; i++) {
        struct address target = tunnel_address(v->token.reach.v[i]);
        permit_open(&v->hub.survey.hub, &login, &target, &opening);
        rc = check_verdict(v->s, &opening.verdict);
    }
    return rc;
}
