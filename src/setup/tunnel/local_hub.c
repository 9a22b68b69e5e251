#include "setup/tunnel/local_hub.h"

#include "core/os/atomic_file.h"
#include "core/os/process.h"
#include "setup/node/install.h"
#include "setup/service/service.h"
#include "ssh/hub/admin.h"
#include "ssh/hub/keygen.h"

#include <unistd.h>

#define UNIT "moat-hub.service"

enum rc local_hub_configure(struct setup *s, const char *dir, const char *listen)
{
    AUTO(buf_fini) struct buf public_key = {0};
    const char *text = setup_text(s,
                                  "%s\nHostKey \"%s/host_key\"\nPidFile \"%s/pid\"\n"
                                  "AuthorizedKeysFile \"%s/keys/%%u\"\nClientAliveInterval 15\n",
                                  listen, dir, dir, dir);
    if (service_check_path(s, dir) != RC_OK ||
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
    bool is_running = hub_admin_finds_hub(opt->control);
    if (!is_running && install_is_needed(s) && install_services(s) != RC_OK)
        return s->err.rc;
    struct service hub = {s, service_choose(s, SERVICE_SYSTEM, UNIT), UNIT};
    if (is_running) {
        if (geteuid() != 0 || !service_is_unit(&hub) || service_is_enabled(&hub) ||
            !service_is_running(&hub))
            return RC_OK;
        *note = "Enabled " UNIT ", so that it starts after a reboot.";
        return service_enable(&hub);
    }
    if (!service_is_unit(&hub)) /* the hub must outlive this command, so it cannot be a child */
        return start_process(s, opt, note);
    if (geteuid() != 0) {
        setup_advise(s, "  sudo %s", setup_command(s, NULL, NULL));
        return err_set(&s->err, RC_PERMISSION,
                       "only root can use " UNIT
                       "; for a hub of your own, name its configuration with -f");
    }
    *note = "Enabled and started " UNIT ".";
    if (service_enable(&hub) == RC_OK && service_start(&hub) == RC_OK)
        return RC_OK;
    service_advise_log(&hub);
    return s->err.rc;
}
