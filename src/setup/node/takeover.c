#include "setup/node/takeover.h"

#include "pki/trust/recovery_key.h"
#include "setup/node/data.h"
#include "setup/node/install.h"
#include "setup/node/leave_marker.h"
#include "setup/node/paths.h"
#include "setup/node/preflight.h"
#include "setup/node/steps.h"

#include <errno.h>
#include <unistd.h>

enum rc takeover_install(struct node *n)
{
    if (!install_is_needed(n->s))
        return RC_OK;
    if (install_services(n->s) != RC_OK) {
        setup_advise(n->s, "To run the member in the foreground instead, without a service:");
        setup_advise(n->s, "  %s", setup_command(n->s, "dir", "/var/lib/moat-member"));
        return n->s->err.rc;
    }
    node_choose_service(n);
    return preflight_check_ssh(n); /* the new account must be able to read the key */
}

enum rc takeover_clear_data(struct node *n)
{
    enum rc rc = preflight_check_unwritten(n);
    return rc == RC_OK ? path_delete(n, node_data_path(n)) : rc;
}

static enum rc make_data_dir(struct node *n)
{
    const char *data = n->places.data;
    enum rc rc = account_make_dir(&n->account, data, &n->s->err);
    if (rc != RC_OK || access(data, W_OK | X_OK) == 0)
        return rc;
    rc = rc_of_errno(errno);
    return err_set(&n->s->err, rc, "cannot write to %s: %s; use another --dir", data, rc_text(rc));
}

static enum rc retire_ca(struct node *n, const struct takeover *t)
{
    enum rc rc = t->retired_ca ? path_set_aside(n, t->retired_ca) : RC_OK;
    if (rc != RC_OK && t->ca_may_stay) {
        setup_forget(n->s);
        rc = RC_OK;
    }
    if (rc == RC_OK && t->sets_recovery_key_aside)
        rc = path_set_aside(n, setup_text(n->s, "%s/" RECOVERY_KEY_FILE, n->dir));
    return rc;
}

static enum rc set_data_aside(struct node *n, const char *member)
{
    const char *kept = setup_free_path(n->s, node_data_path(n));
    enum rc rc = path_rename(n, node_data_path(n), kept);
    if (rc == RC_OK)
        setup_say("The data of the earlier member %s is kept in %s, as after `moat leave`.", member,
                  kept);
    return rc;
}

static enum rc clear_data(struct node *n, const struct takeover *t)
{
    if (t->decision.data == DATA_DELETE)
        return path_delete(n, node_data_path(n));
    if (t->decision.data == DATA_SET_ASIDE)
        return set_data_aside(n, t->earlier_name);
    return n->plan.adopt ? RC_OK : takeover_clear_data(n);
}

/* The changes that are most likely to fail come first, and those that cannot be undone last. */
enum rc takeover_run(struct node *n, const struct takeover *t)
{
    enum rc rc = takeover_install(n);
    if (rc == RC_OK)
        rc = make_data_dir(n);
    if (rc == RC_OK)
        rc = retire_ca(n, t);
    if (rc != RC_OK)
        return rc;
    /* Until the setup is complete, a reboot must not start a server without authentication. */
    service_disable(&n->server);
    n->stopped_server = false;
    rc = clear_data(n, t);
    if (rc != RC_OK)
        return rc;
    if (t->decision.drops_keys)
        node_drop_keys(n);
    leave_marker_remove(n);
    return steps_commit(n);
}
