/* Tries each right, compares the outcome with the access file, and writes the findings.
 *
 * Without a file, the standard is a key that only forwards to and from single addresses. */
#include "access/sshprobe/sshprobe.h"

#include "access/ssh/rights.h"
#include "access/sshprobe/advice.h"
#include "access/sshprobe/forwards.h"
#include "access/sshprobe/targets.h"
#include "core/base/mem.h"
#include "ssh/proto/cert.h"

#include <stdio.h>

#define FIRST_UNPRIVILEGED_PORT 1024

struct probe {
    struct connection c;
    struct probe_report *report;
    struct access_ssh_rights *rights; /* NULL without a file */
    const struct access_ssh_key *key; /* NULL unless the file lets the key log in */
    struct targets targets;
    bool reaches_anything;
    bool listens_anywhere; /* on every port of localhost */
};

/* One line of the report. */
struct line {
    const char *action;
    const char *target;
    struct outcome outcome;
    bool given;    /* by the file or, without a file, acceptable for a tunnel's key */
    bool optional; /* a denial is not a missing right */
    unsigned file_line;
    const char *fix; /* if the right is in excess */
};

/* Several names of one port lead to the same further attempts. */
static bool is_reported(const struct probe_report *r, const struct probe_finding *f)
{
    for (size_t i = 0; f->target && i < r->n; i++)
        if (r->v[i].verdict == f->verdict && r->v[i].target &&
            strcmp(r->v[i].target, f->target) == 0 && strcmp(r->v[i].action, f->action) == 0)
            return true;
    return false;
}

static void add_line(struct probe *p, const struct line *l)
{
    struct probe_finding f = {l->action, l->target, .detail = l->outcome.detail};
    const char *fix = NULL;
    if (p->c.lost && l->outcome.is == OUTCOME_UNKNOWN) /* report_end explains them all */
        return;
    if (l->outcome.is == OUTCOME_UNKNOWN) {
        f.verdict = PROBE_UNDECIDED;
    } else if (l->outcome.is == OUTCOME_ALLOWED) {
        f.verdict = l->given ? PROBE_ALLOWED : PROBE_EXCESS;
        fix = l->given ? NULL : l->fix;
    } else {
        bool missing = p->rights && l->given && !l->optional;
        f.verdict = missing ? PROBE_MISSING : PROBE_DENIED;
        fix = missing ? advice_for_missing(&p->c) : NULL;
    }
    f.line = l->given && f.verdict != PROBE_DENIED ? l->file_line : 0;
    if (fix)
        f.detail = f.detail ? probe_report_printf(p->report, "%s; %s", f.detail, fix) : fix;
    if (!is_reported(p->report, &f))
        probe_report_add(p->report, &f);
}

/* ---- The login and sessions ---- */

static void report_login(struct probe *p)
{
    char fingerprint[SSH_FINGERPRINT_MAX] = "";
    const char *account = p->c.opt->host->user;
    struct slice blob = link_user_key(p->c.link);
    struct ssh_key key;
    if (ssh_key_claimed(blob, &key, NULL) == RC_OK)
        ssh_key_fingerprint(&key, fingerprint);
    p->report->server =
        probe_report_printf(p->report, "%s", ssh_session_facts(link_session(p->c.link))->version);
    p->key = p->rights ? access_ssh_find(p->rights, account, fingerprint) : NULL;
    const char *credential =
        *fingerprint
            ? probe_report_printf(p->report, "%s %s",
                                  ssh_is_cert(blob) ? "certificate of key" : "key", fingerprint)
            : "no key at all";
    p->report->user = credential;
    if (p->key)
        p->report->user = probe_report_printf(p->report, "%.*s, %s", (int)p->key->user->name.n,
                                              (const char *)p->key->user->name.p, credential);
    add_line(p, &(struct line){"login",
                               account,
                               {OUTCOME_ALLOWED},
                               .given = !p->rights || p->key,
                               .file_line = p->key ? p->key->line : 0,
                               .fix = advice_for_login(&p->c)});
}

