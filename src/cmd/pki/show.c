/* show - the commands `moat pki list` and `moat pki inspect`. */
#include "cmd/pki/pki.h"
#include "core/base/mem.h"
#include "core/base/text.h"
#include "core/cli/table.h"
#include "core/text/json_write.h"
#include "pki/ca/issue.h"
#include "pki/ca/logins.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define SOON_DAYS           30 /* `pki list` shows the days left if fewer than this remain */
#define CERTIFICATE_COLUMNS 4
#define DAY_S               86400

/* ---- Describing a certificate ---- */

const char *pki_state(const struct pki *p, const struct issued *i)
{
    /* i->replaced is set if a newer certificate has the same name. But a user with several machines
     * has one current certificate on each, all with the same name. So a certificate does not count
     * as replaced if it is the newest one for its machine's key. */
    bool replaced = i->replaced && !(i->key && i->key->newest == i->order && !i->key->is_issuer &&
                                     strcmp(i->key->name, MACHINE_ATTENDANT) != 0);
    return i->revoked_s             ? "revoked"
           : i->until_s <= p->now_s ? "expired"
           : replaced               ? "replaced"
                                    : "good";
}

static void put_path(const struct pki *p, const struct issued *i, const char *name,
                     const char *file, struct json_writer *w)
{
    AUTO(mem_free_at) char *path = mem_printf("%s/issued/%s/%s", p->dir, i->name, file);
    JSON_PUT(w, name, STR(path));
}

void pki_issued_json(const struct pki *p, const struct issued *i, struct buf *out)
{
    AUTO(pki_template_fini) struct pki_template t = {0};
    (void)issue_read_template(i, &t);
    struct json_writer w = json_begin(out, JSON_PROTO);
    if (i->name)
        JSON_PUT(&w, "name", STR(i->name), "profile", STR(i->profile));
    JSON_PUT(&w, "state", STR(pki_state(p, i)), "ca", STR(i->ca));
    JSON_PUT(&w, "serial", STR(i->serial));
    if (i->until_s)
        pki_time(&w, "until", i->until_s);
    if (i->revoked_s)
        pki_time(&w, "revoked", i->revoked_s);
    if (i->name && !i->replaced) {
        put_path(p, i, "cert", "cert.pem", &w);
        put_path(p, i, "key", "key.pem", &w);
        put_path(p, i, "cacert", "ca.pem", &w);
        put_path(p, i, "servers", "servers.pem", &w);
    }
    json_begin_array(&w, "hosts");
    for (size_t k = 0; k < t.names.n; k++)
        json_put_value(&w, NULL, STR(t.names.v[k].text));
    json_finish(&w);
}

/* ---- list ---- */

/* Return the certificate to show for a machine, or NULL. This is normally the machine's client
 * certificate. If the client certificate is missing or revoked, prefer m->issuer, the intermediate
 * CA with which a member renews its own certificates. */
static const struct issued *machine_certificate(const struct machine *m)
{
    return m->client && (!m->client->revoked_s || !m->issuer) ? m->client : m->issuer;
}

static const char *machine_state(const struct pki *p, const struct machine *m)
{
    const struct issued *i = machine_certificate(m);
    return m->revoked                               ? "revoked"
           : i && i->until_s <= p->now_s            ? "expired"
           : i && ca_issuer_of(&p->a, i)->retired   ? "retired"
           : m->adopted                             ? "adopted"
           : i && i->key->note.missed && !m->issuer ? "locked-out"
                                                    : "good";
}

static const char *ca_state(const struct pki *p, const struct ca *ca)
{
    return ca->retired ? "retired" : ca->until_s <= p->now_s ? "expired" : "good";
}

void pki_machines_json(const struct pki *p, struct machines list, const char *name,
                       struct json_writer *w)
{
    json_begin_array(w, name);
    for (size_t k = 0; k < list.n; k++) {
        const struct machine *m = &list.v[k];
        const struct issued *i = machine_certificate(m);
        json_begin_object(w, NULL);
        JSON_PUT(w, "id", STR(m->id), "state", STR(machine_state(p, m)), "user", STR(m->user),
                 "member", STR(m->member), "from", STR(m->from), "inviter", STR(m->inviter), "root",
                 BOOL(m->root));
        if (m->member_id)
            JSON_PUT(w, "member_id", HEX64(m->member_id));
        if (i) {
            JSON_PUT(w, "serial", STR(i->serial));
            pki_time(w, "until", i->until_s);
        }
        json_end(w);
    }
    json_end(w);
}

