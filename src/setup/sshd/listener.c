/* listener - finds the running sshd in /proc, and reloads it.
 *
 * sshd's units reload sshd with SIGHUP. Sending that signal directly works with
 * any unit name, and without systemd. */
#include "core/base/ip.h"
#include "core/base/mem.h"
#include "core/os/dir_names.h"
#include "core/os/disk.h"
#include "net/io/address.h"
#include "net/io/blocking.h"
#include "setup/service/systemd.h"
#include "setup/sshd/inner.h"
#include "ssh/config/server.h"

#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define START_MS         1000u /* an sshd that is just starting or reloading gets this long */
#define RELOAD_MS        20000u
#define POLL_MS          10u
#define DEFAULT_PORT     22u
#define TCP_LISTEN_STATE "0A" /* in /proc/net/tcp */

static const char *proc_file(struct sshd_job *j, pid_t pid, const char *name)
{
    const char *text = sshd_file_read(j, setup_text(&j->s, "/proc/%d/%s", pid, name));
    return text ? text : "";
}

static const char *proc_link(struct sshd_job *j, pid_t pid, const char *name)
{
    char target[PATH_MAX] = "";
    (void)!readlink(setup_text(&j->s, "/proc/%d/%s", pid, name), target, sizeof(target) - 1);
    return setup_text(&j->s, "%s", target);
}

static bool is_sshd_of(struct sshd_job *j, pid_t pid, uid_t uid)
{
    return pid > 0 && slice_has_prefix(slice_str(proc_file(j, pid, "comm")), SLICE_LIT("sshd")) &&
           strstr(proc_file(j, pid, "status"), setup_text(&j->s, "\nUid:\t%u\t", (unsigned)uid));
}

static bool holds(struct sshd_job *j, pid_t pid, const char *socket)
{
    AUTO(dir_names_fini)
    struct dir_names fds = dir_names_read(setup_text(&j->s, "/proc/%d/fd", pid));
    for (size_t i = 0; i < fds.n; i++)
        if (strcmp(proc_link(j, pid, setup_text(&j->s, "fd/%s", fds.v[i])), socket) == 0)
            return true;
    return false;
}

/* Root runs this program, so the title is not trusted: a user chooses the name and the title of a
 * set-user-ID process. Returns NULL unless the kernel confirms that the process runs sshd. */
static const char *verify_program(struct sshd_job *j, pid_t pid, struct slice titled)
{
    AUTO(mem_free_at) char *path = realpath(arena_string(&j->s.arena, titled), NULL);
    const char *running = proc_link(j, pid, "exe");
    if (!path || !slice_has_suffix(slice_str(path), SLICE_LIT("/sshd")) ||
        (strcmp(running, path) != 0 &&
         strcmp(running, setup_text(&j->s, "%s (deleted)", path)) != 0))
        return NULL;
    return setup_text(&j->s, "%s", path);
}

/* The title is "sshd: /usr/sbin/sshd -D [listener] 0 of 10-100 startups". It has no quotes, so an
 * option's value extends to the next word that starts with a hyphen. */
static bool read_title(struct sshd_job *j, struct sshd_listener *l)
{
    const char *title = proc_file(j, l->pid, "cmdline");
    const char *end = strstr(title, " [listener]");
    if (!end || !slice_has_prefix(slice_str(title), SLICE_LIT("sshd: /")))
        return false;
    title = strchr(title, '/');
    struct slice rest = slice_of(title, (size_t)(end - title));
    const char *program = verify_program(j, l->pid, slice_take_until(&rest, ' '));
    if (!program)
        return false;
    l->argv = tool_concat(&j->s, ARGV(program), ARGV(NULL));
    l->config = SSHCONF_SERVER_FILE;
    while (rest.n > 0) {
        const uint8_t *next = memmem(rest.p, rest.n, " -", 2);
        size_t n = next ? (size_t)(next - rest.p) : rest.n;
        const char *flag = strpbrk(arena_string(&j->s.arena, slice_of(rest.p, n)), "Ecfghopu");
        const char *value = flag ? flag + 1 + (flag[1] == ' ') : NULL;
        rest = slice_skip(rest, n + (next != NULL));
        if (flag && *flag == 'f')
            l->config = value;
        else if (flag && *flag != 'E')
            l->argv = tool_concat(&j->s, l->argv, ARGV(setup_text(&j->s, "-%c", *flag), value));
    }
    return true;
}