static void report_sessions(struct probe *p)
{
    static const char *const actions[SESSION_RIGHT_COUNT] = {"session", "exec",  "shell", "sftp",
                                                             "pty",     "agent", "x11"};
    struct outcome outcomes[SESSION_RIGHT_COUNT];
    sessions_try(&p->c, outcomes);
    for (enum session_right r = 0; r < SESSION_RIGHT_COUNT; r++)
        add_line(p, &(struct line){actions[r], NULL, outcomes[r], .given = r == SESSION_OPEN,
                                   .optional = true, .fix = advice_for_session(&p->c, r)});
}

/* ---- Forwards ---- */

static struct access_ssh_decision decide(struct probe *p, bool listens, const struct address *asked)
{
    if (!p->key)
        return (struct access_ssh_decision){0};
    return access_ssh_decide(p->rights, p->key, listens ? ACCESS_LISTEN : ACCESS_REACH, asked);
}

static const char *shown(struct probe *p, const struct address *addr)
{
    char text[ADDRESS_TEXT_MAX];
    return probe_report_printf(p->report, "%s", access_address_format(addr, text));
}

static struct line line_for(struct probe *p, const struct ssh_forward *f, struct outcome outcome)
{
    struct address sample = target_sample(&f->addr);
    struct address other = target_other_sample(&f->addr);
    struct access_ssh_decision d = decide(p, f->listens, &sample);
    /* A narrower rule of the file can match one sample by chance. */
    if (outcome.is == OUTCOME_ALLOWED && !decide(p, f->listens, &other).allowed)
        d = (struct access_ssh_decision){0};
    struct line l = {f->listens ? "listen" : "reach", shown(p, &f->addr), outcome, d.allowed};
    l.file_line = d.line;
    /* These rights exist only while a tunnel endpoint does. */
    l.optional =
        d.as_owner || (d.allowed && slice_has_prefix(slice_str(d.rule), SLICE_LIT("owners")));
    if (d.allowed && !d.dials && outcome.dials) {
        l.given = false;
        l.outcome.detail = "the key can reach a real service, not only a tunnel endpoint";
    } else if (d.as_owner && outcome.is == OUTCOME_ALLOWED) {
        l.outcome.detail = "the key's own tunnel endpoint";
    }
    if (!p->rights) /* a virtual endpoint takes no port, and only permitted keys reach it */
        l.given = target_is_literal(&f->addr) || outcome.is_virtual;
    if (!l.given && outcome.is == OUTCOME_ALLOWED)
        l.fix = advice_for_excess(&p->c, f, outcome.rule);
    return l;
}

static struct outcome try_forward(struct probe *p, const struct ssh_forward *f, bool named)
{
    struct address sample = target_sample(&f->addr);
    if (!f->listens && f->addr.is_path && target_is_any(&f->addr))
        return forwards_reach_sockets(&p->c);
    if (!f->listens)
        return forwards_reach(&p->c, &sample, named && target_is_literal(&f->addr));
    /* The rule is known already, so there is no need to bind a port that a tunnel may use. */
    if (p->listens_anywhere && p->c.kind == SERVER_OPENSSH &&
        strcmp(f->addr.name, "localhost") == 0 && f->addr.port >= FIRST_UNPRIVILEGED_PORT)
        return (struct outcome){OUTCOME_ALLOWED, "the key may listen on every port"};
    return forwards_listen(&p->c, &sample);
}

/* sshd compares hosts as text, so a rule may allow the same port under another name. */
static bool try_other_names(struct probe *p, const struct target *t, struct ssh_forward *other,
                            struct outcome *outcome)
{
    static const char *const names[] = {"localhost", "127.0.0.1", "::1", "0.0.0.0", "::"};
    const struct address *addr = &t->forward.addr;
    size_t n = t->forward.listens ? ARRAY_LEN(names) : 3;
    if (addr->is_path || !address_host_is_localhost(addr->name))
        return false;
    *other = t->forward;
    for (size_t i = 0; i < n; i++) {
        if (strcmp(names[i], addr->name) == 0)
            continue;
        snprintf(other->addr.name, sizeof(other->addr.name), "%s", names[i]);
        *outcome = try_forward(p, other, false);
        if (outcome->is == OUTCOME_ALLOWED)
            return true;
    }
    return false;
}

