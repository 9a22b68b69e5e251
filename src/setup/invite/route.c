/* route - reaches single members through the ssh-url of this account's client directory. */
#include "setup/invite/inner.h"
#include "setup/profile/profile.h"
#include "ssh/client/bastion.h"

static void open_ssh(struct step *s, struct blocking_loop *loop)
{
    AUTO(profile_fini) struct profile p = {0};
    struct err why = {0};
    if (profile_read(&p, NULL, NULL) != RC_OK || !*p.settings.ssh_url ||
        strcmp(p.settings.cluster, s->cluster.id) != 0)
        return;
    const struct bastion_options ssh = {
        .url = {p.settings.ssh_url, p.settings.ssh_hostkey, p.settings.ssh_id},
        .try_names = true,
        .unattended = true};
    if (blocking_loop_init(loop, &why) != RC_OK || bastion_open(loop->io, &ssh, &why) != RC_OK) {
        blocking_loop_fini(loop);
        loop->io = NULL;
    }
    loop->stop_fd = s->a->loop.stop_fd;
}

struct blocking_loop *route_loop(struct step *s)
{
    if (!s->a->ssh.io)
        open_ssh(s, &s->a->ssh);
    return s->a->ssh.io ? &s->a->ssh : &s->a->loop;
}

bool route_has_ssh(struct step *s)
{
    CA_CALLER_SCOPE;
    return route_loop(s) == &s->a->ssh;
}
