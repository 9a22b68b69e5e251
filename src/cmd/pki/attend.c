/* attend - `moat pki attend`, which runs the attendant as a service. The attendant acts for the
 * cluster's CA: it answers join requests and renews certificates (setup/attendant/attendant.h). */
#include "cmd/pki/pki.h"
#include "core/os/process.h"
#include "daemon/life/daemon.h"
#include "setup/attendant/attendant.h"
#include "setup/node/ca_ssh.h"

#include <sys/prctl.h>
#include <unistd.h>

/* Exit status if this CA directory is obsolete, because another copy of it now acts as the
 * cluster's CA. systemd does not restart moat-ca.service after this status. */
#define EXIT_SUPERSEDED 3

struct service {
    struct pki pki;
    struct daemon daemon;
    struct attendant *attendant;
    int stop_fd;
};

static void on_event(void *arg, const struct attendant_event *e)
{
    struct service *s = arg;
    struct log *log = &s->daemon.logger.log;
    if (e->kind == ATTENDANT_PROGRESS)
        log_info(log, "ca.invitation", "id", STR(e->invitation), "what", STR(e->text));
    else if (e->kind == ATTENDANT_PUBLISHED)
        log_info(log, "ca.published", "what", STR(e->text));
    else if (e->kind == ATTENDANT_TROUBLE)
        log_warn(log, "ca.failed", "why", STR(e->text));
    else
        log_info(log, "ca.recovered", "what", STR(e->text));
}

/* Block SIGINT and SIGTERM before any thread starts, so that all threads inherit the signal
 * mask. */
static enum rc prepare(void *arg, struct err *err)
{
    struct service *s = arg;
    (void)err;
    s->stop_fd = process_catch_stop();
    (void)prctl(PR_SET_DUMPABLE, 0); /* a core dump could contain the CA's key or its passphrase */
    return RC_OK;
}

/* Start the CA service. It reports that it is ready even if the cluster is down, because the
 * cluster may start later. */
static enum rc start(void *arg, struct err *err)
{
    struct service *s = arg;
    const struct attendant_options opt = {.dir = s->pki.dir,
                                          .passphrase = (const char *)s->pki.passphrase.p,
                                          .stop_fd = s->stop_fd,
                                          .report = on_event,
                                          .arg = s};
    enum rc rc = attendant_new(&opt, &s->attendant, err);
    if (rc == RC_OK)
        log_info(&s->daemon.logger.log, "ca.attending", "dir", STR(s->pki.dir));
    return rc;
}

static enum rc run(void *arg, struct err *err)
{
    const struct service *s = arg;
    return attendant_run(s->attendant, (struct texts){0}, BLOCKING_FOREVER, err);
}

static enum rc stop(void *arg, enum rc rc)
{
    struct service *s = arg;
    if (s->attendant)
        log_info(&s->daemon.logger.log, "ca.stopped", "dir", STR(s->pki.dir));
    attendant_free(s->attendant);
    return rc;
}

int moat_pki_attend(struct cli *cli)
{
    struct service s = {.stop_fd = -1};
    int status = 0;
    if (flag_bool(&cli->flags, "copy-ssh-key")) {
        struct setup setup = {.cli = cli};
        return setup_end(&setup, ca_ssh_copy(&setup));
    }
    if (!pki_begin(&s.pki, cli, 0, 0, &status))
        return status;
    const struct logger_options log = {.level = LOG_INFO, .json = s.pki.json};
    const struct daemon_options opt = {.log = &log,
                                       .loop.command = true,
                                       .arg = &s,
                                       .prepare = prepare,
                                       .start = start,
                                       .run = run,
                                       .stop = stop};
    enum rc rc = pki_require_cluster_ca(&s.pki, "dir");
    if (rc == RC_OK)
        rc = pki_ask_passphrase_if_needed(&s.pki);
    if (rc == RC_OK)
        rc = daemon_run(&s.daemon, &opt, &s.pki.err);
    if (s.stop_fd >= 0)
        close(s.stop_fd);
    status = pki_end(&s.pki, rc);
    return rc == RC_FOREIGN ? EXIT_SUPERSEDED : status;
}
