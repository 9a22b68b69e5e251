/* Examines the files with which a server (--ssh-url) or a tunnel logs in to an SSH server, and asks
 * a running tunnel for its status. */
#include "core/base/mem.h"
#include "core/base/secret.h"
#include "core/base/text.h"
#include "core/text/host_pattern.h"
#include "doctor/machine/inner.h"
#include "ssh/client/status.h"
#include "ssh/client/url.h"
#include "ssh/config/client_review.h"
#include "ssh/config/findings.h"
#include "ssh/proto/private.h"

#include <errno.h>
#include <glob.h>
#include <sys/stat.h>
#include <unistd.h>

#define SYSTEM_CONFIG      "/etc/ssh/ssh_config"
#define SYSTEM_KNOWN_HOSTS "/etc/ssh/ssh_known_hosts"

enum { ABOUT_KEY = 1, ABOUT_HOSTS = 2 };

struct subject {
    const struct program *p;
    const char *path;
    int error;         /* from reading the file */
    struct slice text; /* the file's contents */
    const struct host_url *host;
};

/* ---- The rules ---- */

/* A file that root creates must belong to the account that uses it. */
static char *for_account(const struct subject *s, const char *command)
{
    const struct origin *o = &s->p->origin;
    AUTO(mem_free_at) char *file = edit_shell("%s", s->path);
    if (o->uid == geteuid())
        return mem_strdup(command);
    return mem_printf("%s && chown %u %s", command, (unsigned)o->uid, file);
}

static bool key_is_missing(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    if (s->error != ENOENT)
        return false;
    AUTO(mem_free_at) char *make = edit_shell("moat hub keygen %s", s->path);
    w->fix = for_account(s, make);
    return true;
}

static bool key_is_denied(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    origin_account(&s->p->origin, w->who, sizeof(w->who));
    WORD(w->want, "%u", (unsigned)s->p->origin.uid);
    return !origin_may(&s->p->origin, s->path, R_OK);
}

static bool key_is_exposed(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    struct stat st;
    (void)w;
    return stat(s->path, &st) == 0 && st.st_mode & (st.st_uid == s->p->origin.uid ? 077 : 007);
}

/* A tunnel may have asked for the passphrase, and an agent may hold the key. */
static bool key_is_unusable(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    struct pki_key *key = NULL;
    struct err why = {0};
    enum rc rc = ssh_private_read(s->text, NULL, &key, &why);
    pki_key_free(key);
    WORD(w->got, "%s", why.text);
    if (rc == RC_OK || origin_variable(&s->p->origin.env, SLICE_LIT("SSH_AUTH_SOCK")) ||
        (rc == RC_PERMISSION && s->p->kind == PROGRAM_TUNNEL && s->p->origin.pid))
        return false;
    w->fix = edit_shell(rc == RC_PERMISSION ? "ssh-keygen -p -N '' -f %s"
                                            : "replace %s with a private key in OpenSSH's format",
                        s->path);
    return true;
}

static bool knows_no_host(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    if ((s->error != ENOENT && s->text.n > 0) || access(SYSTEM_KNOWN_HOSTS, F_OK) == 0)
        return false;
    AUTO(mem_free_at) char *port = mem_printf("%u", s->host->addr.port ? s->host->addr.port : 22);
    AUTO(mem_free_at)
    char *dir = mem_printf("%.*s", (int)(strrchr(s->path, '/') - s->path), s->path);
    w->fix = edit_shell("mkdir -p %s && ssh-keyscan -p %s %s >>%s", dir, port, s->host->addr.name,
                        s->path);
    return true;
}

