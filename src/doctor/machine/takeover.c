#include "doctor/machine/takeover.h"

#include "doctor/machine/machine.h"
#include "setup/node/ports.h"
#include "setup/node/store.h"

#include <errno.h>
#include <unistd.h>

#define IGNORE_FILE "/etc/moat/ignore-etcd"

enum rc takeover_check_machine(struct err *err)
{
    struct err found = {0};
    if (access(IGNORE_FILE, F_OK) == 0)
        return RC_OK;
    machine_find_etcd_data(&found);
    /* An etcd in a container shows only as a port, which the service would take once it is free. */
    if (ports_try("127.0.0.1", PLAN_CLIENT_PORT) == EADDRINUSE)
        err_set(&found, RC_FOREIGN, "another server is using etcd's port %d", PLAN_CLIENT_PORT);
    if (found.rc == RC_OK)
        return RC_OK;
    return err_set(
        err, RC_FOREIGN,
        "refusing to start an empty store in place of etcd: %s. To copy etcd's data, follow "
        "docs/howto/migrate-from-etcd.md. To start without that data, first run: "
        "touch " IGNORE_FILE,
        found.text);
}

/* A member that joins a cluster gets that cluster's data. */
static bool founds_on_etcds_port(const struct conf *conf)
{
    for (size_t i = 0; i < conf->listen_client_urls.n; i++)
        if (conf->listen_client_urls.v[i].port == PLAN_CLIENT_PORT)
            return conf->initial_cluster_state == CONF_CLUSTER_NEW;
    return false;
}

enum rc takeover_check_service(struct err *err)
{
    AUTO(conf_fini) struct conf conf = {0};
    struct err unused = {0}; /* the server itself reports invalid settings and unreadable data */
    struct err why = {0};
    enum store_state state = STORE_NONE;
    if (!machine_read_service(&conf) || !founds_on_etcds_port(&conf) ||
        takeover_check_machine(&why) == RC_OK ||
        store_examine_dir(conf.data_dir, conf.wal_dir, &state, &unused) != RC_OK)
        return RC_OK;
    return state <= STORE_UNWRITTEN ? err_set(err, why.rc, "%s", why.text) : RC_OK;
}