/* Parse a line of /proc/net/tcp or tcp6, whose addresses are words in the host's byte order.
 * Returns true for a listening socket that root created. */
static bool read_socket(struct sshd_job *j, const char *line, struct sshd_listener *l)
{
    char hex[33];
    char port[5];
    char state[3];
    char uid[12];
    char inode[24];
    char host[IP_TEXT_MAX];
    uint32_t words[4] = {0};
    if (sscanf(line, "%*s %32[^:]:%4s %*s %2s %*s %*s %*s %11s %*s %23s", hex, port, state, uid,
               inode) != 5 ||
        strcmp(uid, "0") != 0 || strcmp(state, TCP_LISTEN_STATE) != 0)
        return false;
    for (size_t i = 0; i < strlen(hex) / 8; i++)
        words[i] = (uint32_t)strtoul(setup_text(&j->s, "%.8s", hex + 8 * i), NULL, 16);
    ip_write(slice_of(words, strlen(hex) / 2), host);
    l->host = setup_text(&j->s, "%s", host);
    l->port = (unsigned)strtoul(port, NULL, 16);
    l->bound = setup_text(&j->s, strchr(host, ':') ? "[%s]:%u" : "%s:%u", host, l->port);
    l->socket = setup_text(&j->s, "socket:[%s]", inode);
    return true;
}

/* Also replaces a wildcard in l->host. sshd's own IPv6 sockets do not accept IPv4; systemd's do. */
static bool serves_member(const struct sshd_setup *opt, struct sshd_listener *l)
{
    bool ipv6 = strchr(l->host, ':');
    bool wildcard = strcmp(l->host, ipv6 ? "::" : "0.0.0.0") == 0;
    if (opt->ssh_port && !opt->behind_nat && l->port != opt->ssh_port)
        return false;
    if (opt->behind_nat || !opt->address || !ip_is_address(opt->address) ||
        !io_host_is_own(opt->address)) {
        if (wildcard)
            l->host = ipv6 && !l->activated ? "::1" : "127.0.0.1";
        return true;
    }
    if (wildcard && (strchr(opt->address, ':') ? ipv6 : !ipv6 || l->activated))
        l->host = opt->address;
    return ip_is_same_host(l->host, opt->address);
}

/* Prefer the given port or port 22, and then the lowest port. */
static void consider_sockets(struct sshd_job *j, struct sshd_listener l, const char *table,
                             struct buf *bound)
{
    unsigned wanted = j->opt->ssh_port ? j->opt->ssh_port : DEFAULT_PORT;
    char line[256];
    FILE *f = fopen(table, "re");
    while (f && fgets(line, sizeof(line), f)) {
        if (!read_socket(j, line, &l) || !holds(j, l.pid, l.socket))
            continue;
        buf_printf(bound, "%s ", l.bound);
        l.activated = l.pid != 1 && systemd_is_booted() && holds(j, 1, l.socket);
        if (j->sshd.port != wanted && serves_member(j->opt, &l) &&
            (!j->sshd.pid || l.port == wanted || l.port < j->sshd.port))
            j->sshd = l;
    }
    if (f)
        fclose(f);
}

/* A container may share the network, and a new child of sshd briefly looks like its parent. */
static bool is_own_daemon(struct sshd_job *j, pid_t pid)
{
    const char *line = strstr(proc_file(j, pid, "status"), "\nPPid:");
    pid_t parent = line ? (pid_t)strtol(line + strlen("\nPPid:"), NULL, 10) : 0;
    return os_disk_is_same_file(setup_text(&j->s, "/proc/%d/root" SSHD_DIR, pid), SSHD_DIR) &&
           strcmp(proc_link(j, pid, "exe"), proc_link(j, parent, "exe")) != 0;
}

