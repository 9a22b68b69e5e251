/* issue - the commands `moat pki issue` and `moat pki renew`. */
#include "pki/ca/issue.h"
#include "cmd/pki/pki.h"
#include "core/base/mem.h"
#include "core/base/must.h"
#include "pki/ca/revoke.h"

#include <stdio.h>
#include <stdlib.h>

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
    return pki_end(&p, rc);
}

/* ---- renew ---- */

/* Renew a name; its failure is printed, and no reason to leave out the others. */
static bool renew(struct pki *p, const char *name, struct buf *out)
{
    struct err err = {0};
    char day[EVENT_TIME_LEN + 1];
    if (ca_renew(&p->a, name, flag_bool(&p->cli->flags, "new-key"), &err) != RC_OK) {
        fprintf(stderr, "moat: %s: %s\n", name, err.text);
        return false;
    }
    const struct issued *is = ca_find(&p->a, name);
    must(is);
    event_time(is->until_s, day);
    if (!p->json) {
        buf_printf(out, "%s is renewed, valid until %.10s\n", name, day);
        return true;
    }
    buf_append_str(out, out->n > 0 ? "," : "");
    pki_issued_json(p, is, out);
    return true;
}

static bool is_due(const struct pki *p, const struct issued *i)
{
    return !flag_changed(&p->cli->flags, "before") ||
           i->until_s <= p->now_s + pki_seconds(p->cli, "before");
}

/* All names that are due, which the directory keeps. */
static size_t find_due(const struct pki *p, const char **names)
{
    size_t n = 0;
    for (size_t i = 0; i < p->a.issued.n; i++) {
        const struct issued *is = &p->a.issued.v[i];
        if (is->name && !is->replaced && !is->revoked_s && is_due(p, is) &&
            strcmp(is->profile, RULES_INVITATION) != 0)
            names[n++] = is->name;
    }
    return n;
}

static enum rc renew_these(struct pki *p, const char *const *names, size_t n, struct buf *out)
{
    size_t failed = 0;
    for (size_t i = 0; i < n; i++) {
        const struct issued *is = ca_find(&p->a, names[i]);
        if (!is || is_due(p, is))
            failed += !renew(p, names[i], out);
    }
    enum rc rc = ca_finish(&p->a, &p->err);
    if (rc == RC_OK && failed > 0)
        rc =
            err_set(&p->err, RC_INVALID, "%zu of %zu certificates could not be renewed", failed, n);
    return rc;
}

static enum rc renew_all(struct pki *p, struct buf *out)
{
    const char **names = mem_calloc(p->a.issued.n + 1, sizeof(*names));
    enum rc rc = renew_these(p, names, find_due(p, names), out);
    free(names);
    return rc;
}

/* What is new is to be copied to where it is used; without a word there is nothing to do. */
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

int moat_pki_renew(struct cli *cli)
{
    bool all = flag_bool(&cli->flags, "all");
    struct pki p;
    struct buf out = {0};
    int status = 0;
    if (all == (cli->args.n > 0))
        return cli_usage_error(cli, "specify either certificate names or --all");
    if (!pki_begin(&p, cli, 0, SIZE_MAX, &status))
        return status;
    enum rc rc = pki_unlock(&p);
    if (rc == RC_OK) {
        rc = all ? renew_all(&p, &out)
                 : renew_these(&p, (const char *const *)cli->args.v, cli->args.n, &out);
        p.publish = out.n > 0;
        print_renewed(&p, &out);
    }
    buf_fini(&out);
    return pki_end(&p, rc);
}