static void report_exposure(struct probe *p, const struct ssh_forward *f, struct outcome listening)
{
    const struct address wildcard = {"0.0.0.0", f->addr.port};
    if (!f->listens || listening.is != OUTCOME_ALLOWED || listening.is_virtual || f->addr.is_path ||
        !address_host_is_localhost(f->addr.name) ||
        (p->listens_anywhere && p->c.kind == SERVER_OPENSSH && f->addr.port != 0))
        return;
    struct access_ssh_decision d = decide(p, true, &wildcard);
    add_line(p,
             &(struct line){"expose", shown(p, &wildcard), forwards_expose(&p->c, &f->addr),
                            .given = p->rights ? d.allowed : wildcard.port != 0, .optional = true,
                            .file_line = d.line, .fix = advice_for_exposure(&p->c)});
}

/* Only a hub can be asked about a pattern such as 10.0.0.*. Another server would connect to the
 * sample, which the operator has not named; but sshd has no such patterns. */
static bool is_worth_trying(const struct probe *p, const struct target *t)
{
    const struct address *addr = &t->forward.addr;
    if (p->c.kind != SERVER_HUB && strpbrk(addr->name, "*?") && !target_is_any(addr))
        return false;
    bool covered = p->reaches_anything && !t->forward.listens && !addr->is_path;
    return !covered || t->origin != TARGET_DERIVED;
}

static void report_target(struct probe *p, const struct target *t)
{
    const struct ssh_forward *f = &t->forward;
    struct ssh_forward other;
    struct outcome other_outcome;
    struct outcome outcome = try_forward(p, f, t->origin == TARGET_NAMED);
    struct line l = line_for(p, f, outcome);
    bool renamed = outcome.is == OUTCOME_DENIED && !outcome.is_disabled &&
                   try_other_names(p, t, &other, &other_outcome);
    if (outcome.is == OUTCOME_ALLOWED && !f->addr.is_path && f->addr.port == 0) {
        p->reaches_anything |= !f->listens && target_is_any(&f->addr);
        p->listens_anywhere |= f->listens && strcmp(f->addr.name, "localhost") == 0;
    }
    if (t->origin == TARGET_NAMED || outcome.is != OUTCOME_DENIED)
        add_line(p, &l);
    report_exposure(p, f, outcome);
    if (!renamed)
        return;
    l = line_for(p, &other, other_outcome);
    for (size_t i = 0; i < p->targets.n; i++)
        if (p->targets.v[i].forward.listens == other.listens && !*p->targets.v[i].forward.account &&
            address_eq(&p->targets.v[i].forward.addr, &other.addr))
            return;
    add_line(p, &l);
    report_exposure(p, &other, other_outcome);
}

/* A client cannot name an account, so only the hub's list shows whose endpoints a grant opens. */
static void report_grant(struct probe *p, const struct ssh_forward *f)
{
    struct address sample = target_sample(&f->addr);
    struct outcome asked = forwards_reach(&p->c, &sample, false);
    struct line l = {"reach",
                     probe_report_printf(p->report, "%s/%s", f->account, shown(p, &f->addr)),
                     {asked.is, asked.detail},
                     .given = !p->rights && target_is_literal(&f->addr),
                     .fix = "remove or narrow this entry under grants: in the hub's policy"};
    if (p->key) {
        /* The pattern itself serves as the account: only a rule as wide as it can match. */
        struct access_ssh_decision d =
            access_ssh_decide_endpoint(p->rights, p->key, f->account, &sample);
        struct address other = target_other_sample(&f->addr);
        l.given = d.allowed && !d.as_owner &&
                  access_ssh_decide_endpoint(p->rights, p->key, f->account, &other).allowed;
        l.file_line = d.line;
    }
    add_line(p, &l);
}

static void report_own_listener(struct probe *p)
{
    struct ssh_forward f = {0};
    struct outcome outcome;
    if (!forwards_reach_own(&p->c, &f.addr, &outcome))
        return;
    struct line l = line_for(p, &f, outcome);
    l.target = "a listener of the probe";
    l.optional = true;
    l.given = l.given && p->rights;
    f.addr.port = 0;
    l.fix = advice_for_excess(&p->c, &f, outcome.rule);
    add_line(p, &l);
}

static void collect_listed(struct probe *p, const struct access_addresses *listed, bool listens)
{
    for (size_t i = 0; i < listed->n; i++) {
        struct ssh_forward f = {listens, listed->v[i].addr};
        if (!f.addr.is_path) /* as the user's clients will write it */
            snprintf(f.addr.name, sizeof(f.addr.name), "%s", listed->v[i].host);
        targets_add(&p->targets, &f, TARGET_NAMED);
    }
}

