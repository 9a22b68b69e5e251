#include "etcd/discovery/search.h"

#include "etcd/client/client.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <sys/eventfd.h>
#include <unistd.h>

/* Stop the discovery on a signal. SIGHUP stops it only if the server has a terminal; otherwise
 * SIGHUP stays blocked during startup (daemon/life/daemon.h). */
static void on_signal(void *arg, int signum)
{
    const struct search *s = arg;
    char name[16];
    snprintf(name, sizeof(name), "SIG%s", sigabbrev_np(signum));
    log_info(s->log, "received signal; shutting down", "signal", STR(name));
    /* The write fails only if the eventfd's counter is full, and stop_fd is then readable
     * anyway. */
    (void)eventfd_write(s->loop.stop_fd, 1);
}

enum rc search_open(struct search *s, struct err *err)
{
    enum rc rc = blocking_loop_init(&s->loop, err);
    if (rc != RC_OK)
        return rc;
    s->loop.stop_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (s->loop.stop_fd < 0)
        return err_set(err, rc_of_errno(errno), "cannot start discovery: %s",
                       rc_text(rc_of_errno(errno)));
    return io_loop_on_signal(s->loop.io, on_signal, s, err);
}

void search_close(struct search *s)
{
    blocking_loop_fini(&s->loop);
    if (s->loop.stop_fd >= 0)
        close(s->loop.stop_fd);
}

enum rc search_sleep(struct search *s, uint64_t ms)
{
    uint64_t until_ns = blocking_deadline(ms);
    do {
        if (blocking_loop_wait(&s->loop, until_ns, s->loop.stop_fd))
            return RC_CANCELED;
    } while (blocking_now_ns() < until_ns);
    return RC_OK;
}

uint64_t search_ms(int64_t ns)
{
    return ns > 0 ? ((uint64_t)ns + NS_PER_MS - 1) / NS_PER_MS : 0;
}

uint64_t search_deadline(const struct search *s)
{
    uint64_t ms = search_ms(s->conf->discovery.request_ns);
    return ms ? blocking_deadline(ms) : BLOCKING_FOREVER;
}

void search_login(const struct search *s, struct slice *user, struct slice *password)
{
    const struct conf_discovery *d = &s->conf->discovery;
    const char *colon = *d->password ? NULL : strchr(d->user, ':');
    *user = colon ? slice_of(d->user, (size_t)(colon - d->user)) : slice_str(d->user);
    *password = slice_str(colon ? colon + 1 : d->password);
}

struct tls *search_tls(const struct search *s, const char *protocol, struct err *err)
{
    const struct conf_discovery *d = &s->conf->discovery;
    return client_tls_new(&(struct tls_options){.cacert = d->ca,
                                                .cert = d->cert,
                                                .key = d->key,
                                                .skip_verify = d->skip_verify,
                                                .protocols = protocol},
                          err);
}
