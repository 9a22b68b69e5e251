#include "setup/tunnel/share.h"

#include "core/base/wr.h"
#include "core/os/clock.h"
#include "setup/node/ports.h"
#include "setup/tunnel/exchange.h"
#include "setup/tunnel/join.h"
#include "setup/tunnel/local_hub.h"
#include "setup/tunnel/print.h"
#include "setup/tunnel/rights.h"
#include "setup/tunnel/service.h"
#include "ssh/hub/admin.h"

#include <errno.h>
#include <unistd.h>

struct share {
    struct device device;
    struct inviter inner;
    const char *key_file;
};

static enum rc share_open(struct setup *s, struct share *h)
{
    enum rc rc = device_choose(s, true, &h->device);
    h->inner = inviter_of(s, (struct hub_options){0});
    if (rc == RC_NOT_FOUND) {
        setup_advise(s, "Run this on the hub, and then its `moat join` command here:");
        setup_advise(s, "  moat hub invite NAME --share");
        return err_set(&s->err, rc, "no tunnel in %s was invited with --share%s", h->device.dir,
                       geteuid() == 0 ? "" : "; if root has joined, use sudo");
    }
    if (rc != RC_OK)
        return rc;
    h->inner.hub.opt.args.file = setup_text(s, "%s/" HUB_OWN_CONFIG, h->device.share);
    h->inner.hub.opt.state_dir = h->device.share;
    hub_options_complete(&h->inner.hub.opt);
    return RC_OK;
}

static void share_close(struct share *h)
{
    inviter_fini(&h->inner);
}

static enum rc tell_public_hub(const struct device *d, struct enrol_request *q, const char *guest)
{
    struct pki_key *key = NULL;
    snprintf(q->name, sizeof(q->name), "%s", guest);
    enum rc rc = device_read_key(d, d->key, &key);
    if (rc == RC_OK)
        rc = exchange_run(d->s,
                          &(struct exchange){d->text, &d->token.hub, .signer = key, .request = q});
    pki_key_free(key);
    return rc;
}

/* A stopped inner hub gets another port if some program has taken its old one. */
static enum rc prepare_inner(struct share *h, const struct inviter_terms *terms)
{
    struct device *d = &h->device;
    int64_t *port = &d->token.inner_port;
    enum rc rc = RC_OK;
    account_enter(&d->account);
    if (!hub_admin_finds_hub(h->inner.hub.opt.control)) {
        while (*port == 0 || ports_try("127.0.0.1", (unsigned)*port) == EADDRINUSE)
            *port = rights_random_port();
        rc = local_hub_configure(d->s, d->share,
                                 setup_text(d->s, "ListenAddress 127.0.0.1:%d", (int)*port));
    }
    if (rc == RC_OK)
        rc = inviter_prepare(&h->inner, terms);
    account_leave(&d->account);
    return rc;
}

static enum rc invite_at_public_hub(struct share *h, const struct inviter_terms *terms)
{
    AUTO(buf_fini) struct buf blob = {0};
    const struct enrol_record *r = &h->inner.record;
    struct enrol_request q = {*r->key ? ENROL_ADD_GUEST : ENROL_INVITE_GUEST};
    if (ssh_line_read(slice_str(*r->key ? r->key : r->token), &blob, NULL) != RC_OK ||
        blob.n != sizeof(q.key))
        return err_set(&h->device.s->err, RC_UNSUPPORTED,
                       "a guest needs an Ed25519 key; to create one, run: ssh-keygen -t ed25519");
    memcpy(q.key, blob.p, blob.n);
    store_u32_big(q.valid_s, (uint32_t)terms->valid_s);
    store_u32_big(q.for_s, r->until_s > 0 ? (uint32_t)(r->until_s - os_clock_wall_ms() / 1000) : 0);
    return tell_public_hub(&h->device, &q, r->name);
}

static void report(void *arg)
{
    struct share *h = arg;
    struct tunnel_token *t = &h->inner.token;
    t->inner = t->hub;
    t->hub = h->device.token.hub;
    t->inviter = h->device.token.name;
    for (size_t i = 0; i < t->reach.n; i++)
        tunnel_warn_if_unserved(t->reach.v[i]);
    print_invitation(&h->inner, h->key_file);
}

enum rc share_invite(struct setup *s, struct inviter_terms terms)
{
    AUTO(share_close) struct share h = {.key_file = terms.key_file};
    struct device *d = &h.device;
    if (share_open(s, &h) != RC_OK || inviter_read_key(&h.inner, &terms) != RC_OK)
        return s->err.rc;
    terms.is_guest = true;
    terms.address = setup_text(s, "localhost:%d", (int)d->token.listen);
    if (prepare_inner(&h, &terms) != RC_OK || invite_at_public_hub(&h, &terms) != RC_OK)
        return s->err.rc;
    const char *forward = setup_text(s, "RemoteForward %d 127.0.0.1:%d\n", (int)d->token.listen,
                                     (int)d->token.inner_port);
    if (!strstr(d->text, forward) && device_write(d, forward) != RC_OK)
        return s->err.rc;
    /* The units start before the name is taken, so that a failed command can be repeated. */
    enum service_kind kind = tunnel_service_choose(d);
    bool is_unit = kind != SERVICE_FOREGROUND;
    if (is_unit && tunnel_service_run(d, kind, NULL, NULL) != RC_OK)
        return s->err.rc;
    account_enter(&d->account);
    enum rc rc = inviter_commit(&h.inner);
    account_leave(&d->account);
    if (rc == RC_OK && is_unit)
        report(&h);
    return rc == RC_OK && !is_unit ? tunnel_service_run(d, kind, report, &h) : rc;
}

enum rc share_list(struct setup *s)
{
    AUTO(share_close) struct share h = {0};
    if (share_open(s, &h) != RC_OK)
        return s->err.rc;
    account_enter(&h.device.account);
    enum rc rc = inviter_open(&h.inner);
    account_leave(&h.device.account);
    if (rc == RC_OK)
        print_records(s, &h.inner.store);
    return rc;
}

enum rc share_revoke(struct setup *s, const char *guest)
{
    AUTO(share_close) struct share h = {0};
    if (share_open(s, &h) != RC_OK)
        return s->err.rc;
    account_enter(&h.device.account);
    enum rc rc = inviter_revoke(&h.inner, guest);
    account_leave(&h.device.account);
    enrol_store_close(&h.inner.store);
    if (rc != RC_OK && (rc != RC_NOT_FOUND || !enrol_name_is_valid(guest)))
        return rc;
    /* An earlier command may have revoked the guest here while the public hub was down. */
    setup_forget(s);
    enum rc told = tell_public_hub(&h.device, &(struct enrol_request){ENROL_REVOKE_GUEST}, guest);
    if (rc != RC_OK && told != RC_OK)
        return err_set(&s->err, told, "no guest is named \"%s\"; --list shows the names", guest);
    if (rc != RC_OK) {
        setup_say("Removed %s from the hub's list of guests.", guest);
    } else if (told != RC_OK && told != RC_NOT_FOUND) {
        setup_say("Warning: %s", s->err.text);
        setup_say("The guest can reach none of your ports, but can still log in to the hub. When "
                  "the hub is back, repeat this command.");
    }
    s->changed = true;
    return RC_OK;
}
