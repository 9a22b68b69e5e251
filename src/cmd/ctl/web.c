/* web - the command `web`, which serves the cluster's status page, or writes the page to a file. */
#include "access/ssh/rights.h"
#include "cmd/ctl/print.h"
#include "core/base/text.h"
#include "core/os/atomic_file.h"
#include "doctor/backup/bucket.h"
#include "doctor/cluster/options.h"
#include "doctor/status/page.h"
#include "doctor/status/sampler.h"
#include "doctor/status/site.h"

#include <signal.h>
#include <stdio.h>
#include <unistd.h>

/* Maximum time to wait for the first query of the cluster before printing the status page's URL. */
#define ANNOUNCE_MS 600u

struct announcement {
    struct timer timer;
    const struct site *site;
};

/* Print the URL. Nothing else goes to standard output, so that scripts can read the URL. */
static void announce(struct timer *timer)
{
    const struct announcement *a = CONTAINER_OF(timer, struct announcement, timer);
    AUTO(buf_fini) struct buf url = {0};
    site_url(a->site, &url);
    printf("%.*s\n", (int)url.n, (const char *)url.p);
    fflush(stdout);
    fprintf(stderr, "Open this URL in a browser on this machine. Press Ctrl-C to stop.\n");
}

static void warn_if_unreachable(const struct view *v)
{
    if (v->answering > 0 || v->members_n == 0)
        return;
    char name[TEXT_QUOTED_MAX];
    char cause[4 * TEXT_QUOTED_MAX];
    text_show(v->members[0].name, name, sizeof(name));
    text_show(v->members[0].cause, cause, sizeof(cause));
    fprintf(stderr, "warning: no member answers: %s: %s\n", name, cause);
}

static int serve(struct ctl *ctl, struct sampler *sampler, uint16_t port)
{
    struct err err = {0};
    struct site *site;
    if (site_open(ctl->loop.io, port, sampler_view(sampler), &site, &err) != RC_OK)
        return cli_fail(EXIT_ERROR,
                        "cannot serve the status page: %s; choose another --port, or omit --port "
                        "to get a free one",
                        err.text);
    /* Keep serving if standard output is a pipe whose reader, such as head(1), exits after reading
     * the URL. */
    (void)signal(SIGPIPE, SIG_IGN);
    (void)ctl_catch_stop(ctl);
    struct announcement a = {.timer.fire = announce, .site = site};
    timer_start(ctl->loop.timers, &a.timer, blocking_deadline(ANNOUNCE_MS));
    bool running = sampler_next(sampler);
    if (running && timer_active(&a.timer))
        announce(&a.timer);
    timer_stop(ctl->loop.timers, &a.timer);
    warn_if_unreachable(sampler_view(sampler));
    while (running)
        running = sampler_next(sampler);
    (void)ctl_take_stop(ctl);
    site_close(site);
    return EXIT_OK;
}

static int write_once(struct sampler *sampler, const char *path)
{
    const struct view *v = sampler_view(sampler);
    AUTO(buf_fini) struct buf page = {0};
    struct err err = {0};
    if (sampler_next(sampler) && v->answering > 0)
        (void)sampler_next(sampler); /* query the cluster again, because rates need two samples */
    warn_if_unreachable(v);
    page_render(v, PAGE_FILE, v->sampled_s, &page);
    if (strcmp(path, "-") == 0 || strcmp(path, "/dev/stdout") == 0)
        print_buf(&page);
    else if (atomic_file_write(path, buf_slice(&page), ATOMIC_FILE_PUBLIC, &err) != RC_OK)
        return cli_fail(EXIT_ERROR, "%s", err.text);
    return EXIT_OK;
}

static int show(struct ctl *ctl, const struct access_ssh_rights *ssh, struct bucket *bucket,
                const char *out, uint16_t port)
{
    ctl->patient = true;
    ctl->all_members = true;
    int code = ctl_setup(ctl);
    /* Show the password prompt only if standard input is a terminal. In a script, the prompt would
     * be mixed with the status page on standard output. */
    if (code == EXIT_OK)
        code = ctl_split_user(ctl, isatty(STDIN_FILENO) ? "Password: " : NULL, &ctl->settings);
    if (code != EXIT_OK)
        return code;
    const struct survey_options options = {.connect = ctl->settings};
    const struct cluster_context context = cluster_context_of(&ctl->choice);
    if (bucket)
        bucket_begin(bucket);
    if (bucket && out)
        (void)bucket_await(bucket, &ctl->loop, blocking_deadline(BUCKET_READ_MS));
    struct sampler *sampler = sampler_new(&ctl->loop, &options, &context, ssh, bucket);
    code = out ? write_once(sampler, out) : serve(ctl, sampler, port);
    sampler_free(sampler);
    return code;
}

int cmd_web(struct ctl *ctl)
{
    const char *out = flag_given(ctl->flags, "out");
    int64_t port = flag_int(ctl->flags, "port");
    if (ctl->args.n > 0)
        return cli_fail(EXIT_BAD_ARGS, "web command accepts no arguments; use --port PORT to "
                                       "choose the port, or --out FILE to write a file");
    if (port < 0 || port > UINT16_MAX)
        return cli_fail(EXIT_BAD_ARGS, "--port must be between 0 and 65535");
    if (out && !*out)
        return cli_fail(EXIT_BAD_ARGS, "--out needs a file name, or - for standard output");
    if (out && flag_changed(ctl->flags, "port"))
        return cli_fail(EXIT_BAD_ARGS, "--out and --port cannot be used together: with --out, "
                                       "the page is written and not served");
    AUTO(access_file_fini) struct access_file file = {0};
    const char *path = flag_given(ctl->flags, "access");
    struct access_ssh_rights *ssh = NULL;
    struct err err = {0};
    if (path && (access_file_read(path, &file, &err) != RC_OK ||
                 access_ssh_load(&file, ACCESS_SSH_HUB, &ssh, &err) != RC_OK))
        return cli_fail(EXIT_BAD_ARGS, "%s", err.text);
    const char *backup = flag_given(ctl->flags, "backup");
    struct bucket *bucket = backup ? bucket_new(backup, false) : NULL;
    int code = bucket && bucket_settings_error(bucket)
                   ? cli_fail(EXIT_BAD_ARGS, "--backup: %s", bucket_settings_error(bucket))
                   : show(ctl, ssh, bucket, out, (uint16_t)port);
    bucket_free(bucket);
    access_ssh_free(ssh);
    return code;
}
