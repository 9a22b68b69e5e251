/* rotate_cluster - `moat pki rotate-ca --recovery-key`, which rotates a cluster's CA automatically,
 * and the status output for such a rotation. */
#include "cmd/pki/pki.h"
#include "core/base/mem.h"
#include "core/cli/prompt.h"
#include "core/text/shell_quote.h"
#include "pki/trust/bundle.h"
#include "setup/attendant/rotation.h"

#include <stdio.h>

struct view {
    struct arena arena;
    struct rotation_file file;
    struct rotation_clients clients;
    struct rotation_clients before; /* the clients when the command began */
    bool changed;
};

static const struct {
    const char *json;
    const char *heading;
} groups[ROTATION_FATES] = {
    [ROTATION_READY] = {"confirmed"},
    [ROTATION_UNCONFIRMED] =
        {"unconfirmed", "These machines get new certificates, and must confirm the new CAs with\n"
                        "`moat join --renew` (a machine with moat 0.3.0 needs an upgrade first):"},
    [ROTATION_BY_HAND] =
        {"issued_by_hand",
         "These certificates were issued by hand, so the rotation finishes only with --force. In "
         "the grace\nperiod, run `moat pki renew NAME --new-key`, and install the files in "
         "issued/NAME:"},
    [ROTATION_ADOPTED] = {"not_renewed", "These machines were adopted from the cluster. They lose "
                                         "access unless you add --keep ID:"},
    [ROTATION_MISSED] =
        {"locked_out", "These machines are locked out, because --force finished a rotation without "
                       "them. Enrol them\nagain with `moat invite --user NAME`:"},
};

bool pki_rotation_is_automatic(const struct pki *p)
{
    static const char *const flags[] = {"recovery-key", "grace", "keep", "force", "yes"};
    AUTO(arena_fini) struct arena arena = {0};
    struct rotation_file f;
    for (size_t i = 0; i < ARRAY_LEN(flags); i++)
        if (flag_changed(&p->cli->flags, flags[i]))
            return true;
    return rotation_file_read(p->dir, &arena, &f, NULL) == RC_CORRUPT || f.phase != ROTATION_NONE;
}

static enum rc look(struct pki *p, struct view *v)
{
    ca_close(&p->a);
    enum rc rc = rotation_file_read(p->dir, &v->arena, &v->file, &p->err);
    if (rc == RC_OK)
        rc = pki_open(p, CHAIN_LOG_READ);
    if (rc == RC_OK)
        v->clients = rotation_list(&p->a, &v->file, pki_texts(p->cli, "keep"), &v->arena);
    return rc;
}

/* ---- Output ---- */

/* Print the clients whose state in the CA rotation is `fate`, such as ready or unconfirmed. If
 * `heading` is NULL, use the default heading from `groups`. */
static void print_group(const struct rotation_clients *list, enum rotation_fate fate,
                        const char *heading, FILE *to)
{
    if (list->count[fate] > 0)
        fprintf(to, "%s\n", heading ? heading : groups[fate].heading);
    for (const struct rotation_client *c = list->v; c && c < list->v + list->n; c++) {
        if (c->fate != fate)
            continue;
        fprintf(to, "  %-8s  %-20s  %s\n", *c->id ? c->id : "-", c->user, *c->from ? c->from : "-");
        for (size_t k = 0; k < c->connected.n; k++)
            fprintf(to, "    a program at %s is connected with the old certificate: %s\n",
                    c->connected.v[k],
                    c->confirmed ? "restart it with the renewed files"
                                 : "renew, and then restart it");
    }
}

static void print_keep_command(const struct pki *p, const struct rotation_clients *list, FILE *to)
{
    static const char *const repeated[] = {"dir", "passphrase-file", "recovery-key"};
    const char *separator = " --keep ";
    fputs("To keep them, delete the IDs that you do not know from this command, and run it:\n  "
          "moat pki rotate-ca",
          to);
    for (size_t i = 0; i < ARRAY_LEN(repeated); i++) {
        const char *value = flag_given(&p->cli->flags, repeated[i]);
        AUTO(mem_free_at) char *word = value ? shell_word(value) : NULL;
        if (word)
            fprintf(to, " --%s %s", repeated[i], word);
    }
    for (const struct rotation_client *c = list->v; c && c < list->v + list->n; c++)
        if (c->fate == ROTATION_ADOPTED || texts_contain(pki_texts(p->cli, "keep"), c->id)) {
            fprintf(to, "%s%s", separator, c->id);
            separator = ",";
        }
    fputs("\n", to);
}