/* List the machines that have joined the cluster. If `moat init` did not create this CA, return an
 * empty list. `pki list` then shows the members' intermediate CAs as ordinary certificates. */
static struct machines list_machines(const struct pki *p, struct arena *arena)
{
    return ca_find(&p->a, MACHINE_ATTENDANT) ? machines_list(&p->a, arena) : (struct machines){0};
}

static void add_row(struct text_table *b, int64_t until_s, const char *state, const char *profile,
                    const char *name, const struct machine *m)
{
    char day[EVENT_TIME_LEN + 1];
    event_time(until_s, day);
    buf_printf(table_cell(b), "%.10s", until_s ? day : "-");
    buf_append_str(table_cell(b), state);
    buf_append_str(table_cell(b), profile);
    buf_append_str(table_cell(b), name);
    if (b->columns == CERTIFICATE_COLUMNS)
        return;
    buf_append_str(table_cell(b), m ? m->id : "-");
    struct buf *from = table_cell(b);
    text_append_shown(slice_str(!m ? "-" : *m->from ? m->from : "unknown"), from);
    if (m && *m->member && *m->user)
        buf_printf(from, ", user %s%s", m->user,
                   m->client->revoked_s && !m->revoked ? " (revoked)"
                   : m->client->key->note.missed       ? " (locked out)"
                                                       : "");
    if (m && m->root)
        buf_append_str(from, ", with --root");
    if (m && *m->inviter)
        buf_printf(from, ", invited by %s", m->inviter);
}

static bool is_certificate(const struct issued *i)
{
    return !ca_key_is_entry(i) && !ca_login_is_entry(i);
}

/* Return whether `pki list` shows the certificate by default. Certificates in join tokens are
 * omitted; `moat invite --list` shows them. */
static bool is_listed(const struct issued *i)
{
    return i->name && !i->replaced && strcmp(i->profile, RULES_INVITATION) != 0;
}

/* Add a table row for each certificate. The days left are not shown for short-lived certificates,
 * which are always close to expiry. */
static void add_rows(const struct pki *p, const struct issued_list *list, struct machines machines,
                     bool all, struct text_table *box, struct buf *warnings)
{
    for (size_t i = 0; i < list->n; i++) {
        const struct issued *is = &list->v[i];
        bool shown = all || (is->key && is->key->newest == is->order);
        const struct machine *m = shown ? machines_with_key(machines, is->key) : NULL;
        bool current = m ? is == machine_certificate(m) : is_listed(is);
        int64_t days = (is->until_s - p->now_s) / DAY_S;
        char left[32];
        if (all ? !is_certificate(is) : !current)
            continue;
        const char *state = m && current ? machine_state(p, m) : pki_state(p, is);
        const struct issued *named = m && m->issuer && !all ? m->issuer : is;
        bool soon = days < SOON_DAYS && is->until_s - is->at_s >= SOON_DAYS * (int64_t)DAY_S;
        snprintf(left, sizeof(left), "%" PRId64 " days left", days);
        add_row(box, is->until_s, soon && strcmp(state, "good") == 0 ? left : state,
                is->name ? named->profile : "-", is->name ? named->name : is->serial, m);
        if (current && list == &p->a.issued && strcmp(state, "expired") == 0)
            buf_printf(warnings,
                       "moat: warning: the certificate of %s has expired. If it is still needed, "
                       "run: moat %s %s%s\n",
                       is->name, m && is == m->client ? "invite --user" : "pki renew", is->name,
                       m && m->root ? " --root" : "");
    }
}

