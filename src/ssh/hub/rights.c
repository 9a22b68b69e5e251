/* Answers a client that asks which forwards its key may use (ssh/proto/rights.h). The answers come
 * from the functions that authorize real forwards, and reveal no more than a real request would. */
#include "ssh/proto/rights.h"

#include "core/base/mem.h"
#include "ssh/hub/inner.h"
#include "ssh/proto/request.h"

static bool is_loopback(const char *host)
{
    return address_host_is_localhost(host) || slice_has_prefix(slice_str(host), SLICE_LIT("127."));
}

static void answer(struct client_conn *cc, const struct permit_verdict *v,
                   struct ssh_forward_answer a)
{
    char where[SSHCONF_WHERE_MAX];
    AUTO(buf_fini) struct buf body = {0};
    AUTO(mem_free_at) char *rule = mem_printf("%s: %s", sshconf_where(v->at, where), v->rule);
    a.allowed = v->allowed || a.taken;
    a.strict = cc->hub->permit.strict;
    a.text = slice_str(v->text);
    a.rule = slice_str(rule);
    ssh_forward_answer_write(&body, &a);
    ssh_request_answer(cc->session, true, buf_slice(&body));
}

static void check_listen(struct client_conn *cc, const struct address *asked)
{
    char headline[PERMIT_TEXT_MAX];
    struct permit_listening l;
    permit_listen(&cc->hub->permit, &cc->login, asked, &l);
    struct ssh_forward_answer a = {.taken = !l.verdict.allowed && l.verdict.cause == PERMIT_TAKEN,
                                   .published = l.published};
    for (size_t i = 0; i < l.bind_count; i++)
        a.exposed = a.exposed || !is_loopback(l.binds[i]);
    /* The answer reveals that another key owns the endpoint, so log it like a real denied
     * attempt. */
    if (a.taken)
        client_conn_denied(cc, permit_listen_log(asked, &cc->from, headline), asked,
                           l.verdict.text);
    answer(cc, &l.verdict, a);
}

void rights_check(struct client_conn *cc, struct slice body)
{
    struct rd r = {.in = body};
    struct ssh_forward f = ssh_forward_read(&r);
    struct permit_opening o;
    if (rd_done(&r) != RC_OK || *f.account) {
        ssh_request_answer(cc->session, false, (struct slice){0});
    } else if (f.listens) {
        check_listen(cc, &f.addr);
    } else {
        permit_open(&cc->hub->permit, &cc->login, &f.addr, &o);
        /* omit the explanation, which would reveal the account that owns the endpoint */
        if (o.verdict.allowed)
            o.verdict.text[0] = '\0';
        answer(cc, &o.verdict, (struct ssh_forward_answer){.dials = o.dials});
    }
}

void rights_list(struct client_conn *cc, struct slice body)
{
    AUTO(buf_fini) struct buf reply = {0};
    struct ssh_forward page[SSH_RULES_PAGE_MAX];
    struct rd r = {.in = body};
    uint32_t skip = rd_u32_big(&r);
    bool valid = rd_done(&r) == RC_OK;
    size_t n = valid ? permit_own_rules(&cc->hub->permit, &cc->login, skip, page) : 0;
    for (size_t i = 0; i < n; i++)
        ssh_forward_write(&reply, &page[i]);
    ssh_request_answer(cc->session, valid, buf_slice(&reply));
}
