/* settings - asks sshd for the effect of the drop-in, on the account and on other users. */
#include "core/base/fd.h"
#include "core/base/text.h"
#include "core/os/process.h"
#include "setup/sshd/inner.h"
#include "ssh/config/server.h"

#include <fnmatch.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

/* Returns a path at which sshd can read the text. sshd closes inherited descriptors. */
static const char *memory_file(struct sshd_job *j, const char *text, int *fd)
{
    char pid[16] = "";
    *fd = memfd_create("sshd", MFD_CLOEXEC);
    if (*fd >= 0 && fd_write_all(*fd, slice_str(text)) == RC_OK &&
        readlink("/proc/self", pid, sizeof(pid) - 1) > 0)
        return setup_text(&j->s, "/proc/%s/fd/%d", pid, *fd);
    err_set(&j->s.err, RC_IO, "cannot create a file in memory to check sshd's configuration");
    return NULL;
}

/* -T includes the checks of -t. tool_capture would truncate the output, and add warnings to it. */
const char *sshd_settings(struct sshd_job *j, const char *config, const char *user)
{
    const struct sshd_listener *l = &j->sshd;
    const char *login = setup_text(&j->s, "user=%s,host=%s,addr=%s,laddr=%s,lport=%u", user,
                                   l->host, l->host, l->host, l->port);
    const char **argv = tool_concat(&j->s, l->argv, ARGV("-f", config, "-T", "-C", login));
    AUTO(buf_fini) struct buf errors = {0};
    AUTO(fd_close_at) int fd = -1;
    const char *path = memory_file(j, "", &fd);
    const char *text = NULL;
    pid_t pid;
    if (path && process_spawn(&(struct process_options){argv, .fds = {-1, fd, -1}}, &pid) == 0 &&
        process_wait(pid) == 0)
        text = sshd_file_read(j, path);
    if (text)
        return text;
    tool_capture(argv, &errors);
    for (struct slice rest = buf_slice(&errors); rest.n > 0;)
        setup_advise(&j->s, "%s",
                     arena_string(&j->s.arena, text_trim_space(slice_take_until(&rest, '\n'))));
    setup_advise(&j->s, "Fix this error, and repeat the command.");
    err_set(&j->s.err, RC_INVALID, "`%s -t` rejects the configuration in %s", l->argv[0],
            l->config);
    return NULL;
}

static enum rc refuse_earlier_match(struct sshd_job *j, const char *what)
{
    if (j->s.err.rc != RC_OK)
        return j->s.err.rc;
    setup_advise(&j->s, "Append these words to that block's Match line, and repeat the command:");
    setup_advise(&j->s, "  User *,!" ROUTE_ACCOUNT);
    setup_advise(&j->s, MATCH_ALL_ADVICE);
    return err_set(&j->s.err, RC_INVALID,
                   "cannot restrict the account " ROUTE_ACCOUNT ": a Match block that sshd reads "
                   "before " DROP_IN " sets %s",
                   what);
}

struct match_search {
    struct sshd_job *job;
    bool reached_drop_in;
};

/* sshd uses the first value of a keyword, so only the lines before the drop-in can replace one. */
static void check_match_line(void *arg, const struct sshconf_directive *d)
{
    struct match_search *search = arg;
    struct sshd_job *j = search->job;
    search->reached_drop_in = search->reached_drop_in || sshd_file_member(j, d->at.file);
    if (!search->reached_drop_in &&
        sshd_decide_conflict(j->drop_in, d->keyword, &d->setting, &j->s.arena))
        refuse_earlier_match(
            j, setup_text(&j->s, "%s (%s, line %u)", d->keyword, d->at.file, d->at.line));
}

/* `sshd -T` answers for one client address. moat's parser finds the blocks for all others. */
static enum rc check_any_address(struct sshd_job *j, const char *config)
{
    const struct sshconf_server_args args = {config, .for_sshd = true};
    const struct sshconf_connection login = {ROUTE_ACCOUNT, ARGV(ROUTE_ACCOUNT), 1};
    AUTO(sshconf_files_fini) struct sshconf_files files = {0};
    struct sshconf_server *server = NULL;
    if (sshconf_server_read(&args, &files, &server, &j->s.err) == RC_OK) {
        sshconf_server_match_lines(server, &login, check_match_line, &(struct match_search){j});
        sshconf_server_free(server);
    }
    return j->s.err.rc;
}