static void list_for_people(const struct pki *p, bool all)
{
    static const char *const head[] = {"until", "state", "profile", "name", "machine", "from"};
    AUTO(arena_fini) struct arena arena = {0};
    const struct machines machines = list_machines(p, &arena);
    struct buf out = {0};
    struct buf warnings = {0};
    struct text_table box;
    table_init(&box, head, machines.n > 0 ? ARRAY_LEN(head) : CERTIFICATE_COLUMNS);
    for (size_t i = 0; i < p->a.cas_n; i++)
        add_row(&box, p->a.cas[i].until_s, ca_state(p, &p->a.cas[i]), "ca", p->a.cas[i].id, NULL);
    for (enum ssh_cert_kind k = SSH_CERT_USER; k < SSH_CERT_KINDS; k++)
        if (p->a.ssh_cas[k])
            add_row(&box, 0, "good", "ca", ca_ssh_ids[k], NULL);
    add_rows(p, &p->a.issued, machines, all, &box, &warnings);
    add_rows(p, &p->a.ssh, machines, all, &box, &warnings);
    table_columns(&box, &out);
    table_fini(&box);
    cli_print(&out, stdout);
    fflush(stdout);
    cli_print(&warnings, stderr);
}

static void list_for_scripts(const struct pki *p, bool all)
{
    struct buf out = {0};
    struct json_writer w = json_begin(&out, JSON_PROTO);
    json_begin_array(&w, "cas");
    for (size_t i = 0; i < p->a.cas_n; i++) {
        json_begin_object(&w, NULL);
        JSON_PUT(&w, "ca", STR(p->a.cas[i].id), "state", STR(ca_state(p, &p->a.cas[i])));
        pki_time(&w, "until", p->a.cas[i].until_s);
        json_end(&w);
    }
    json_end(&w);
    AUTO(arena_fini) struct arena arena = {0};
    pki_machines_json(p, list_machines(p, &arena), "machines", &w);
    json_begin_array(&w, "issued");
    for (size_t i = 0; i < p->a.issued.n; i++)
        if (all ? is_certificate(&p->a.issued.v[i]) : is_listed(&p->a.issued.v[i]))
            pki_issued_json(p, &p->a.issued.v[i], json_next(&w, NULL));
    json_end(&w);
    json_begin_array(&w, "ssh");
    for (size_t i = 0; i < p->a.ssh.n; i++)
        if (p->a.ssh.v[i].name && (all || !p->a.ssh.v[i].replaced))
            pki_ssh_json(p, &p->a.ssh.v[i], NULL, json_next(&w, NULL));
    json_finish_line(&w);
    cli_print(&out, stdout);
}

int moat_pki_list(struct cli *cli)
{
    bool all = flag_bool(&cli->flags, "all");
    struct pki p;
    int status = 0;
    if (!pki_begin(&p, cli, 0, 0, &status))
        return status;
    enum rc rc = pki_open(&p, CHAIN_LOG_READ);
    if (rc == RC_OK && p.json)
        list_for_scripts(&p, all);
    else if (rc == RC_OK)
        list_for_people(&p, all);
    return pki_end(&p, rc);
}

/* ---- inspect ---- */

static void append_list(const char *title, const struct pki_list *list, struct buf *out)
{
    buf_append_str(out, list->n ? title : "");
    for (size_t i = 0; i < list->n; i++)
        buf_printf(out, "%s%s", i ? ", " : "", list->v[i].text);
    buf_append_str(out, list->n ? "\n" : "");
}

static void print_all_of(const struct pki *p, const struct issued *i)
{
    AUTO(pki_template_fini) struct pki_template t = {0};
    (void)issue_read_template(i, &t);
    struct buf out = {0};
    char from[EVENT_TIME_LEN + 1];
    char until[EVENT_TIME_LEN + 1];
    event_time(t.life.from_s, from);
    event_time(i->until_s, until);
    buf_printf(&out, "name     %s\nstate    %s\nprofile  %s\n", i->name, pki_state(p, i),
               i->profile);
    append_list("hosts    ", &t.names, &out);
    buf_printf(&out, "use      %s%s%s\n", t.usages & TO(PKI_SERVER_AUTH) ? "server" : "",
               (t.usages & TO(PKI_SERVER_AUTH)) && (t.usages & TO(PKI_CLIENT_AUTH)) ? ", " : "",
               t.usages & TO(PKI_CLIENT_AUTH) ? "client" : "");
    buf_printf(&out, "from     %s\nuntil    %s\nserial   %s\nca       %s\nfiles    %s/issued/%s\n",
               from, until, i->serial, i->ca, p->dir, i->name);
    cli_print(&out, stdout);
}

