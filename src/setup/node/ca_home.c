#include "setup/node/ca_home.h"

#include "setup/service/systemd.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

static bool has_system_ca(const struct node *n)
{
    return n->places.system && strcmp(n->plan.ca_dir, PLACES_SYSTEM_CA) == 0;
}

enum rc ca_home_make(struct node *n)
{
    struct setup *s = n->s;
    const char *dir = n->plan.ca_dir;
    bool empty = access(setup_text(s, "%s/record", dir), F_OK) != 0;
    struct account owner = {0};
    if (has_system_ca(n) && empty)
        owner = account_for_service(s, "moat-ca");
    enum rc rc = account_make_dir(&owner, dir, &s->err);
    if (rc == RC_OK && access(dir, W_OK | X_OK) != 0)
        rc = err_set(&s->err, RC_PERMISSION, "cannot write to %s: %s", dir,
                     rc_text(rc_of_errno(errno)));
    if (rc == RC_OK && owner.uid != 0) /* it may be a mount point */
        (void)chmod(dir, 0700);
    if (rc != RC_OK)
        setup_advise(s, "Choose a writable directory for the CA with --ca-dir.");
    return rc;
}

void ca_home_start(struct node *n, bool has_passphrase)
{
    struct setup *s = n->s;
    bool unattended = service_is_unit(&n->server) && has_system_ca(n) && !has_passphrase &&
                      systemd_try(s, ARGV("enable", "--now", "moat-ca.service"));
    if (service_is_unit(&n->server) && !unattended)
        setup_say("Client certificates are renewed only while this runs: moat pki attend --dir %s",
                  setup_word(s, n->plan.ca_dir));
}
