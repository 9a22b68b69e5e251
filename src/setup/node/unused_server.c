#include "setup/node/unused_server.h"

#include "net/fetch/get.h"
#include "setup/node/config.h"
#include "setup/node/data.h"
#include "setup/profile/places.h"
#include "setup/service/systemd.h"

#include <unistd.h>

#define UNIT          "moat.service"
#define ASK_MS        2000u
#define IDLE_TRIES    5u
#define IDLE_PAUSE_MS 50

/* Return true if the server's answer contains the text exactly once. */
static bool answers(const char *path, const char *json, const char *text)
{
    AUTO(fetch_endpoint_fini) struct fetch_endpoint at;
    AUTO(blocking_loop_fini) struct blocking_loop loop = {0};
    AUTO(buf_fini) struct buf body = {0};
    const struct fetch_get_options request = {path, slice_str(json)};
    struct err unused = {0};
    fetch_endpoint_parse(SLICE_LIT("http://127.0.0.1:2379"), &at);
    if (blocking_loop_init(&loop, &unused) != RC_OK ||
        fetch_get(&loop, &at, &request, blocking_deadline(ASK_MS), &body, &unused) != RC_OK)
        return false;
    buf_append_u8(&body, '\0');
    const char *found = strstr((const char *)body.p, text);
    return found && !strstr(found + 1, text);
}

static bool runs_empty(struct setup *s)
{
    bool is_member = access(PLACES_SYSTEM_PKI, F_OK) == 0; /* it would log each plain request */
    return !is_member && systemd_is_booted() && systemd_try(s, ARGV("is-active", UNIT)) &&
           answers("/version?complete", "", "\"moat_has_keys\":false") &&
           answers("/v3/auth/status", "{}", "\"authRevision\":\"1\"") &&
           answers("/v3/cluster/member/list", "{}", "\"peerURLs\"");
}

static bool is_as_packaged(void)
{
    return config_is_packaged(PLACES_SYSTEM_CONFIG) &&
           access("/etc/systemd/system/" UNIT, F_OK) != 0 &&
           access("/etc/systemd/system/" UNIT ".d", F_OK) != 0;
}

static bool has_no_client(void)
{
    if (!answers("/metrics", "", "\netcd_debugging_lease_granted_total 0\n"))
        return false;
    /* The question is one connection. The server may not yet have seen the previous one close. */
    for (unsigned i = 0; i < IDLE_TRIES; i++) {
        if (answers("/metrics", "", "\nmoat_connections 1\n"))
            return true;
        setup_sleep_ms(IDLE_PAUSE_MS);
    }
    return false;
}

/* A client can write until the server has stopped, so only the stopped server's files prove that
 * it has no data. */
static bool disable_if_unwritten(struct setup *s)
{
    enum node_data_state state = NODE_DATA_WRITTEN;
    if (systemd_try(s, ARGV("stop", UNIT)) &&
        node_data_examine_dir(PLACES_SYSTEM_DATA, "", &state, &(struct err){0}) == RC_OK &&
        state == NODE_DATA_UNWRITTEN && systemd_try(s, ARGV("disable", UNIT)))
        return true;
    if (!systemd_try(s, ARGV("start", UNIT)))
        setup_say("Warning: " UNIT " did not start again. Run: systemctl start moat");
    return false;
}

void unused_server_retire(struct setup *s)
{
    if (!runs_empty(s))
        return;
    bool may_change_services = geteuid() == 0 && !*s->options.dir;
    if (may_change_services && is_as_packaged() && has_no_client() && disable_if_unwritten(s))
        setup_say("Stopped and disabled the empty database on localhost:2379, which the package "
                  "started. If you need it, run: systemctl enable --now moat");
    else
        setup_say("This machine also runs an empty database on localhost:2379, which the "
                  "package started. If you do not need it, run: %ssystemctl disable --now moat",
                  geteuid() == 0 ? "" : "sudo ");
}