static bool search(struct sshd_job *j)
{
    AUTO(dir_names_fini) struct dir_names pids = dir_names_read("/proc");
    j->sshd = (struct sshd_listener){0};
    for (size_t i = 0; i < pids.n; i++) {
        struct sshd_listener l = {.pid = (pid_t)strtol(pids.v[i], NULL, 10)};
        if (!is_sshd_of(j, l.pid, 0) || !read_title(j, &l) || !is_own_daemon(j, l.pid))
            continue;
        AUTO(buf_fini) struct buf bound = {0};
        consider_sockets(j, l, "/proc/self/net/tcp", &bound);
        consider_sockets(j, l, "/proc/self/net/tcp6", &bound);
        if (j->sshd.pid == l.pid)
            j->sshd.all_bound = arena_copy(&j->s.arena, buf_slice(&bound));
    }
    return j->sshd.pid != 0;
}

static bool search_anywhere(struct sshd_job *j)
{
    struct sshd_setup *opt = j->opt;
    j->opt = &(struct sshd_setup){0};
    bool found = search(j);
    j->opt = opt;
    return found;
}

static const char *unit_name(struct sshd_job *j)
{
    return systemd_has_unit(&j->s, "ssh.service")    ? "ssh"
           : systemd_has_unit(&j->s, "sshd.service") ? "sshd"
                                                     : NULL;
}

static void advise_address(struct sshd_job *j)
{
    const struct sshd_listener *l = &j->sshd;
    const char *settings = l->activated ? NULL : sshd_settings(j, l->config, "root");
    const struct sshd_line line = sshd_decide_listen_line(settings ? settings : "", j->opt->address,
                                                          l->port, l->activated, &j->s.arena);
    if (l->activated) {
        setup_advise(
            &j->s,
            "Add this line to sshd's socket unit, restart that unit, and repeat the command:");
        setup_advise(&j->s, "  %s=%s", line.keyword, line.value);
        return;
    }
    setup_advise(&j->s,
                 "Add this line at the top of %s, check it with `sshd -t`, reload sshd, and repeat "
                 "the command:",
                 l->config);
    setup_advise(&j->s, "  %s %s", line.keyword, line.value);
}

static enum rc explain_absence(struct sshd_job *j)
{
    const struct sshd_setup *opt = j->opt;
    bool elsewhere = search_anywhere(j);
    if (elsewhere && opt->ssh_port && opt->ssh_port != j->sshd.port) {
        setup_advise(&j->s, "Repeat the command with --ssh-port %u.", j->sshd.port);
        return err_set(&j->s.err, RC_NOT_FOUND, "sshd listens on %s, not on port %u", j->sshd.bound,
                       opt->ssh_port);
    }
    if (elsewhere) {
        advise_address(j);
        return err_set(&j->s.err, RC_NOT_FOUND,
                       "sshd listens on %s, not on the member's address %s", j->sshd.bound,
                       opt->address);
    }
    const char *unit = unit_name(j);
    j->opt->absent = true;
    if (unit) {
        setup_advise(&j->s, "Start sshd, and repeat the command:");
        setup_advise(&j->s, "  systemctl enable --now %s.service", unit);
    } else {
        setup_advise(&j->s,
                     "Install the package openssh-server, start sshd, and repeat the command.");
    }
    return err_set(&j->s.err, RC_NOT_FOUND,
                   "sshd is not running on this machine, or is not OpenSSH 8.4 or later");
}

enum rc sshd_listener_find(struct sshd_job *j)
{
    for (uint64_t until_ns = blocking_deadline(START_MS); !search(j); setup_sleep_ms(START_MS / 10))
        if (blocking_now_ns() > until_ns)
            return explain_absence(j);
    if (*j->sshd.config == '/')
        return RC_OK;
    setup_advise(&j->s, "Start sshd with an absolute path after -f, and repeat the command.");
    return err_set(&j->s.err, RC_INVALID,
                   "sshd (pid %d) was started with -f %s, and might not find that file at a reload",
                   j->sshd.pid, j->sshd.config);
}

const char *sshd_listener_idle_unit(struct sshd_job *j)
{
    const char *unit = search_anywhere(j) ? NULL : unit_name(j);
    return unit && systemd_try(&j->s, ARGV("is-active", setup_text(&j->s, "%s.socket", unit)))
               ? unit
               : NULL;
}