enum rc sshd_settings_check(struct sshd_job *j, const char *config)
{
    const char *settings = sshd_settings(j, config, ROUTE_ACCOUNT);
    if (!settings || check_any_address(j, config) != RC_OK)
        return j->s.err.rc;
    const struct sshd_login login =
        sshd_decide_login(settings, j->drop_in, j->sshd.host, &j->s.arena);
    const struct sshd_line *cause = &login.causes.v[0];
    if (login.verdict == SSHD_IGNORES_DROP_IN)
        return refuse_earlier_match(j,
                                    setup_text(&j->s, "\"%s %s\"", cause->keyword, cause->value));
    return login.verdict == SSHD_KEEPS_OUT ? sshd_policy_refuse(j, &login) : RC_OK;
}

/* Append an Include line for each file of a pattern, with `candidate` in the place of DROP_IN.
 * Returns false if the pattern does not cover DROP_IN. */
static bool expand(struct sshd_job *j, const char *word, const char *candidate, struct buf *out)
{
    AUTO(sshconf_files_fini) struct sshconf_files files = {0};
    AUTO(buf_fini) struct buf paths = {0};
    AUTO(buf_fini) struct buf later = {0};
    const char *pattern = *word == '/' ? word : setup_text(&j->s, SSHD_DIR "/%s", word);
    if (fnmatch(pattern, DROP_IN, FNM_PATHNAME) != 0) {
        buf_printf(out, "Include \"%s\"\n", word);
        return false;
    }
    j->include = word;
    sshconf_files_glob(&files, pattern, &paths);
    for (struct slice rest = buf_slice(&paths); rest.n > 0;) {
        const char *path = (const char *)slice_take_until(&rest, '\0').p;
        int order = strcmp(path, DROP_IN);
        if (order != 0)
            buf_printf(order < 0 ? out : &later, "Include \"%s\"\n", path);
    }
    buf_printf(out, "Include %s\n", candidate);
    buf_append_slice(out, buf_slice(&later));
    return true;
}

/* Return a copy of the main file that includes `candidate`, or NULL after setting the error. */
static const char *include_candidate(struct sshd_job *j, const char *candidate)
{
    AUTO(buf_fini) struct buf out = {0};
    const char *text = sshd_file_read(j, j->sshd.config);
    bool included = false;
    bool in_match = false;
    for (struct slice rest = slice_str(text ? text : ""); rest.n > 0;) {
        struct slice line = text_trim_space(slice_take_until(&rest, '\n'));
        struct sshconf_setting include;
        in_match |= slice_has_prefix_fold(line, SLICE_LIT("Match"));
        if (in_match || !slice_has_prefix_fold(line, SLICE_LIT("Include")) ||
            sshconf_setting_parse(line, &j->s.arena, &include, NULL) != RC_OK) {
            buf_printf(&out, "%s\n", arena_string(&j->s.arena, line));
            continue;
        }
        for (size_t i = 0; i < include.n; i++)
            included |= expand(j, include.words[i], candidate, &out);
    }
    if (included)
        return arena_string(&j->s.arena, buf_slice(&out));
    /* The usual *.conf could activate other files, which sshd ignores now. */
    setup_advise(&j->s, "moat never edits that file. Add the line, and repeat the command:");
    setup_advise(
        &j->s, "  sed -i --follow-symlinks '1i Include " DROP_IN_DIR "/*" ROUTE_ACCOUNT ".conf' %s",
        setup_word(&j->s, j->sshd.config));
    err_set(&j->s.err, RC_INVALID,
            "%s has no Include line for " DROP_IN_DIR " outside a Match block", j->sshd.config);
    return NULL;
}

static enum rc compare(struct sshd_job *j, const char *config, const char *user)
{
    const char *before = sshd_settings(j, j->sshd.config, user);
    const char *after = before ? sshd_settings(j, config, user) : NULL;
    if (!after || strcmp(before, after) == 0)
        return j->s.err.rc;
    setup_advise(&j->s, "Move your own lines from that file to another, and repeat the command.");
    return err_set(&j->s.err, RC_INVALID,
                   "writing " DROP_IN " would change sshd's settings for the user %s", user);
}

enum rc sshd_settings_preview(struct sshd_job *j)
{
    AUTO(fd_close_at) int candidate_fd = -1;
    AUTO(fd_close_at) int config_fd = -1;
    const char *sudo = getenv("SUDO_USER"); /* NOLINT(concurrency-mt-unsafe): nothing sets it */
    j->before = sshd_settings(j, j->sshd.config, ROUTE_ACCOUNT);
    const char *candidate = j->before ? memory_file(j, j->drop_in, &candidate_fd) : NULL;
    const char *text = candidate ? include_candidate(j, candidate) : NULL;
    const char *config = text ? memory_file(j, text, &config_fd) : NULL;
    if (!config || compare(j, config, "root") != RC_OK ||
        compare(j, config, text_is_set(sudo) ? sudo : "nobody") != RC_OK)
        return j->s.err.rc;
    return sshd_settings_check(j, config);
}
