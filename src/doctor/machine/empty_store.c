#include "doctor/machine/empty_store.h"

#include "core/base/mem.h"
#include "doctor/machine/local_member.h"
#include "doctor/machine/machine.h"
#include "setup/node/data.h"
#include "setup/node/ports.h"

#include <errno.h>
#include <unistd.h>

#define IGNORE_FILE "/etc/moat/ignore-etcd"

static bool find_etcd(struct err *found)
{
    if (access(IGNORE_FILE, F_OK) == 0)
        return false;
    machine_find_etcd_data(found);
    /* An etcd in a container shows only as a port, which the service would take once it is free. */
    if (ports_try("127.0.0.1", PLAN_CLIENT_PORT) == EADDRINUSE)
        err_set(found, RC_FOREIGN, "another server is using etcd's port %d", PLAN_CLIENT_PORT);
    return found->rc != RC_OK;
}

/* switched is NULL unless moat has replaced this machine's etcd. */
static enum rc refuse(const struct err *found, const struct local_member *switched,
                      const char *detail, struct err *err)
{
    if (switched)
        return err_set(err, RC_EXISTS,
                       "already set up as %s, in place of etcd, with the data in %s. Leave "
                       "moat.service disabled. After an upgrade, run this on one member at a time: "
                       "systemctl restart %s",
                       switched->unit, switched->data_dir, switched->unit);
    return err_set(err, RC_FOREIGN,
                   "refusing to start an empty store in place of etcd: %s. "
                   "To switch etcd to moat, leave moat.service disabled, and follow "
                   "docs/howto/migrate-from-etcd.md. %s"
                   "To start without etcd's data, first run: touch " IGNORE_FILE,
                   found->text, detail);
}

enum rc empty_store_check_machine(struct err *err)
{
    struct err found = {0};
    return find_etcd(&found) ? refuse(&found, NULL, "", err) : RC_OK;
}

static bool uses_etcds_port(const struct conf *conf)
{
    for (size_t i = 0; i < conf->listen_client_urls.n; i++)
        if (conf->listen_client_urls.v[i].port == PLAN_CLIENT_PORT)
            return true;
    return false;
}

enum rc empty_store_check_service(struct err *err)
{
    struct err found = {0};
    AUTO(conf_fini) struct conf conf = {0};
    struct err unused = {0}; /* the server itself reports invalid settings and unreadable data */
    enum node_data_state state = NODE_DATA_NONE;
    AUTO(local_member_fini) struct local_member member = {0};
    if (!find_etcd(&found))
        return RC_OK;
    bool switched = local_member_find_switched(&member); /* only root can see its data */
    if (!machine_become_service(&conf) || !uses_etcds_port(&conf))
        return RC_OK;
    /* Joining members and proxies serve a cluster's data, but a store overrides both settings. */
    bool joins =
        conf.initial_cluster_state != CONF_CLUSTER_NEW || conf.proxy.mode != CONF_PROXY_OFF;
    if (node_data_examine_dir(conf.data_dir, conf.wal_dir, &state, &unused) != RC_OK ||
        state > NODE_DATA_UNWRITTEN || (joins && state == NODE_DATA_NONE))
        return RC_OK;
    AUTO(mem_free_at)
    char *detail =
        mem_printf(joins ? "To use an existing cluster, move away the empty store %s/moat. "
                         : "moat has no data in %s. If its volume is missing, mount it, and add "
                           "RequiresMountsFor= to moat.service. ",
                   conf.data_dir);
    return refuse(&found, switched ? &member : NULL, detail, err);
}
