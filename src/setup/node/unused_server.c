#include "setup/node/unused_server.h"

#include "net/fetch/get.h"
#include "setup/profile/places.h"
#include "setup/service/systemd.h"

#include <unistd.h>

#define ASK_MS 2000u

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

void unused_server_report(struct setup *s)
{
    bool is_member = access(PLACES_SYSTEM_PKI, F_OK) == 0; /* it would log each plain request */
    if (!is_member && systemd_is_booted() && systemd_try(s, ARGV("is-active", "moat.service")) &&
        answers("/version?complete", "", "\"moat_has_keys\":false") &&
        answers("/v3/auth/status", "{}", "\"authRevision\":\"1\"") &&
        answers("/v3/cluster/member/list", "{}", "\"peerURLs\""))
        setup_say("This machine also runs an empty database on localhost:2379, which the "
                  "package started. If you do not need it, run: %ssystemctl disable --now moat",
                  geteuid() == 0 ? "" : "sudo ");
}