enum rc sshd_listener_activate(struct sshd_job *j)
{
    struct setup *s = &j->s;
    AUTO(buf_fini) struct buf accept = {0};
    const char *unit = sshd_listener_idle_unit(j);
    if (!unit)
        return sshd_listener_find(j);
    const char *socket = setup_text(s, "%s.socket", unit);
    if (systemd_capture(s, ARGV("show", "--property=Accept", socket), &accept) &&
        slice_has_prefix(buf_slice(&accept), SLICE_LIT("Accept=no"))) {
        enum rc rc = systemd_run(s, ARGV("start", setup_text(s, "%s.service", unit)));
        return rc == RC_OK ? sshd_listener_find(j) : rc;
    }
    setup_advise(s, "First make sure that sshd_config has the same port as `systemctl cat %s`.",
                 socket);
    setup_advise(s, "Then run sshd as a service, and repeat the command:");
    setup_advise(s, "  systemctl disable --now %s && systemctl enable --now %s.service", socket,
                 unit);
    return err_set(&s->err, RC_UNSUPPORTED,
                   "%s starts one sshd for each connection and limits their number, so the "
                   "cluster's connections could lock administrators out",
                   socket);
}

/* Debian's socket-activated sshd exits at SIGHUP, with "Cannot bind any address". A restart keeps
 * the socket and the sessions open. reset-failed clears the count of recent starts, because systemd
 * closes the socket of a service that starts too often. */
static enum rc restart_behind_socket(struct sshd_job *j)
{
    const char *group = strrchr(proc_file(j, j->sshd.pid, "cgroup"), '/');
    const char *unit =
        arena_string(&j->s.arena, slice_before(slice_str(group ? group + 1 : ""), '\n'));
    enum rc rc = systemd_run(&j->s, ARGV("reset-failed", unit));
    return rc == RC_OK ? systemd_run(&j->s, ARGV("try-restart", unit)) : rc;
}

enum rc sshd_listener_reload(struct sshd_job *j)
{
    const char *settings = sshd_settings(j, j->sshd.config, "root");
    const struct sshd_listener old = j->sshd;
    if (!settings)
        return j->s.err.rc;
    if (old.activated)
        return restart_behind_socket(j);
    const char *closed = sshd_decide_closed_socket(settings, old.all_bound, &j->s.arena);
    if (closed) {
        setup_advise(&j->s, "Undo that change or reload sshd yourself, and repeat the command.");
        return err_set(&j->s.err, RC_INVALID,
                       "%s has changed since sshd read it, and a reload would close %s", old.config,
                       closed);
    }
    if (!holds(j, old.pid, old.socket) || kill(old.pid, SIGHUP) != 0)
        return err_set(&j->s.err, RC_IO, "cannot reload sshd (pid %d); repeat the command",
                       old.pid);
    for (uint64_t until_ns = blocking_deadline(RELOAD_MS), pause_ms = POLL_MS;
         blocking_now_ns() < until_ns; pause_ms += POLL_MS) {
        setup_sleep_ms((unsigned)pause_ms);
        if (!holds(j, old.pid, old.socket) && search(j) && j->sshd.port == old.port)
            return RC_OK;
    }
    setup_advise(&j->s, "Stay logged in, read sshd's log, and start sshd again.");
    return err_set(&j->s.err, RC_TIMEOUT, "sshd has not finished reloading after %u s",
                   RELOAD_MS / 1000);
}

void sshd_end_sessions(struct sshd_job *j, uid_t uid)
{
    AUTO(dir_names_fini) struct dir_names pids = dir_names_read("/proc");
    for (size_t i = 0; i < pids.n; i++) {
        pid_t pid = (pid_t)strtol(pids.v[i], NULL, 10);
        /* A container may use the same user ID for another account. */
        if (is_sshd_of(j, pid, uid) && strstr(proc_file(j, pid, "cmdline"), ": " ROUTE_ACCOUNT) &&
            os_disk_is_same_file(setup_text(&j->s, "/proc/%d/net/tcp", pid), "/proc/self/net/tcp"))
            kill(pid, SIGKILL);
    }
}
