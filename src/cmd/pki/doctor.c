/* doctor - `moat doctor tls`. It reads certificate files and probes a server; src/pki/doctor
 * diagnoses the results. */
#include "cmd/common/cmd.h"
#include "core/base/mem.h"
#include "net/tls/tls.h"
#include "pki/doctor/dial.h"
#include "pki/doctor/report.h"
#include "pki/doctor/tls.h"

#include <stdio.h>
#include <stdlib.h>

/* A certificate and its key: a client's, or one of those that a server has. */
struct own_pair {
    char *paths[2];
    struct pem_file files[2];
    struct doctor_case as_case;
};

/* Talk to the server until it is clear what it does. */
static void run_probes(struct blocking_loop *loop, const struct fetch_endpoint *to,
                       const struct doctor_case *c, struct doctor_link *link)
{
    enum probe_mode mode;
    while ((mode = doctor_next_probe(link)) != PROBE_MODE_COUNT) {
        probe_server(loop, to,
                     &(struct probe_options){.mode = mode,
                                             .host = to->host,
                                             .chain = c->cert ? c->cert->certs : NULL,
                                             .key = c->key ? c->key->key : NULL,
                                             .out = &link->tries[mode]});
    }
}

int moat_doctor_print(const struct cli *cli, const struct rule_report *r)
{
    struct buf out = {0};
    if (strcmp(flag_string(&cli->flags, "write-out"), "json") == 0)
        doctor_print_json(r, &out);
    else if (r->n > 0)
        doctor_print(r, &out);
    else
        buf_append_str(&out, "nothing is wrong\n");
    cli_print(&out, stdout);
    return r->n > 0;
}

/* Of a client's a comma is part of its name. */
static char *next_path(const char **list, bool server)
{
    if (server || !*list)
        return *list ? tls_next_file(list) : NULL;
    char *path = mem_strdup(*list);
    *list = NULL;
    return path;
}

/* How many there are: at least one, which may be empty. */
static size_t read_pairs(const struct cli *cli, struct own_pair out[TLS_PAIRS_MAX])
{
    static const enum file_role roles[] = {ROLE_CERT, ROLE_KEY};
    const char *lists[] = {flag_given(&cli->flags, "cert"), flag_given(&cli->flags, "key")};
    bool server = flag_bool(&cli->flags, "server");
    size_t n = 0;
    for (; n < TLS_PAIRS_MAX; n++) {
        struct own_pair *p = &out[n];
        for (size_t i = 0; i < ARRAY_LEN(lists); i++)
            if ((p->paths[i] = next_path(&lists[i], server)))
                pem_file_read(&p->files[i], p->paths[i], roles[i]);
        if (n > 0 && !p->paths[0] && !p->paths[1])
            break;
        p->as_case.cert = p->paths[0] ? &p->files[0] : NULL;
        p->as_case.key = p->paths[1] ? &p->files[1] : NULL;
        if (n > 0)
            out[n - 1].as_case.next = &p->as_case;
    }
    return n;
}

static void free_pairs(struct own_pair *pairs, size_t n)
{
    for (size_t i = 0; i < n; i++)
        for (size_t k = 0; k < ARRAY_LEN(pairs[i].paths); k++) {
            pem_file_fini(&pairs[i].files[k]);
            free(pairs[i].paths[k]);
        }
    free(pairs);
}

static const struct pem_file *read_file(const struct cli *cli, const char *flag,
                                        enum file_role role, struct pem_file *out)
{
    const char *path = flag_given(&cli->flags, flag);
    if (path)
        pem_file_read(out, path, role);
    return path ? out : NULL;
}

static int examine(const struct cli *cli, const struct fetch_endpoint *to)
{
    struct pem_file cacert = {0};
    struct pem_file crl = {0};
    struct rule_report report = {0};
    struct blocking_loop loop;
    struct err err = {0};
    if (blocking_loop_init(&loop, &err) != RC_OK)
        return cli_fail(1, "%s", err.text);
    struct own_pair *pairs = mem_calloc(TLS_PAIRS_MAX, sizeof(*pairs));
    size_t n = read_pairs(cli, pairs);
    struct clock *clock = io_loop_env(loop.io)->clock;
    struct doctor_case c = pairs[0].as_case;
    c.cacert = read_file(cli, "cacert", ROLE_CACERT, &cacert);
    c.crl = read_file(cli, "crl", ROLE_CRL, &crl);
    c.server = flag_bool(&cli->flags, "server");
    c.host = to->host;
    c.system = pem_file_system_cas_new();
    c.now_s = (int64_t)(clock->wall_ns(clock) / NS_PER_S);
    /* As for etcd's client, files mean TLS also on unix:. */
    bool secure = to->tls || (to->bare && (!to->path || c.cert || c.key || c.cacert));
    struct doctor_link link = {.url = to->text, .secure = secure};
    if (to->text && !c.server) {
        c.link = &link;
        run_probes(&loop, to, &c, &link);
    }
    doctor_examine_tls(&c, &report);
    blocking_loop_fini(&loop); /* what is left of the visits ends here */
    int status = moat_doctor_print(cli, &report);
    rule_report_fini(&report);
    pem_file_system_cas_free(c.system);
    for (size_t i = 0; i < ARRAY_LEN(link.tries); i++)
        probe_fini(&link.tries[i]);
    pem_file_fini(&cacert);
    pem_file_fini(&crl);
    free_pairs(pairs, n);
    return status;
}

int moat_doctor_tls(struct cli *cli)
{
    const struct flag_values *flags = &cli->flags;
    const char *format = flag_string(flags, "write-out");
    const char *url = flag_given(flags, "endpoint");
    struct fetch_endpoint to = {0};
    if (cli->args.n > 0)
        return cli_usage_error(cli, "accepts 0 arg(s), received %zu", cli->args.n);
    if (strcmp(format, "simple") != 0 && strcmp(format, "json") != 0)
        return cli_usage_error(cli, "invalid --write-out=%s: expected json or simple", format);
    if (flag_bool(flags, "server") && !flag_given(flags, "cert"))
        return cli_usage_error(cli, "--server needs --cert, the server's certificate");
    if (!url && !flag_given(flags, "cert") && !flag_given(flags, "key") &&
        !flag_given(flags, "cacert") && !flag_given(flags, "crl"))
        return cli_usage_error(
            cli, "nothing to check: give --endpoint, --cert, --key, --cacert or --crl");
    if (url)
        fetch_endpoint_parse(slice_str(url), &to);
    int status = url && !to.path && !*to.port && !flag_bool(flags, "server")
                     ? cli_usage_error(
                           cli, "--endpoint=%s has no port: use HOST:PORT, such as HOST:2379", url)
                     : examine(cli, &to);
    fetch_endpoint_fini(&to);
    return status;
}