static void collect_targets(struct probe *p)
{
    AUTO(buf_fini) struct buf rules = {0};
    size_t keys_n = 0;
    const struct access_ssh_key *keys = p->rights ? access_ssh_keys(p->rights, &keys_n) : NULL;
    for (size_t i = 0; i < keys_n; i++) {
        collect_listed(p, &keys[i].listed[ACCESS_REACH], false);
        collect_listed(p, &keys[i].listed[ACCESS_LISTEN], true);
    }
    for (size_t i = 0; i < p->c.opt->extras_n; i++)
        targets_add(&p->targets, &p->c.opt->extras[i], TARGET_NAMED);
    if (p->c.kind != SERVER_HUB)
        probe_report_note(p->report,
                          "this server does not list a key's rules, so a single address is tried "
                          "only if the access file, --reach or --listen names it");
    else if (!forwards_hub_rules(&p->c, &rules))
        add_line(p, &(struct line){"rules", NULL, {OUTCOME_UNKNOWN, "the hub's list is invalid"}});
    for (size_t at = 0; at < rules.n; at += sizeof(struct ssh_forward))
        targets_add(&p->targets, (const void *)(rules.p + at), TARGET_HUB);
    targets_finish(&p->targets);
}

static void report_forwards(struct probe *p)
{
    for (size_t i = 0; i < p->targets.n && !p->c.lost; i++) {
        const struct target *t = &p->targets.v[i];
        if (i > 0 && t->forward.listens && !t[-1].forward.listens)
            report_own_listener(p);
        if (*t->forward.account)
            report_grant(p, &t->forward);
        else if (is_worth_trying(p, t))
            report_target(p, t);
    }
}

static void report_end(struct probe *p)
{
    probe_report_add(p->report,
                     &(struct probe_finding){"tun", NULL, PROBE_SKIPPED,
                                             .detail = "a request would create a network device"});
    if (p->c.lost)
        probe_report_add(p->report, &(struct probe_finding){"other", "the remaining attempts",
                                                            PROBE_UNDECIDED, .detail = p->c.lost});
}

/* ---- The whole probe ---- */

static enum rc load_rights(struct probe *p, enum access_ssh_server server, char **why)
{
    struct err err = {0};
    access_ssh_free(p->rights);
    p->rights = NULL;
    if (access_ssh_load(p->c.opt->file, server, &p->rights, &err) == RC_OK)
        return RC_OK;
    *why = mem_strdup(err.text);
    return err.rc;
}

/* A right that this server cannot grant is reported as denied, and these notes say why. */
static void note_warnings(struct probe *p)
{
    size_t n = 0;
    const char *const *warnings = p->rights ? access_ssh_warnings(p->rights, &n) : NULL;
    for (size_t i = 0; i < n; i++)
        probe_report_note(p->report, "%s", warnings[i]);
}

static enum rc measure(struct probe *p, char **why)
{
    forwards_detect_hub(&p->c);
    if (p->c.lost) {
        *why = mem_strdup(p->c.lost);
        return RC_CLOSED;
    }
    bool as_hub = (p->c.kind == SERVER_HUB || p->c.kind == SERVER_OLD_HUB) && !p->c.strict;
    if (p->rights && !as_hub && load_rights(p, ACCESS_SSH_SSHD, why) != RC_OK)
        return RC_INVALID;
    report_login(p);
    note_warnings(p);
    report_sessions(p);
    collect_targets(p);
    report_forwards(p);
    report_end(p);
    return RC_OK;
}

enum rc sshprobe_run(const struct sshprobe_options *opt, struct probe_report *report, char **why)
{
    struct probe p = {.c.opt = opt, .report = report};
    report->forwards_only = true;
    /* A mistake in the file is reported before the server sees a login. */
    if (opt->file && load_rights(&p, ACCESS_SSH_HUB, why) != RC_OK)
        return RC_INVALID;
    enum rc rc = connection_open(&p.c, opt, report);
    if (rc == RC_OK)
        rc = measure(&p, why);
    else
        *why = mem_strdup(p.c.lost);
    connection_close(&p.c);
    targets_fini(&p.targets);
    access_ssh_free(p.rights);
    return rc;
}
