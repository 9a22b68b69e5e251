#include "ssh/policy/socket.h"

#include "ssh/policy/gate.h"
#include "ssh/policy/login.h"

enum rc permit_socket(const struct sshconf_server *server, const struct permit_account *a,
                      struct sshconf_connection from, enum sshconf_permit_use use, const char *path,
                      struct err *err)
{
    AUTO(permit_login_fini) struct permit_login login = {.account = a->name};
    const struct permit_hub hub = {&(struct permit_policy){0}, server->strict};
    struct permit_verdict verdict = {0};
    struct permit_gate gate = {.hub = &hub, .login = &login, .use = use, .verdict = &verdict};
    from.user = a->name;
    from.groups = a->groups;
    from.n_groups = a->n_groups;
    sshconf_server_rules(server, &from, &login.arena, &login.rules);
    if (!address_set(slice_str(path), 0, true, &gate.asked))
        return err_set(err, RC_INVALID,
                       "the socket path is too long or contains control characters");
    return permit_gate_pass(&gate) ? RC_OK : err_set(err, RC_PERMISSION, "%s", verdict.text);
}
