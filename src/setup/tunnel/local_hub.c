#include "setup/tunnel/local_hub.h"

#include "core/base/text.h"
#include "core/os/atomic_file.h"
#include "core/os/process.h"
#include "setup/node/install.h"
#include "setup/node/systemd.h"
#include "ssh/hub/admin.h"
#include "ssh/hub/keygen.h"

#include <unistd.h>

#define UNIT "moat-hub.service"

enum rc local_hub_check_path(struct setup *s, const char *path)
{
    if (strpbrk(path, "\"'\\%$*?[") || text_hidden(slice_str(path)))
        return err_set(&s->err, RC_INVALID,
                       "cannot use %s: choose a directory without quotation marks, wildcards, "
                       "control characters, \\, %% and $ in its path",
                       path);
    return RC_OK;
}

enum rc local_hub_configure(struct setup *s, const char *dir, const char *listen)
{
    AUTO(buf_fini) struct buf public_key = {0};
    const char *text = setup_text(s,
                                  "%s\nHostKey \"%s/host_key\"\nPidFile \"%s/pid\"\n"
                                  "AuthorizedKeysFile \"%s/keys/%%u\"\nClientAliveInterval 15\n",
                                  listen, dir, dir, dir);
    if (local_hub_check_path(s, dir) != RC_OK ||
        hub_keygen(setup_text(s, "%s/host_key", dir), &public_key, &s->err) != RC_OK)
        return s->err.rc;
    return atomic_file_write(setup_text(s, "%s/" HUB_OWN_CONFIG, dir), slice_str(text),
                             ATOMIC_FILE_PUBLIC, &s->err);
}

static enum rc start_process(struct setup *s, const struct hub_options *opt, const char **note)
{
    AUTO(buf_fini) struct buf public_key = {0};
    const char *dir = opt->state_dir;
    bool is_packaged = geteuid() == 0 && access(HUB_SERVICE_CONFIG, F_OK) == 0;
    const char *config =
        is_packaged ? HUB_SERVICE_CONFIG : setup_text(s, "%s/" HUB_OWN_CONFIG, dir);
    const char *const argv[] = {"moat",
                                "hub",
                                "-f",
                                config,
                                "--state-dir",
                                dir,
                                is_packaged ? "--policy=" HUB_SERVICE_POLICY : NULL,
                                setup_text(s, "-oPidFile=%s/pid", dir),
                                NULL};
    const struct process_options hub = {argv, PROCESS_SELF, .fds = {-1, -1, STDERR_FILENO}};
    pid_t pid;
    if (hub_options_make_state(opt, &s->err) != RC_OK ||
        (is_packaged && hub_keygen("/etc/moat/hub/host_key", &public_key, &s->err) != RC_OK) ||
        (access(config, F_OK) != 0 && local_hub_configure(s, dir, "Port 2200") != RC_OK))
        return s->err.rc;
    if (process_spawn(&hub, &pid) != 0 || process_wait(pid) != 0)
        return err_set(&s->err, RC_IO, "the hub did not start; its configuration is %s", config);
    *note = setup_text(
        s, "Started a background hub; `kill $(cat %s/pid)` stops it. After a reboot, run:",
        setup_word(s, dir));
    for (size_t i = 0; argv[i]; i++)
        *note = setup_text(s, "%s %s", *note, setup_word(s, argv[i]));
    return RC_OK;
}

enum rc local_hub_start(struct setup *s, const struct hub_options *opt, const char **note)
{
    if (hub_admin_finds_hub(opt->control)) {
        if (geteuid() != 0 || !systemd_is_booted() || systemd_try(s, "is-enabled " UNIT) ||
            !systemd_try(s, "is-active " UNIT))
            return RC_OK;
        *note = "Enabled " UNIT ", so that it starts after a reboot.";
        return systemd_run(s, "enable " UNIT);
    }
    if (install_is_needed(s) && install_services(s) != RC_OK)
        return s->err.rc;
    if (!systemd_has_unit(s, UNIT))
        return start_process(s, opt, note);
    if (geteuid() != 0) {
        setup_advise(s, "  sudo %s", setup_command(s, NULL, NULL));
        return err_set(&s->err, RC_PERMISSION,
                       "only root can use " UNIT
                       "; for a hub of your own, name its configuration with -f");
    }
    *note = "Enabled and started " UNIT ".";
    enum rc rc = systemd_run(s, "--quiet enable --now " UNIT);
    if (rc != RC_OK)
        systemd_advise_log(s, UNIT);
    return rc;
}
