#include "setup/service/systemd.h"

#include "setup/command/account.h"

#include <stdlib.h>
#include <unistd.h>

#define OLDEST_SYSTEMD 239 /* introduced @system-service, without which the units allow no call */

bool systemd_is_booted(void)
{
    return access("/run/systemd/system", F_OK) == 0; /* sd_booted(3) */
}

bool systemd_has_unit(struct setup *s, const char *unit)
{
    return systemd_is_booted() && systemd_try(s, ARGV("cat", unit));
}

bool systemd_capture(struct setup *s, const char *const *args, struct buf *out)
{
    return tool_capture(tool_concat(s, ARGV("systemctl"), args), out);
}

bool systemd_try(struct setup *s, const char *const *args)
{
    return tool_try(tool_concat(s, ARGV("systemctl"), args));
}

enum rc systemd_run(struct setup *s, const char *const *args)
{
    return tool_run(s, tool_concat(s, ARGV("systemctl"), args));
}

enum rc systemd_check_requirements(struct setup *s)
{
    AUTO(buf_fini) struct buf out = {0};
    if (!systemd_capture(s, ARGV("show", "-p", "Version"), &out))
        return err_set(&s->err, RC_IO, "cannot reach systemd; check `systemctl status`");
    const char *text = arena_string(&s->arena, buf_slice(&out));
    long version = strtol(text + strcspn(text, "0123456789"), NULL, 10);
    if (version < OLDEST_SYSTEMD)
        return err_set(&s->err, RC_UNSUPPORTED, "the services need systemd %d or later, not %ld",
                       OLDEST_SYSTEMD, version);
    return tool_run(s, ARGV("systemd-sysusers", "--version"));
}

void systemd_advise_linger(struct setup *s, const char *purpose)
{
    struct account user;
    if (account_look_up(s, setup_text(s, "%u", geteuid()), &user, NULL) == RC_OK &&
        access(setup_text(s, "/var/lib/systemd/linger/%s", user.name), F_OK) != 0)
        setup_say("To %s while you are logged out, run (with sudo if it is denied): "
                  "loginctl enable-linger %s",
                  purpose, setup_word(s, user.name));
}
