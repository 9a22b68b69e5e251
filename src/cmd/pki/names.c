/* names - the command line of `moat pki names`. */
#include "cmd/pki/pki.h"
#include "setup/invite/issuers.h"

#include <stdio.h>

static struct texts texts_of(const struct cli *cli, const char *flag)
{
    const struct flag_value *given = flag_strings(&cli->flags, flag);
    return (struct texts){(const char *const *)given->list, given->list_n};
}

static void print_json(const struct names_change *c)
{
    AUTO(buf_fini) struct buf out = {0};
    struct json_writer w = {.out = &out};
    json_begin_object(&w, NULL);
    JSON_PUT(&w, "changed", BOOL(c->changed));
    json_begin_array(&w, "names");
    for (size_t i = 0; i < c->names.n; i++)
        json_put_value(&w, NULL, STR(c->names.v[i]));
    json_end(&w);
    json_end(&w);
    printf("%.*s\n", (int)out.n, (const char *)out.p);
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
    struct names_change c = {texts_of(cli, "san"), texts_of(cli, "remove")};
    struct attendant *a = NULL;
    struct pki p;
    int status;
    bool lists = c.add.n + c.remove.n == 0;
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