static void print_clients(const struct pki *p, const struct view *v, FILE *to)
{
    const struct rotation_clients *list = &v->clients;
    print_group(list, ROTATION_UNCONFIRMED,
                v->file.phase <= ROTATION_PREPARE ? "These machines keep their access:" : NULL, to);
    print_group(list, ROTATION_BY_HAND, NULL, to);
    print_group(list, ROTATION_MISSED, NULL, to);
    print_group(list, ROTATION_ADOPTED, NULL, to);
    if (list->count[ROTATION_ADOPTED] > 0)
        print_keep_command(p, list, to);
}

static void write_client(struct json_writer *w, const struct rotation_client *c)
{
    json_begin_object(w, NULL);
    JSON_PUT(w, "id", STR(c->id), "user", STR(c->user), "from", STR(c->from));
    if (c->connected.n > 0) {
        json_begin_array(w, "connected_from");
        for (size_t k = 0; k < c->connected.n; k++)
            json_put_value(w, NULL, STR(c->connected.v[k]));
        json_end(w);
    }
    json_end(w);
}

static void print_json(const struct pki *p, const struct view *v)
{
    const struct rotation_file *f = &v->file;
    const struct rotation_clients *list = &v->clients;
    struct buf out = {0};
    struct json_writer w = json_begin(&out, JSON_PROTO);
    JSON_PUT(&w, "changed", BOOL(v->changed), "phase", STR(rotation_phases[f->phase]), "signs",
             STR(ca_signer(&p->a, CA_ROLE_TLS)->id), "waits_for", STR(f->waits_for), "force",
             BOOL(f->force));
    if (f->reissued_s > 0)
        pki_time(&w, "grace_until", f->reissued_s + f->grace_s);
    for (enum rotation_fate fate = 0; fate < ROTATION_FATES; fate++) {
        json_begin_array(&w, groups[fate].json);
        for (const struct rotation_client *c = list->v; c && c < list->v + list->n; c++)
            if (c->fate == fate && (f->phase != ROTATION_NONE || fate == ROTATION_MISSED))
                write_client(&w, c);
        json_end(&w);
    }
    json_finish_line(&w);
    cli_print(&out, stdout);
}

static void print_text(const struct pki *p, const struct view *v)
{
    const struct rotation_file *f = &v->file;
    if (f->phase == ROTATION_NONE) {
        puts(v->changed ? "The rotation has finished, and the old CAs are no longer "
                          "trusted.\n" ROTATION_NEW_SNAPSHOT
             : rotation_is_recent(&p->a)
                 ? "Nothing was changed, because a rotation has finished in the last ten "
                   "minutes. To "
                   "replace the CAs\nonce more, for example after a theft, add --again."
                 : "No rotation is running.");
        print_group(&v->clients, ROTATION_MISSED, NULL, stdout);
        print_group(&v->before, ROTATION_ADOPTED,
                    "These machines were not kept, and are locked out:", stdout);
        print_group(
            &v->before, ROTATION_BY_HAND,
            "These certificates were issued by hand, and work only if you have replaced them:",
            stdout);
        return;
    }
    printf("The rotation is in the phase \"%s\"%s%s.\n", rotation_phases[f->phase],
           *f->waits_for ? ". It waits, because " : "", f->waits_for);
    print_clients(p, v, stdout);
    puts("The old CAs are still trusted until the rotation has finished. Then save a "
         "new\nsnapshot, because restoring an earlier one brings the old CAs back.");
    if (f->phase == ROTATION_CLIENTS)
        puts("After a client has renewed, restart its programs that read their certificates only "
             "once.\n"
             "To finish now, and lock out the clients that have not confirmed, run:\n"
             "  moat pki rotate-ca --grace 0 --force");
    puts("A running attendant continues by itself; without one, repeat the command that began "
         "the\nrotation. To see the progress, run: moat pki rotate-ca --status");
}

static void on_event(void *arg, const struct attendant_event *e)
{
    const struct pki *p = arg;
    if (e->kind == ATTENDANT_PROGRESS)
        fprintf(p->json ? stderr : stdout, "%s\n", e->text);
    fflush(stdout);
}

/* ---- Starting or continuing a rotation ---- */

