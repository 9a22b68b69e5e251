/* issue - the commands `moat pki issue` and `moat pki renew`. */
#include "pki/ca/issue.h"
#include "cmd/pki/pki.h"
#include "core/base/mem.h"
#include "core/base/must.h"
#include "pki/ca/revoke.h"

#include <stdio.h>

/* Maximum attempts to publish a certificate in the cluster. An attempt fails if another command is
 * publishing at the same time. */
#define PUBLISH_ROUNDS_MAX 20u

/* ---- issue ---- */

static void print_issued(const struct pki *p, const char *name, bool made)
{
    const struct issued *is = ca_find(&p->a, name);
    struct buf out = {0};
    char day[EVENT_TIME_LEN + 1];
    must(is);
    event_time(is->until_s, day);
    if (p->json) {
        pki_issued_json(p, is, &out);
        buf_append_u8(&out, '\n');
    } else {
        bool member = ca_issuer_of(&p->a, is)->role == CA_ROLE_MEMBERS;
        buf_printf(&out,
                   "%s: %s %s/issued/%s, valid until %.10s.\n"
                   "%s\n",
                   name,
                   made ? "certificate and key written to" : "a certificate already exists in",
                   p->dir, name, day,
                   member ? "Copy the directory to the member's machine, and start the server with "
                            "--pki DIRECTORY."
                          : "Use cert.pem and key.pem. As the CA file, use servers.pem on a client "
                            "and ca.pem on a server.");
    }
    cli_print(&out, stdout);
}

static int refuse_without_profile(struct pki *p)
{
    AUTO(buf_fini) struct buf names = {0};
    enum rc rc = pki_open(p, CHAIN_LOG_READ);
    rules_names(&p->a.rules, &names);
    AUTO(mem_free_at) char *dir = mem_strdup(p->dir);
    if (pki_end(p, rc) != 0)
        return 1;
    return cli_usage_error(p->cli,
                           "--profile is required; the profiles in %s/policy.yaml are: %.*s", dir,
                           (int)names.n, (const char *)names.p);
}

/* Publish the new certificate in the cluster, so that other copies of the CA directory can revoke
 * it. If publishing fails, only print a warning: the cluster may be down, and may need this
 * certificate to restart. */
static void publish_issued(struct pki *p)
{
    struct err why = {0};
    enum rc rc = RC_LOCKED;
    fflush(stdout);
    for (unsigned i = 0; i < PUBLISH_ROUNDS_MAX && rc == RC_LOCKED; i++) {
        why = (struct err){0};
        rc = pki_publish(p, &why);
    }
    if (rc != RC_OK)
        fprintf(stderr,
                "moat: warning: until an attendant or `moat pki crl` has published the "
                "certificate, no other copy of the CA can revoke it: %s\n",
                why.text);
    p->of_cluster = false; /* keep pki_end from publishing again */
}

int moat_pki_issue(struct cli *cli)
{
    const struct flag_value *hosts = flag_strings(&cli->flags, "host");
    struct pki p;
    int status = 0;
    bool made = false;
    if (!pki_begin(&p, cli, 1, 1, &status))
        return status;
    if (!*flag_string(&cli->flags, "profile"))
        return refuse_without_profile(&p);
    enum rc rc = pki_unlock(&p);
    if (rc == RC_OK)
        rc = ca_issue(&p.a,
                      &(struct issue_request){.name = cli->args.v[0],
                                              .profile = flag_string(&cli->flags, "profile"),
                                              .hosts = hosts->list,
                                              .host_count = hosts->list_n,
                                              .replace = flag_bool(&cli->flags, "replace")},
                      &made, &p.err);
    if (rc == RC_OK)
        rc = ca_finish(&p.a, &p.err);
    if (rc == RC_OK)
        print_issued(&p, cli->args.v[0], made);
    if (rc == RC_OK && p.of_cluster)
        publish_issued(&p);
    return pki_end(&p, rc);
}