static const struct diag_rule rules[] = {
    {"ssh-key-missing", key_is_missing, "there is no SSH key to log in with",
     "an SSH login needs a private key",
     "{fix}  # then add the public key to authorized_keys on the SSH server", ABOUT_KEY,
     .last = true},
    {"ssh-key-denied", key_is_denied, "the account {who} cannot read its SSH key",
     "a file must be readable by the user who needs it", "chown {want} {path} && chmod 600 {path}",
     ABOUT_KEY, .last = true},
    {"ssh-key-exposed", key_is_exposed,
     "other users can access this SSH key, so it is not safe to use",
     "a private key should be readable only by the user who needs it", "chmod 600 {path}",
     ABOUT_KEY},
    {"ssh-key-unusable", key_is_unusable, "the SSH key cannot be used: {got}",
     "a service needs a private key without a passphrase", "{fix}", ABOUT_KEY},
    {"ssh-host-unknown", knows_no_host,
     "no SSH host key is known, so the server refuses to connect through --ssh-url",
     "the host key must be in known_hosts, or be given with --ssh-hostkey",
     "{fix}  # then compare the fingerprint with the SSH server's", ABOUT_HOSTS},
};

/* ---- The files ---- */

/* Returns false if the file is not checked. */
static bool read_file(struct scan *s, struct subject *file, struct buf *text)
{
    file->error = file->path ? origin_read(file->path, text) : EACCES;
    file->text = buf_slice(text);
    if (file->error == EACCES && (!file->path || file->p->origin.uid != geteuid())) {
        rule_report_skipped(s->report, file->path ? file->path : "the SSH files", USE_SUDO);
        return false;
    }
    return true;
}

static void examine_key(struct scan *s, const struct program *p, const char *path)
{
    AUTO(secret_buf_fini) struct buf text = {0};
    struct subject file = {p, path};
    if (!read_file(s, &file, &text))
        return;
    (void)rule_apply(rules, ARRAY_LEN(rules), ABOUT_KEY, &file, path, s->report);
    rule_report_checked(s->report, "the SSH key %s", path);
}

static void examine_named_key(struct scan *s, const struct program *p, const char *named)
{
    AUTO(mem_free_at)
    char *path = strncmp(named, "~/", 2) == 0 ? program_home_path(p, named + 2)
                                              : origin_path(&p->origin, named);
    examine_key(s, p, path);
}

/* Any of the account's keys may be the right one, so the only certain fault is to have none. */
static void examine_default_keys(struct scan *s, const struct program *p)
{
    AUTO(mem_free_at) char *pattern = program_home_path(p, ".ssh/id_*.pub");
    AUTO(mem_free_at) char *usual = program_home_path(p, ".ssh/id_ed25519");
    glob_t found = {0};
    if (origin_variable(&p->origin.env, SLICE_LIT("SSH_AUTH_SOCK")))
        return;
    if (!pattern || glob(pattern, 0, NULL, &found) != 0) { /* NOLINT(concurrency-mt-unsafe) */
        examine_key(s, p, usual);
        return;
    }
    *strrchr(found.gl_pathv[0], '.') = '\0';
    if (found.gl_pathc == 1)
        examine_key(s, p, found.gl_pathv[0]);
    globfree(&found);
}

/* named is NULL for the default file. host is NULL if the file need not exist. */
static void examine_known_hosts(struct scan *s, const struct program *p, const char *named,
                                const struct host_url *host)
{
    AUTO(mem_free_at)
    char *path = named ? origin_path(&p->origin, named) : program_home_path(p, ".ssh/known_hosts");
    AUTO(buf_fini) struct buf text = {0};
    AUTO(sshconf_notes_fini) struct sshconf_notes notes = {0};
    struct subject file = {p, path, .host = host};
    struct sshconf_lines lines;
    if (!read_file(s, &file, &text))
        return;
    if (host)
        (void)rule_apply(rules, ARRAY_LEN(rules), ABOUT_HOSTS, &file, path, s->report);
    if (file.error != 0)
        return;
    sshconf_lines_init_skipping(&lines, path, file.text, &notes);
    sshconf_review_known_hosts(lines, &notes);
    sshconf_findings_add(&notes, s->report);
    rule_report_checked(s->report, "%s", path);
}