static enum rc check_key(struct pki *p, struct view *v, const struct recovery_key *key)
{
    struct trust_bundle pin;
    enum rc rc = trust_read(p->dir, &v->arena, &pin, &p->err);
    if (rc == RC_OK && !pin.pem)
        return err_set(
            &p->err, RC_NOT_FOUND,
            "this cluster has no recovery key yet. First run: moat pki seal --recovery-key FILE");
    return rc == RC_OK ? trust_check_key(&pin, key, &p->err) : rc;
}

static enum rc confirm(struct pki *p, struct view *v, const struct rotation_options *opt)
{
    if (!opt->key)
        return err_set(&p->err, RC_INVALID,
                       "no rotation is running. To begin one, add --recovery-key FILE");
    print_clients(p, v, p->json ? stderr : stdout);
    fflush(stdout);
    if (flag_bool(&p->cli->flags, "yes") || prompt_confirm("Replace both CAs?") == RC_OK)
        return RC_OK;
    return err_set(&p->err, RC_CANCELED,
                   "nothing was changed, because the rotation was not confirmed: repeat the "
                   "command with --yes");
}

static enum rc rotate(struct pki *p, struct view *v, const struct recovery_key *key)
{
    const struct flag_values *flags = &p->cli->flags;
    const unsigned before = v->file.phase;
    const struct rotation_options opt = {
        .key = key,
        .begin = before == ROTATION_NONE,
        .grace_s = flag_changed(flags, "grace") ? pki_seconds(p->cli, "grace") : -1,
        .force = flag_bool(flags, "force"),
        .keep = pki_texts(p->cli, "keep")};
    struct attendant *a = NULL;
    if (before != ROTATION_NONE && !key && opt.grace_s < 0 && !opt.force && opt.keep.n == 0)
        return err_set(&p->err, RC_EXISTS,
                       "an automatic rotation is running, so no step can be done by hand. To see "
                       "its progress, run: moat pki rotate-ca --status");
    enum rc rc = key ? check_key(p, v, key) : RC_OK;
    if (before == ROTATION_NONE && rotation_is_recent(&p->a) && !flag_bool(flags, "again"))
        return rc;
    if (rc == RC_OK && before <= ROTATION_PREPARE)
        rc = confirm(p, v, &opt);
    else if (rc == RC_OK && key)
        fputs(
            "Continuing the running rotation. If the CA was stolen after this rotation began, the "
            "thief has\nthe new keys too: let it finish, and then rotate with --again.\n",
            stderr);
    v->before = v->clients;
    ca_close(&p->a);
    if (rc == RC_OK)
        rc = pki_ask_passphrase_if_needed(p);
    const struct attendant_options attend = {.dir = p->dir,
                                             .passphrase = (const char *)p->passphrase.p,
                                             .stop_fd = -1,
                                             .report = on_event,
                                             .arg = p};
    if (rc == RC_OK)
        rc = attendant_new(&attend, &a, &p->err);
    if (rc == RC_OK)
        rc = rotation_run(a, &opt, &v->changed, &p->err);
    attendant_free(a);
    if (rc == RC_OK)
        rc = look(p, v);
    v->changed = v->changed || v->file.phase != before;
    return rc;
}

int pki_rotate_cluster(struct pki *p)
{
    const struct flag_values *flags = &p->cli->flags;
    const char *path = flag_given(flags, "recovery-key");
    AUTO(recovery_key_fini) struct recovery_key key = {0};
    struct view v = {0};
    enum rc rc = pki_require_cluster_ca(p, "dir");
    if (path && (flag_changed(flags, "members") || flag_changed(flags, "endpoints")))
        rc = err_set(&p->err, RC_INVALID,
                     "--recovery-key rotates both CAs and finds the members itself: omit --members "
                     "and --endpoints");
    if (pki_seconds(p->cli, "grace") < 0)
        rc = err_set(&p->err, RC_INVALID, "--grace must not be negative");
    if (rc == RC_OK && path)
        rc = recovery_key_read(path, &key, &p->err);
    if (rc == RC_OK)
        rc = look(p, &v);
    if (rc == RC_OK && !flag_bool(flags, "status"))
        rc = rotate(p, &v, path ? &key : NULL);
    if (rc == RC_OK)
        (p->json ? print_json : print_text)(p, &v);
    arena_fini(&v.arena);
    return pki_end(p, rc);
}