/* ---- renew ---- */

struct renewing {
    const struct pki *pki;
    struct buf out;
};

static void on_renewal(void *arg, const char *name, const struct err *failure)
{
    struct renewing *r = arg;
    const struct pki *p = r->pki;
    char day[EVENT_TIME_LEN + 1];
    if (failure) {
        fprintf(stderr, "moat: %s: %s\n", name, failure->text);
        return;
    }
    const struct issued *is = ca_find(&p->a, name);
    must(is);
    event_time(is->until_s, day);
    if (!p->json) {
        buf_printf(&r->out, "%s is renewed, valid until %.10s\n", name, day);
        return;
    }
    buf_append_str(&r->out, r->out.n > 0 ? "," : "");
    pki_issued_json(p, is, &r->out);
}

/* Print the renewed certificates and the updated revocation lists, which the operator must deploy.
 * The text format prints nothing if nothing changed. */
static void print_renewed(const struct pki *p, struct buf *out)
{
    bool any = false;
    for (enum ca_role r = 0; r < CA_ROLE_COUNT; r++) {
        bool list = pki_list_is_new(p, r);
        if (list && !p->json && !p->of_cluster)
            buf_printf(out, "%s/%s was updated: copy it to all %s\n", p->dir, ca_names[r].revoked,
                       r == CA_ROLE_MEMBERS ? "members" : "servers");
        any = any || list;
    }
    if (p->json)
        printf("{\"crl\":%s,\"renewed\":[%.*s]}\n", any ? "true" : "false", (int)out->n,
               (const char *)out->p);
    else
        cli_print(out, stdout);
}

static void warn_of_adopted(const struct pki *p)
{
    AUTO(arena_fini) struct arena arena = {0};
    const struct machines list = machines_list(&p->a, &arena);
    for (const struct machine *m = list.v; m < list.v + list.n; m++)
        if (!m->revoked && ((m->client && ca_key_is_unconfirmed(&p->a, m->client->key)) ||
                            (m->issuer && ca_key_is_unconfirmed(&p->a, m->issuer->key))))
            fprintf(stderr,
                    "moat: a machine of %s is not renewed, because another copy of the old CA has "
                    "enrolled it. If you know that machine, add --keep %s\n",
                    *m->member ? m->member : m->user, m->id);
}

int moat_pki_renew(struct cli *cli)
{
    bool all = flag_bool(&cli->flags, "all");
    struct pki p;
    struct renewing r = {.pki = &p};
    int status = 0;
    if (all == (cli->args.n > 0))
        return cli_usage_error(cli, "specify either certificate names or --all");
    if (!pki_begin(&p, cli, 0, SIZE_MAX, &status))
        return status;
    enum rc rc = pki_unlock(&p);
    if (rc == RC_OK)
        rc = machines_keep(&p.a, pki_texts(cli, "keep"), &p.err);
    if (rc == RC_OK) {
        bool limited = flag_changed(&cli->flags, "before");
        const struct ca_renewal renewal = {.due_s = limited ? p.now_s + pki_seconds(cli, "before")
                                                            : INT64_MAX,
                                           .new_key = flag_bool(&cli->flags, "new-key"),
                                           .report = on_renewal,
                                           .arg = &r};
        rc = all ? ca_renew_all(&p.a, &renewal, &p.err)
                 : ca_renew_names(&p.a, &renewal, (const char *const *)cli->args.v, cli->args.n,
                                  &p.err);
        p.publish = r.out.n > 0;
        print_renewed(&p, &r.out);
        warn_of_adopted(&p);
    }
    buf_fini(&r.out);
    /* Some renewals may have succeeded before the error. Publish those in the cluster. */
    if (rc != RC_OK && p.publish && p.of_cluster) {
        (void)!pki_publish_and_report(&p);
        p.of_cluster = false;
    }
    return pki_end(&p, rc);
}