struct route_files {
    const char *key; /* NULL selects the default, as for known_hosts */
    const char *known_hosts;
    bool trusts_new; /* known_hosts need not exist */
};

/* With %h, the server reads ssh_config for each host. Set *host to another member's, and look up
 * its files. Returns false if the caller would get other settings than the server. */
static bool read_ssh_config(const struct program *p, const struct conf *conf, struct host_url *host,
                            struct arena *arena, struct route_files *out)
{
    AUTO(mem_free_at) char *personal = program_home_path(p, ".ssh/config");
    const char *name = conf->initial_advertise_peer_urls.v[0].host;
    for (size_t i = 0; i < conf->member_count; i++)
        if (strcmp(conf->members[i].name, conf->name) != 0)
            name = conf->members[i].peer_urls.v[0].host;
    WORD(host->addr.name, "%s", name);
    AUTO(mem_free_at) char *target = mem_printf("%s@%s", *host->user ? host->user : "root", name);
    const struct sshconf_query query = {target, .file = SYSTEM_CONFIG, .is_dry = true};
    struct sshconf_host *found = NULL;
    struct err unused = {0};
    if (!personal || access(personal, F_OK) == 0 ||
        sshconf_host_resolve(&query, arena, &found, &unused) != RC_OK)
        return false;
    struct slice home = slice_str(found->home);
    const struct sshconf_texts *keys = &found->identity_files;
    const struct sshconf_texts *hosts = &found->user_known_hosts;
    if (!out->key && !found->default_identities) {
        if (keys->n != 1 || slice_has_prefix(slice_str(keys->at[0]), home))
            return false;
        out->key = keys->at[0];
    }
    if (hosts->n > 0 && !slice_has_prefix(slice_str(hosts->at[0]), home))
        out->known_hosts = hosts->at[0];
    out->trusts_new = found->strict_host_key_checking != SSHCONF_ASK &&
                      found->strict_host_key_checking != SSHCONF_YES;
    host->addr.port = host->addr.port ? host->addr.port : found->port;
    return true;
}

void ssh_examine_route(struct scan *s, const struct program *p, const struct conf *conf)
{
    AUTO(arena_fini) struct arena arena = {0};
    const struct tunnel_url url = {conf->ssh_url, conf->ssh_hostkey, conf->ssh_id};
    struct host_url host = {.user = ""};
    const char *hostkey = NULL;
    struct err why = {0};
    if (!*conf->ssh_url || *conf->ssh_command) /* an external program has its own files */
        return;
    if (tunnel_url_parse(&url, &arena, &host, &hostkey, &why) != RC_OK) {
        AUTO(mem_free_at) char *where = review_where(&p->origin, conf->config_file);
        review_refused(where, &why, s->report);
        return;
    }
    struct route_files files = {.key = *conf->ssh_id ? conf->ssh_id : NULL};
    if (host_pattern_in_url(conf->ssh_url) && !read_ssh_config(p, conf, &host, &arena, &files)) {
        rule_report_skipped(s->report, "the SSH files of --ssh-url",
                            "they depend on the ssh_config of the server's account");
        return;
    }
    if (files.key)
        examine_named_key(s, p, files.key);
    else
        examine_default_keys(s, p);
    if (!hostkey)
        examine_known_hosts(s, p, files.known_hosts, files.trusts_new ? NULL : &host);
}

static void examine_config(struct scan *s, const struct program *p, const char *named)
{
    AUTO(mem_free_at) char *path = origin_path(&p->origin, named);
    AUTO(buf_fini) struct buf text = {0};
    AUTO(sshconf_notes_fini) struct sshconf_notes notes = {0};
    struct subject file = {p, path};
    struct sshconf_lines lines;
    struct err why = {0};
    if (!read_file(s, &file, &text) || file.error == EINVAL) /* such as /dev/null */
        return;
    if (file.error != 0)
        sshconf_note(&notes, SSHCONF_DEAD, (struct sshconf_at){path},
                     "cannot read the tunnel's configuration (%s): create the file",
                     strerrordesc_np(file.error));
    else if (sshconf_lines_init(&lines, path, file.text, &why) != RC_OK)
        sshconf_note(&notes, SSHCONF_DEAD, (struct sshconf_at){path}, "%s", why.text);
    else
        sshconf_review_client(lines, NULL, &notes);
    sshconf_findings_add(&notes, s->report);
    rule_report_checked(s->report, "the tunnel configuration %s", path);
}