static void print_ca(const struct pki *p, const struct ca *ca)
{
    AUTO(pki_template_fini) struct pki_template t = {0};
    (void)!pki_cert_template(ca->chain.v[0], &t, NULL);
    const char *name = pki_list_find(&t.subject, PKI_COMMON_NAME);
    struct buf out = {0};
    if (p->json) {
        struct json_writer w = json_begin(&out, JSON_PROTO);
        JSON_PUT(&w, "ca", STR(ca->id), "name", STR(name ? name : ""));
        pki_time(&w, "until", ca->until_s);
        pki_time(&w, "crl-until", ca->crl_until_s);
        JSON_PUT(&w, "crl-number", U64(ca->crl_number));
        json_finish_line(&w);
    } else {
        char until[EVENT_TIME_LEN + 1];
        event_time(ca->until_s, until);
        buf_printf(&out, "ca       %s\nname     %s\nuntil    %s\n", ca->id, name ? name : "",
                   until);
        append_list("permits  ", &t.permitted, &out);
        event_time(ca->crl_until_s, until);
        buf_printf(&out, "crl      number %" PRIu64 ", until %s\nfiles    %s/ca/%s\n",
                   ca->crl_number, until, p->dir, ca->id);
    }
    cli_print(&out, stdout);
}

static void print_issued(const struct pki *p, const struct issued *i)
{
    struct buf out = {0};
    if (!p->json) {
        print_all_of(p, i);
        return;
    }
    pki_issued_json(p, i, &out);
    buf_append_u8(&out, '\n');
    cli_print(&out, stdout);
}

static void print_ssh_ca(const struct pki *p, enum ssh_cert_kind kind)
{
    const char *id = ca_ssh_ids[kind];
    const char *key = p->a.ssh_cas[kind];
    AUTO(mem_free_at) char *line = mem_printf("%.*s", (int)strcspn(key, "\n"), key);
    struct buf out = {0};
    if (p->json) {
        JSON_WRITE(&out, JSON_PROTO, "ca", STR(id), "key", STR(line));
        buf_append_u8(&out, '\n');
    } else {
        buf_printf(&out, "ca       %s\nkey      %s\nfiles    %s/ca/%s\n", id, line, p->dir, id);
    }
    cli_print(&out, stdout);
}

/* Print the SSH certificate or SSH CA with this name. Returns false if there is none. */
static bool print_ssh(const struct pki *p, const char *name)
{
    const struct issued *is = issued_find(&p->a.ssh, name);
    struct buf out = {0};
    for (enum ssh_cert_kind k = SSH_CERT_USER; k < SSH_CERT_KINDS && !is; k++) {
        if (p->a.ssh_cas[k] && strcmp(ca_ssh_ids[k], name) == 0) {
            print_ssh_ca(p, k);
            return true;
        }
    }
    if (!is)
        return false;
    if (p->json)
        pki_ssh_json(p, is, NULL, &out);
    else
        pki_ssh_text(p, is, &out);
    buf_append_u8(&out, '\n');
    cli_print(&out, stdout);
    return true;
}

int moat_pki_inspect(struct cli *cli)
{
    const char *name = cli->args.n > 0 ? cli->args.v[0] : "";
    const struct issued *is = NULL;
    const struct ca *ca = NULL;
    struct pki p;
    int status = 0;
    if (!pki_begin(&p, cli, 1, 1, &status))
        return status;
    enum rc rc = pki_open(&p, CHAIN_LOG_READ);
    if (rc == RC_OK)
        is = ca_find(&p.a, name);
    for (size_t i = 0; i < p.a.cas_n && !is; i++)
        if (strcmp(p.a.cas[i].id, name) == 0)
            ca = &p.a.cas[i];
    if (is)
        print_issued(&p, is);
    else if (ca)
        print_ca(&p, ca);
    else if (rc == RC_OK && !print_ssh(&p, name))
        rc =
            err_set(&p.err, RC_NOT_FOUND,
                    "no certificate was issued for %s: run `moat pki list` to see all names", name);
    return pki_end(&p, rc);
}
