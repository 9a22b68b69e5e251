#include "setup/node/renew_timer.h"

#include "core/os/atomic_file.h"
#include "setup/profile/renew.h"
#include "setup/service/systemd.h"
#include "setup/service/worker.h"

#include <sys/stat.h>
#include <unistd.h>

#define RENEW_ENV_DIR "/etc/moat/renew"

/* The service does not have the caller's environment, so it is told about an unusual directory. A
 * directory that it already knows is kept: further ones are on the account's own list. */
static void name_dir(struct setup *s, const struct account *owner, const char *dir)
{
    AUTO(buf_fini) struct buf text = {0};
    const char *path = setup_text(s, RENEW_ENV_DIR "/%s.env", owner->name);
    if (strcmp(dir, setup_text(s, "%s/.config/moat", owner->home)) == 0 || access(path, F_OK) == 0)
        return;
    buf_append_str(&text, "MOAT_CLIENT_DIR=\"");
    for (const char *at = dir; *at; at++)
        buf_printf(&text, "%s%c", strchr("\"\\`$", *at) ? "\\" : "", *at);
    buf_append_str(&text, "\"\n");
    (void)mkdir(RENEW_ENV_DIR, 0755);
    struct err why = {0};
    if (atomic_file_write(path, buf_slice(&text), ATOMIC_FILE_PUBLIC, &why) != RC_OK)
        setup_say("Warning: %s", why.text);
}

static bool enable_system_timer(struct setup *s, const struct account *owner, const char *dir)
{
    if (strchr(owner->name, ' ') || !systemd_has_unit(s, "moat-renew@.timer"))
        return false;
    name_dir(s, owner, dir);
    return systemd_try(s,
                       ARGV("enable", "--now", setup_text(s, "moat-renew@%s.timer", owner->name)));
}

void renew_timer_add_dir(const char *dir)
{
    struct err why = {0};
    enum rc rc = renew_remember(dir, &why);
    if (rc == RC_LOCKED || rc == RC_IO) /* a service's account often has no writable home */
        setup_say("Warning: %s may not be renewed automatically: %s", dir, why.text);
}

void renew_timer_enable(struct setup *s, const struct account *owner, const char *dir)
{
    struct account root;
    if (!owner && geteuid() == 0 && account_look_up(s, "0", &root, NULL) == RC_OK)
        owner = &root;
    if (geteuid() == 0 && owner && enable_system_timer(s, owner, dir))
        return;
    if (geteuid() != 0 && systemd_is_booted() &&
        systemd_try(s, ARGV("--user", "enable", "--now", "moat-renew.timer"))) {
        systemd_advise_linger(s, "renew the certificate");
        return;
    }
    bool other = owner && owner->uid != geteuid();
    setup_say("To renew the certificate automatically, add this line with `crontab %s-e`:",
              other ? setup_text(s, "-u %s ", setup_word(s, owner->name)) : "");
    AUTO(buf_fini) struct buf line = {0};
    const char *flag = !other && worker_account(s).uid != 0 ? " --unprivileged" : "";
    const char *command = setup_text(s, "%s join --renew%s --dir %s",
                                     setup_word(s, setup_program(s)), flag, setup_word(s, dir));
    for (const char *at = command; *at; at++)
        buf_printf(&line, "%s%c", *at == '%' ? "\\" : "", *at); /* cron reads % as a line break */
    setup_say("  @daily %s >/dev/null", arena_string(&s->arena, buf_slice(&line)));
}