/* Pass on the first host's line, as in "web (moat-tunnel@hub port 2200): up for 0:00:05". If that
 * line is among the problems, the tunnel is not asked again, because it waits for a silent host. */
static void describe_tunnel(const struct scan *s, const char *control, struct slice problems)
{
    AUTO(buf_fini) struct buf report = {0};
    struct slice lines = problems;
    if ((lines.n == 0 || slice_has_prefix(lines, SLICE_LIT("  forward "))) &&
        tunnel_status(control, false, false, &report, &(bool){0}, &(struct err){0}) == RC_OK) {
        lines = buf_slice(&report);
        (void)slice_take_until(&lines, '\n');
    }
    struct slice line = slice_take_until(&lines, '\n');
    AUTO(mem_free_at) char *host = text_shown(text_trim_space(slice_take_until(&line, ',')));
    scan_found(s, "Tunnel", host, *host != '\0');
}

static void ask_tunnel(struct scan *s, const struct origin *o)
{
    static const struct diag_rule unhealthy = {
        "tunnel-unhealthy", .rule = "a tunnel must be connected, and its forwards must work"};
    const char *named = origin_flag(o, "control");
    const char *runtime = origin_variable(&o->env, SLICE_LIT("XDG_RUNTIME_DIR"));
    AUTO(mem_free_at)
    char *control = named ? origin_path(o, named) : tunnel_status_socket(o->pid, o->uid, runtime);
    AUTO(buf_fini) struct buf lines = {0};
    AUTO(buf_fini) struct buf cause = {0};
    if (!control) { /* a tunnel that only runs a command has no status */
        scan_found(s, "Tunnel", "running, without a status socket", true);
        return;
    }
    tunnel_status_problems(control, &lines);
    if (s->observer)
        describe_tunnel(s, control, buf_slice(&lines));
    for (struct slice rest = buf_slice(&lines); rest.n > 0;) {
        char line[2 * ERR_TEXT_MAX];
        text_show(slice_take_until(&rest, '\n'), line, sizeof(line));
        buf_printf(&cause, "%s%s", cause.n > 0 ? "; " : "", line + strspn(line, " "));
    }
    if (cause.n > 0)
        rule_report_add(s->report, &unhealthy, o->unit ? o->unit : control, finish_text(&cause),
                        "remove the cause of the last failure, then connect through the tunnel");
    rule_report_checked(s->report, "the running tunnel at %s", control);
}

void ssh_examine_tunnel(struct scan *s, const struct program *p)
{
    const char *config = origin_flag(&p->origin, "F");
    const char *key = origin_flag(&p->origin, "i");
    key = key ? key : origin_flag(&p->origin, "ssh-id");
    if (config && strcmp(config, "none") != 0)
        examine_config(s, p, config);
    if (key && *key && !strchr(key, '%'))
        examine_named_key(s, p, key);
    examine_known_hosts(s, p, NULL, NULL);
    if (p->origin.pid && geteuid() != 0 && geteuid() != p->origin.uid) {
        rule_report_skipped(s->report, "the status of another user's tunnel", USE_SUDO);
        scan_found(s, "Tunnel", "belongs to another user; run `sudo moat status`", false);
    } else if (p->origin.pid) {
        ask_tunnel(s, &p->origin);
    } else {
        AUTO(mem_free_at)
        char *text = mem_printf("%s is stopped", p->origin.unit ? p->origin.unit : "the tunnel");
        scan_found(s, "Tunnel", text, true);
    }
}
