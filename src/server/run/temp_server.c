#include "server/run/temp_server.h"

#include "core/base/mem.h"
#include "server/run/server.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

static const char *const sockets[] = {"clients", "peers"};

static void remove_sockets(const struct temp_server *s)
{
    for (size_t i = 0; i < ARRAY_LEN(sockets); i++) {
        AUTO(mem_free_at) char *path = mem_printf("%s/%s", s->dir, sockets[i]);
        (void)unlink(path);
    }
    (void)rmdir(s->dir);
}

static enum rc use_private_sockets(const struct temp_server *s, struct conf *conf, struct err *err)
{
    struct conf_urls *const urls[] = {&conf->listen_client_urls, &conf->listen_peer_urls};
    enum rc rc = RC_OK;
    for (size_t i = 0; i < ARRAY_LEN(sockets) && rc == RC_OK; i++) {
        AUTO(mem_free_at) char *url = mem_printf("unix://%s/%s", s->dir, sockets[i]);
        conf_urls_fini(urls[i]);
        rc = conf_urls_parse(slice_str(url), urls[i], err);
    }
    conf_urls_fini(&conf->listen_client_http_urls);
    conf_urls_fini(&conf->listen_metrics_urls);
    conf->v2 = CONF_V2_LOCAL;
    conf->log_level = LOG_ERROR;
    return rc;
}

/* The child process. Wait for a byte on the pipe `go`, then run the server. If the pipe closes
 * first, the server is not needed. */
static NORETURN void serve(const struct temp_server *s, struct conf *conf, int go)
{
    struct err err = {0};
    enum rc rc = RC_OK;
    char byte;
    if (read(go, &byte, 1) == 1 && prctl(PR_SET_PDEATHSIG, SIGTERM) == 0) {
        rc = use_private_sockets(s, conf, &err);
        rc = rc == RC_OK ? server_run(conf, NULL, &err) : rc;
    }
    if (rc != RC_OK)
        fprintf(stderr, "moat: %s\n", err.text[0] ? err.text : rc_text(rc));
    remove_sockets(s);
    _exit(rc != RC_OK);
}

enum rc temp_server_open(struct temp_server *s, struct conf *conf, struct err *err)
{
    int ends[2];
    *s = (struct temp_server){.dir = mem_strdup("/tmp/moat-XXXXXX"), .go = -1};
    if (!mkdtemp(s->dir)) {
        /* Fall back to /dev/shm, which is writable even in a container with a read-only root file
         * system. */
        enum rc rc = rc_of_errno(errno);
        free(s->dir);
        s->dir = mem_strdup("/dev/shm/moat-XXXXXX");
        if (!mkdtemp(s->dir))
            return err_set(err, rc, "cannot create a directory in /tmp: %s", rc_text(rc));
    }
    s->url = mem_printf("unix://%s/%s", s->dir, sockets[0]);
    if (pipe2(ends, O_CLOEXEC) != 0)
        return err_set(err, RC_NO_FDS, "cannot create a pipe: %s", rc_text(RC_NO_FDS));
    fflush(NULL);
    pid_t pid = fork();
    if (pid == 0) {
        close(ends[1]);
        serve(s, conf, ends[0]);
    }
    close(ends[0]);
    s->go = ends[1];
    s->pid = pid > 0 ? pid : 0;
    return pid > 0 ? RC_OK
                   : err_set(err, RC_LIMIT, "cannot start a process for the temporary server");
}

void temp_server_start(struct temp_server *s)
{
    (void)!write(s->go, "", 1);
    close(s->go);
    s->go = -1;
}

bool temp_server_is_alive(const struct temp_server *s)
{
    siginfo_t info = {0};
    return waitid(P_PID, (id_t)s->pid, &info, WEXITED | WNOHANG | WNOWAIT) == 0 && info.si_pid == 0;
}

enum rc temp_server_close(struct temp_server *s, struct err *err)
{
    int status = 0;
    if (!s->dir)
        return RC_OK;
    if (s->go >= 0)
        close(s->go);
    else if (s->pid > 0)
        kill(s->pid, SIGTERM);
    while (s->pid > 0 && waitpid(s->pid, &status, 0) < 0 && errno == EINTR)
        ;
    if (s->url)
        remove_sockets(s);
    free(s->dir);
    free(s->url);
    *s = (struct temp_server){0};
    return status == 0 ? RC_OK
                       : err_set(err, RC_IO,
                                 "the temporary server on the data directory did not exit cleanly");
}
