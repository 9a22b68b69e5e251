#include "ssh/privsep/lockout.h"

#include "core/base/mem.h"
#include "ssh/policy/lockout.h"
#include "ssh/privsep/message.h"

static void run(struct task *t)
{
    struct lockout *l = CONTAINER_OF(t, struct lockout, task);
    l->err = (struct err){0};
    (void)!permit_lockout_check(l->server, &l->at, &l->err);
}

static void done(struct task *t)
{
    struct lockout *l = CONTAINER_OF(t, struct lockout, task);
    char where[SSHCONF_WHERE_MAX];
    if (!l->next && l->err.rc != RC_OK) {
        AUTO(mem_free_at)
        char *line = mem_printf("%s: error: %s", sshconf_where(l->at, where), l->err.text);
        message_send(l->socket, MESSAGE_LOCKOUT, slice_str(line), -1);
    }
    sshconf_server_free(l->server);
    l->server = l->next;
    l->next = NULL;
    if (l->server)
        tasks_start(l->tasks, t);
}

void lockout_check(struct lockout *l, const struct sshconf_server *server, struct tasks *tasks,
                   int socket)
{
    if (l->server) {
        sshconf_server_free(l->next);
        l->next = sshconf_server_share(server);
        return;
    }
    *l = (struct lockout){{run, done}, tasks, socket, sshconf_server_share(server)};
    tasks_start(tasks, &l->task);
}
