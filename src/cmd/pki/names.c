/* names - the command line of `moat pki names`. */
#include "cmd/pki/pki.h"
#include "setup/attendant/change_names.h"
#include "setup/authority/issuers.h"

#include <stdio.h>

static void print_json(const struct names_change *c)
{
    struct buf out = {0};
    struct json_writer w = json_begin(&out, JSON_PROTO);
    JSON_PUT(&w, "changed", BOOL(c->changed));
    json_begin_array(&w, "names");
    for (size_t i = 0; i < c->names.n; i++)
        json_put_value(&w, NULL, STR(c->names.v[i]));
    json_end(&w);
    json_finish_line(&w);
    cli_print(&out, stdout);
}

static void print_text(const struct names_change *c)
{
    for (size_t i = 0; i < c->names.n; i++)
        puts(c->names.v[i]);
    if (c->names.n == 0)
        puts("The cluster has no additional names.");
    if (c->changed)
        puts("Running members present their new certificates within a few seconds.");
    else if (c->add.n + c->remove.n > 0)
        puts("Nothing has changed.");
}

int moat_pki_names(struct cli *cli)
{
    struct names_change c = {pki_texts(cli, "san"), pki_texts(cli, "remove")};
    struct attendant *a = NULL;
    struct pki p;
    int status;
    bool lists = c.add.n + c.remove.n == 0;
    if (lists && cli->args.n > 0)
        return cli_usage_error(cli, "add a name with --san NAME, or remove one with --remove NAME");
    if (!pki_begin(&p, cli, 0, 0, &status))
        return status;
    enum rc rc = pki_require_cluster_ca(&p, "dir");
    if (rc == RC_OK && !lists)
        rc = pki_ask_passphrase_if_needed(&p);
    const struct attendant_options opt = {
        .dir = p.dir, .passphrase = (const char *)p.passphrase.p, .verified = lists, .stop_fd = -1};
    if (rc == RC_OK)
        rc = attendant_new(&opt, &a, &p.err);
    if (rc == RC_OK)
        rc = attendant_change_names(a, &c, &p.err);
    if (rc == RC_OK)
        (p.json ? print_json : print_text)(&c);
    attendant_free(a);
    return pki_end(&p, rc);
}
