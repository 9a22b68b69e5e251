/* tls - `moat doctor tls`. It reads certificate files and probes a server; src/pki/doctor
 * diagnoses the results. */
#include "net/tls/tls.h"
#include "cmd/common/cmd.h"
#include "core/base/ip.h"
#include "core/base/mem.h"
#include "core/base/text.h"
#include "core/cli/environment.h"
#include "core/os/atomic_file.h"
#include "core/text/outbound.h"
#include "core/x509/member.h"
#include "pki/doctor/dial.h"
#include "pki/doctor/report.h"
#include "pki/doctor/tls.h"
#include "setup/connect/connection.h"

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
static size_t read_pairs(const struct cli *cli, const struct connect_choice *files,
                         struct own_pair out[TLS_PAIRS_MAX])
{
    static const enum file_role roles[] = {ROLE_CERT, ROLE_KEY};
    const char *lists[] = {connect_given(files, "cert"), connect_given(files, "key")};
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

static const struct pem_file *read_file(const char *path, enum file_role role, struct pem_file *out)
{
    if (path)
        pem_file_read(out, path, role);
    return path ? out : NULL;
}

/* A member's issuer has no host names. Its name constraints list the hosts for which the member
 * issues its own certificates. Returns false if the file holds any other certificate. */
static bool read_issuer_hosts(const struct pem_file *file, struct pki_list *hosts)
{
    AUTO(buf_fini) struct buf pem = {0};
    struct pki_cert *cert = NULL;
    struct pki_template t = {0};
    bool issuer = file && atomic_file_read(file->path, &pem, NULL) == RC_OK &&
                  pki_cert_read(buf_slice(&pem), &cert, NULL) == RC_OK &&
                  pki_cert_template(cert, &t, NULL) == RC_OK && t.ca && t.permitted.n > 0 &&
                  (t.usages & TO(PKI_SERVER_AUTH));
    if (issuer)
        pki_member_hosts(&t, hosts);
    pki_template_fini(&t);
    pki_cert_free(cert);
    return issuer;
}

static void check_issuer_host(const struct pem_file *file, const struct pki_list *hosts,
                              const char *host, struct rule_report *report)
{
    static const struct diag_rule rule = {
        "name-other", .rule = "a member's issuer must permit the host in the URL"};
    char address[IP_TEXT_MAX];
    uint8_t ip[16];
    size_t ip_n = ip_parse(host, ip);
    const char *wanted = ip_write(slice_of(ip, ip_n), address) ? address : host;
    for (size_t i = 0; i < hosts->n; i++)
        if (slice_eq_fold(slice_str(hosts->v[i].text), slice_str(wanted)))
            return;
    AUTO(mem_free_at) char *cause = mem_printf("the member's issuer does not permit %s", host);
    AUTO(mem_free_at)
    char *fix = mem_printf(
        "use a host of the member in the URL, or issue its directory again with --host %s", host);
    rule_report_add(report, &rule, file->path, cause, fix);
}

static void examine(const struct cli *cli, const struct connect_choice *files,
                    struct blocking_loop *loop, const struct fetch_endpoint *to,
                    struct rule_report *report)
{
    struct pem_file cacert = {0};
    struct pem_file crl = {0};
    struct pki_list hosts = {0};
    struct own_pair *pairs = mem_calloc(TLS_PAIRS_MAX, sizeof(*pairs));
    size_t n = read_pairs(cli, files, pairs);
    struct clock *clock = io_loop_env(loop->io)->clock;
    struct doctor_case c = pairs[0].as_case;
    c.cacert = read_file(connect_given(files, "cacert"), ROLE_CACERT, &cacert);
    c.crl = read_file(flag_given(&cli->flags, "crl"), ROLE_CRL, &crl);
    c.server = flag_bool(&cli->flags, "server");
    c.ca = c.server && read_issuer_hosts(c.cert, &hosts);
    c.host = to->host;
    c.system = pem_file_system_cas_new();
    c.now_s = (int64_t)(clock->wall_ns(clock) / NS_PER_S);
    /* As for etcd's client, files mean TLS also on unix:. */
    bool secure = to->tls || (to->bare && (!to->path || c.cert || c.key || c.cacert));
    struct doctor_link link = {.url = to->text, .secure = secure};
    if (to->text && !c.server) {
        c.link = &link;
        run_probes(loop, to, &c, &link);
    }
    doctor_examine_tls(&c, report);
    if (c.ca && to->host && *to->host)
        check_issuer_host(c.cert, &hosts, to->host, report);
    pki_list_fini(&hosts);
    pem_file_system_cas_free(c.system);
    for (size_t i = 0; i < ARRAY_LEN(link.tries); i++)
        probe_fini(&link.tries[i]);
    pem_file_fini(&cacert);
    pem_file_fini(&crl);
    free_pairs(pairs, n);
}

static bool has_something_to_check(const struct flag_values *flags)
{
    return flag_given(flags, "endpoint") || flag_changed(flags, "endpoints") ||
           flag_given(flags, "cert") || flag_given(flags, "key") || flag_given(flags, "cacert") ||
           flag_given(flags, "crl");
}

static const struct connect_policy *choose_policy(const struct flag_values *flags)
{
    if (flag_bool(flags, "server"))
        return &connect_policy_flags_only;
    return has_something_to_check(flags) ? &connect_policy_tls_with_flags
                                         : &connect_policy_tls_without_flags;
}

/* A fault of the client's files would otherwise be reported for each endpoint. */
static void add_new_findings(const struct rule_report *from, const char *url,
                             struct rule_report *to)
{
    size_t earlier_n = to->n;
    for (size_t i = 0; i < from->n; i++) {
        const struct rule_finding *f = &from->v[i];
        const char *where = url && strcmp(f->where, DOCTOR_SERVED_CHAIN) == 0 ? url : f->where;
        bool known = false;
        for (size_t k = 0; k < earlier_n; k++)
            known |= strcmp(to->v[k].where, where) == 0 && strcmp(to->v[k].cause, f->cause) == 0;
        if (!known)
            rule_report_add(to, f->rule, where, f->cause, f->fix);
    }
}

/* urls is a comma-separated list if `several` is set. Returns the exit status. */
static int examine_all(const struct cli *cli, const struct connect_choice *files, const char *urls,
                       bool several)
{
    struct slice rest = slice_str(urls ? urls : "");
    struct rule_report report = {0};
    struct blocking_loop loop;
    struct err err = {0};
    int status = 0;
    if (blocking_loop_init(&loop, &err) != RC_OK)
        return cli_fail(1, "%s", err.text);
    struct bastion_options ssh = connect_ssh_options(files);
    AUTO(profile_fini) struct profile own = {0};
    if (outbound_in_list(rest) && profile_read(&own, NULL, NULL) == RC_OK) {
        connect_route_outbound_as(loop.io, &own);
        ssh.url = ssh.url.url ? ssh.url : own.ssh;
    }
    if (bastion_open(loop.io, &ssh, &err) != RC_OK) {
        blocking_loop_fini(&loop);
        return cli_fail(1, "%s", err.text);
    }
    do {
        struct fetch_endpoint to = {0};
        struct rule_report found = {0};
        if (urls)
            fetch_endpoint_parse(several ? text_trim(slice_take_until(&rest, ',')) : rest, &to);
        if (urls && !to.path && !*to.port && !flag_bool(&cli->flags, "server"))
            status = cli_usage_error(
                cli, "--endpoint=%s has no port: use HOST:PORT, such as HOST:2379", to.text);
        else
            examine(cli, files, &loop, &to, &found);
        add_new_findings(&found, several ? to.text : NULL, &report);
        rule_report_fini(&found);
        fetch_endpoint_fini(&to);
    } while (several && rest.n > 0 && status == 0);
    blocking_loop_fini(&loop);
    status = status == 0 ? moat_doctor_print(cli, &report) : status;
    rule_report_fini(&report);
    return status;
}

int moat_doctor_tls(struct cli *cli)
{
    struct flag_values *flags = &cli->flags;
    const char *url = flag_given(flags, "endpoint");
    const struct connect_sources sources = {.flags = flags, .all_members = true};
    AUTO(connect_choice_fini) struct connect_choice choice = {0};
    struct err err = {0};
    if (cli->args.n > 0)
        return cli_usage_error(cli, "accepts 0 arg(s), received %zu", cli->args.n);
    if (!cmd_wants_json(cli, &(bool){0}))
        return 2;
    if (flag_bool(flags, "server") && !flag_given(flags, "cert"))
        return cli_usage_error(cli, "--server needs --cert, the server's certificate");
    if (connect_resolve(&sources, choose_policy(flags), &choice, &err) != RC_OK)
        return cli_fail(1, "%s", err.text);
    if (url && flag_changed(flags, "endpoints"))
        return cli_usage_error(cli, "specify either --endpoint or --endpoints");
    if (!has_something_to_check(flags) && !connect_uses(&choice, CONNECT_VARIABLE) &&
        !choice.directory.applies)
        return cli_usage_error(
            cli, "nothing to check: give --endpoint, --cert, --key, --cacert or --crl");
    if (!url && connect_is_set(&choice, "endpoints")) {
        const char *urls =
            flag_value_text(flag_strings(&choice.values, "endpoints"), &choice.arena);
        return examine_all(cli, &choice, urls, true);
    }
    if (!url && !flag_bool(flags, "server") && environment_value(&connect_program, "endpoints"))
        fputs(
            "moat: checking only the files, and ignoring ETCDCTL_ENDPOINTS; add --endpoint URL to "
            "check a server\n",
            stderr);
    return examine_all(cli, &choice, url, false);
}
