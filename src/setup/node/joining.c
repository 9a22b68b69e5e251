#include "setup/node/joining.h"

#include "core/base/secret.h"
#include "setup/authority/member_url.h"
#include "setup/node/host.h"
#include "ssh/client/bastion.h"

#define QUIET_MS 3000u /* a wait that is shorter than this is not explained */

enum rc joining_check_route(struct joining *j)
{
    struct setup *s = &j->s;
    const bool has_route = j->token.ssh_cert.n > 0;
    if (s->options.ssh && !has_route)
        return err_set(
            &s->err, RC_INVALID,
            "this token has no SSH route: leave --ssh out. To move the cluster to port "
            "22, run `moat join --ssh` on each member, without a token, and create a new token");
    if (has_route && j->token.kind == TOKEN_MEMBER && !joining_uses_route(j))
        return err_set(&s->err, RC_INVALID,
                       "the members of this cluster connect through their own sshd, and the token "
                       "has that route: leave %s out",
                       *s->options.ssh_url ? "--ssh-url" : "--ssh=false");
    return RC_OK;
}

bool joining_uses_route(const struct joining *j)
{
    const struct setup_options *o = &j->s.options;
    return j->token.ssh_cert.n > 0 && !*o->ssh_url && (o->ssh || !o->has_ssh);
}

static enum rc open_route(struct joining *j)
{
    AUTO(secret_buf_fini) struct buf key = {0};
    token_write_key(&j->token, &key);
    enum rc rc = identity_set_ssh(&j->ssh_identity, j->token.ssh_cert, buf_slice(&key),
                                  arena_string(&j->s.arena, j->token.ssh_hosts), &j->s.err);
    const struct bastion_options ssh = {.url = j->token.kind == TOKEN_MEMBER
                                                   ? identity_member_url(&j->ssh_identity)
                                                   : identity_ssh_url(&j->ssh_identity),
                                        .unattended = true};
    return rc == RC_OK ? bastion_open(j->loop.io, &ssh, &j->s.err) : rc;
}

static void advise_if_behind_nat(struct joining *j)
{
    struct address member;
    if (j->token.endpoints_n != 1 ||
        member_url_parse(j->token.endpoints[0], &member, NULL) != RC_OK ||
        !host_is_private(member.name) || host_is_on_link(member.name))
        return;
    setup_advise(&j->s,
                 "%s is a private address in another network. If that machine is behind NAT, "
                 "create the cluster on a machine that all others can reach.",
                 member.name);
    setup_advise(&j->s, "Or forward its ports at the router, and get new tokens there with: moat "
                        "init --address PUBLIC_ADDRESS --behind-nat");
}

enum rc joining_connect(struct joining *j, const char *ssh_url, const char *ssh_id,
                        const char *ssh_hostkey)
{
    struct err *err = &j->s.err;
    const struct bastion_options ssh = {.url = {ssh_url, ssh_hostkey, *ssh_id ? ssh_id : NULL},
                                        .try_names = true};
    if (j->newcomer)
        return RC_OK;
    if (*ssh_hostkey && !*ssh_url)
        return err_set(err, RC_INVALID, "--ssh-hostkey needs --ssh-url");
    enum rc rc = blocking_loop_init(&j->loop, err);
    if (rc == RC_OK && *ssh_url)
        rc = bastion_open(j->loop.io, &ssh, err);
    else if (rc == RC_OK && joining_uses_route(j))
        rc = open_route(j);
    if (rc == RC_OK)
        rc = newcomer_connect(&j->loop, &j->token, &j->newcomer, err);
    if (rc == RC_TIMEOUT && !*ssh_url)
        advise_if_behind_nat(j);
    if (rc != RC_OK)
        joining_disconnect(j);
    return rc;
}

void joining_disconnect(struct joining *j)
{
    newcomer_free(j->newcomer);
    j->newcomer = NULL;
    if (j->loop.io)
        blocking_loop_fini(&j->loop);
    j->loop = (struct blocking_loop){0};
    identity_close(&j->ssh_identity);
}

enum rc joining_await(struct joining *j, struct message_answer *out)
{
    struct err why = {0};
    *out = (struct message_answer){0};
    enum rc rc = newcomer_await_answer(j->newcomer, blocking_deadline(QUIET_MS), out, &why);
    if (rc == RC_OK) {
        j->pending = out->state == ANSWER_PENDING ? setup_text(&j->s, "%s", out->note) : NULL;
        return j->pending ? RC_AGAIN : RC_OK;
    }
    if (rc != RC_TIMEOUT)
        return err_set(&j->s.err, rc, "%s", why.text);
    if (*why.text && strcmp(why.text, j->waiting.text) != 0) {
        setup_say("Waiting: %s", why.text);
        j->waiting = why;
    } else if (j->pending) {
        setup_say("%s", j->pending);
        j->pending = NULL;
    }
    return RC_AGAIN;
}
