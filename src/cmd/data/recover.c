/* recover - `moat recover`, which restores service after a cluster has permanently lost its quorum.
 * Each surviving member writes a report, the reports are compared, and the member with the newest
 * data continues as a new cluster. */
#include "server/datadir/recover.h"

#include "cmd/common/cmd.h"
#include "cmd/data/recover_owner.h"
#include "core/base/mem.h"
#include "core/base/text.h"
#include "core/cli/table.h"
#include "core/os/atomic_file.h"
#include "core/text/outbound.h"
#include "core/text/shell_quote.h"
#include "doctor/machine/local_member.h"
#include "server/datadir/recover_reports.h"
#include "server/datadir/restore.h"
#include "setup/profile/places.h"
#include "setup/service/systemd.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static int fail(const struct err *err, enum rc rc)
{
    return cli_fail(1, "%s", err->text[0] ? err->text : rc_text(rc));
}

/* ---- The local member ---- */

static enum rc stop_service(const char *unit, struct err *err)
{
    struct setup s = {0};
    enum rc rc = systemd_run(&s, ARGV("stop", unit));
    arena_fini(&s.arena);
    return rc == RC_OK ? rc : err_set(err, rc, "%s", s.err.text);
}

/* What the command does besides creating the report. */
enum report_mode { REPORT_ONLY, REPORT_AFTER_STOP, REPORT_THEN_PROMPT };

/* Create the recovery report, which describes the local member's data. If run as root, this
 * function also switches the process to the account that owns the data. */
static enum rc report_local(const struct cli *cli, enum report_mode mode, struct local_member *m,
                            struct arena *arena, struct pb_recover_report *out, struct err *err)
{
    struct account owner = {0};
    struct err why = {0};
    enum rc rc = local_member_find(flag_string(&cli->flags, "data-dir"),
                                   flag_string(&cli->flags, "wal-dir"), m, err);
    if (rc == RC_OK)
        rc = recover_find_owner(m, &owner, err);
    if (rc == RC_OK && mode == REPORT_AFTER_STOP && *m->unit)
        rc = stop_service(m->unit, err);
    if (rc == RC_OK)
        rc = recover_become_owner(&owner, m, mode == REPORT_THEN_PROMPT, err);
    if (rc != RC_OK)
        return rc;
    rc = recover_report(&(struct recover_place){m->data_dir, m->wal_dir}, arena, out, &why);
    if (rc == RC_LOCKED)
        return err_set(err, rc, "%s is in use by another process: stop the member first%s%s",
                       m->data_dir, *m->unit ? ", with: systemctl stop " : "", m->unit);
    return rc == RC_OK ? rc : err_set(err, rc, "%s", why.text);
}

/* ---- Formatting members ---- */

static void append_shown(struct slice text, struct buf *out)
{
    char shown[TEXT_QUOTED_MAX];
    text_show(text, shown, sizeof(shown));
    buf_append_str(out, shown);
}

static const struct pb_member *find_member(const struct pb_recover_report *r, uint64_t id)
{
    for (size_t i = 0; i < r->members_n; i++)
        if (r->members[i].id == id)
            return &r->members[i];
    return NULL;
}

static void append_urls(const struct pb_member *m, struct buf *out)
{
    for (size_t i = 0; m && i < m->peer_urls_n; i++) {
        buf_append_str(out, i ? "," : "");
        append_shown(m->peer_urls[i], out);
    }
}

/* Append the member as "m1 (8e9e05c52164694d)", or only its ID if it has no name yet. */
static void append_member(const struct pb_recover_report *r, uint64_t id, struct buf *out)
{
    const struct pb_member *m = find_member(r, id);
    if (m && m->name.n > 0) {
        append_shown(m->name, out);
        buf_printf(out, " (%" PRIx64 ")", id);
    } else {
        buf_printf(out, "%" PRIx64, id);
    }
}

static void append_time(struct slice when, struct buf *out)
{
    if (when.n > 0)
        append_shown(when, out);
    else
        buf_append_str(out, "unknown");
}

/* ---- recover report ---- */

static bool votes(const struct pb_recover_report *r, uint64_t id)
{
    for (size_t i = 0; i < r->voters_n; i++)
        if (r->voters[i] == id)
            return true;
    return false;
}

static void describe(const struct pb_recover_report *r, struct buf *out)
{
    static const char *const head[] = {"member", "name", "votes", "peer_URLs"};
    struct text_table b;
    buf_append_str(out, "member:       ");
    append_member(r, r->member_id, out);
    buf_printf(out, "\ncluster:      %" PRIx64 "\nlast entry:   %" PRIu64 " of term %" PRIu64,
               r->cluster_id, r->last_index, r->last_term);
    buf_printf(out, "\nstored:       revision %" PRId64 ", entry %" PRIu64 "\nlast change:  ",
               r->revision, r->applied_index);
    append_time(r->applied_at, out);
    buf_append_str(out, "\n\n");
    table_init(&b, head, ARRAY_LEN(head));
    for (size_t i = 0; i < r->members_n; i++) {
        const struct pb_member *m = &r->members[i];
        buf_printf(table_cell(&b), "%" PRIx64, m->id);
        append_shown(m->name, table_cell(&b));
        buf_append_str(table_cell(&b), votes(r, m->id) ? "yes" : "no");
        append_urls(m, table_cell(&b));
    }
    table_columns(&b, out);
    table_fini(&b);
}

int moat_recover_report(struct cli *cli)
{
    AUTO(local_member_fini) struct local_member local = {0};
    struct pb_recover_report r;
    struct arena arena = {0};
    struct buf out = {0};
    struct err err = {0};
    bool json;
    if (cli->args.n > 0)
        return cli_usage_error(cli, "accepts 0 arg(s), received %zu", cli->args.n);
    if (!cmd_wants_json(cli, &json))
        return 2;
    enum rc rc = report_local(cli, flag_bool(&cli->flags, "stop") ? REPORT_AFTER_STOP : REPORT_ONLY,
                              &local, &arena, &r, &err);
    if (rc == RC_OK && json)
        recover_reports_write(&r, &out);
    else if (rc == RC_OK)
        describe(&r, &out);
    arena_fini(&arena);
    cli_print(&out, stdout);
    return rc == RC_OK ? 0 : fail(&err, rc);
}

/* ---- recover compare ---- */

static enum rc read_file(const char *path, struct arena *arena, struct pb_recover_report *out,
                         struct err *err)
{
    AUTO(buf_fini) struct buf text = {0};
    struct err why = {0};
    enum rc rc = atomic_file_read(path, &text, err);
    if (rc != RC_OK)
        return rc;
    rc = recover_reports_read(buf_slice(&text), arena, out, &why);
    return rc == RC_OK ? rc : err_set(err, rc, "%s: %s", path, why.text);
}

struct reports {
    struct arena arena;
    struct pb_recover_report v[REPORTS_MAX];
    size_t n;
    struct pb_recover_comparison found;
};

/* Read the report files given on the command line, and append them to `r`. */
static enum rc read_files(const struct cli *cli, struct reports *r, struct err *err)
{
    enum rc rc = RC_OK;
    for (size_t i = 0; i < cli->args.n && rc == RC_OK; i++) {
        if (r->n == REPORTS_MAX)
            return err_set(err, RC_LIMIT, "too many reports: the limit is %u", REPORTS_MAX);
        rc = read_file(cli->args.v[i], &r->arena, &r->v[r->n], err);
        r->n += rc == RC_OK;
    }
    return rc;
}

static enum rc compare_reports(struct reports *r, struct err *err)
{
    return recover_reports_compare(r->v, r->n, &r->arena, &r->found, err);
}

static const struct pb_recover_report *report_of(const struct reports *r, uint64_t id)
{
    size_t i = 0;
    while (r->v[i].member_id != id)
        i++;
    return &r->v[i];
}

static void append_lack(const struct reports *all, const struct pb_recover_report *r,
                        struct buf *out)
{
    const struct pb_recover_report *newest = report_of(all, all->found.newest);
    if (recover_reports_has_lost_data(r, all->v, all->n))
        buf_append_str(out, "data that this member once had and has lost");
    else if (recover_reports_order(r, newest) == 0)
        buf_append_str(out, "nothing");
    else if (r->last_index < newest->last_index)
        buf_printf(out, "%" PRIu64 " entries", newest->last_index - r->last_index);
    else
        buf_append_str(out, "the log entries of the latest Raft term");
    if (newest->revision > r->revision)
        buf_printf(out, ", %" PRId64 " revisions", newest->revision - r->revision);
}

static void append_table(const struct reports *r, struct buf *out)
{
    static const char *const head[] = {"member",   "name",        "last_term", "last_entry",
                                       "revision", "last_change", "lacks"};
    struct text_table b;
    table_init(&b, head, ARRAY_LEN(head));
    for (size_t i = 0; i < r->n; i++) {
        const struct pb_recover_report *one = &r->v[i];
        buf_printf(table_cell(&b), "%" PRIx64, one->member_id);
        append_shown(one->name, table_cell(&b));
        buf_printf(table_cell(&b), "%" PRIu64, one->last_term);
        buf_printf(table_cell(&b), "%" PRIu64, one->last_index);
        buf_printf(table_cell(&b), "%" PRId64, one->revision);
        append_time(one->applied_at, table_cell(&b));
        append_lack(r, one, table_cell(&b));
    }
    table_columns(&b, out);
    table_fini(&b);
}

/* Advise which members to start first, in case their data directories are copies of different ages.
 * If all members start together, those with older data could form a quorum and elect a leader that
 * lacks the newest data. The advice is therefore to start exactly a quorum, including the member
 * with the newest data. A candidate then needs every vote, and only that member can win. */
static void append_start_order(const struct reports *r, struct buf *out)
{
    const struct pb_recover_comparison *c = &r->found;
    const struct pb_recover_report *newest = report_of(r, c->newest);
    const struct pb_recover_report *first = NULL;
    bool differ = false;
    for (const struct pb_recover_report *one = r->v; one < r->v + r->n; one++) {
        if (!votes(newest, one->member_id) || recover_reports_has_lost_data(one, r->v, r->n))
            continue;
        differ = differ || (first && recover_reports_order(one, first) != 0);
        first = !first || recover_reports_order(one, first) > 0 ? one : first;
    }
    if (!differ || c->reported == c->needed)
        return;
    buf_append_str(out, "If their data directories are copies, first start only ");
    append_member(newest, first->member_id, out);
    buf_printf(out, " and %" PRIu64 " of the others.\nStart the rest when those have a leader.\n",
               c->needed - 1);
}

static void append_take_command(const struct cli *cli, struct buf *out)
{
    buf_printf(out, "    moat recover take%s", flag_bool(&cli->flags, "moved") ? " --moved" : "");
    for (size_t i = 0; i < cli->args.n; i++) {
        const char *slash = strrchr(cli->args.v[i], '/');
        const char *name = slash ? slash + 1 : cli->args.v[i];
        AUTO(mem_free_at) char *word = shell_word(name);
        buf_printf(out, " %s%s", *name == '-' ? "./" : "", word);
    }
    buf_append_u8(out, '\n');
}

static void append_verdict(const struct cli *cli, const struct reports *r, struct buf *out)
{
    const struct pb_recover_comparison *c = &r->found;
    const struct pb_recover_report *newest = report_of(r, c->newest);
    size_t lost = 0;
    for (const struct pb_recover_report *one = r->v; one < r->v + r->n; one++)
        lost += votes(newest, one->member_id) && recover_reports_has_lost_data(one, r->v, r->n);
    buf_printf(out,
               "\n"
               "%" PRIu64 " of %" PRIu64 " voting members reported%s, and a quorum is %" PRIu64
               ".\n",
               c->reported, c->voters, lost > 0 ? " and have lost no data" : "", c->needed);
    if (c->majority && !flag_bool(&cli->flags, "moved")) {
        buf_append_str(
            out, "The cluster has not lost quorum: start these members; no recovery is needed.\n");
        append_start_order(r, out);
        buf_append_str(out,
                       "If most of their addresses have changed, add --moved to this command.\n");
        return;
    }
    for (size_t i = 0; i < c->missing_n; i++) {
        buf_append_str(out, i ? ", " : "Members that have no report or have lost data: ");
        append_member(newest, c->missing[i], out);
    }
    if (c->missing_n > 0)
        buf_append_str(out, ".\n");
    if (c->missing_n > lost)
        buf_append_str(out, "A member without a report may have newer data. If its disk exists, "
                            "add its report.\n");
    buf_append_str(
        out, "If a member has run since its recovery report was written, write a new report.\n"
             "Last change committed by a quorum: ");
    append_time(c->agreed_at, out);
    buf_append_str(out, ".\n"
                        "The most up-to-date member is ");
    append_member(newest, c->newest, out);
    buf_append_str(out, ". Copy the reports to that member, and run this there:\n\n");
    append_take_command(cli, out);
}

int moat_recover_compare(struct cli *cli)
{
    struct reports *r = mem_zalloc(sizeof(*r));
    struct buf out = {0};
    struct err err = {0};
    bool json;
    int status = 2;
    enum rc rc = RC_OK;
    if (cli->args.n == 0) {
        status = cli_usage_error(
            cli, "specify the report files written by `moat recover report -w json`");
    } else if (cmd_wants_json(cli, &json)) {
        rc = read_files(cli, r, &err);
        if (rc == RC_OK)
            rc = compare_reports(r, &err);
        if (rc == RC_OK && json) {
            recover_reports_write_comparison(&r->found, &out);
        } else if (rc == RC_OK) {
            append_table(r, &out);
            append_verdict(cli, r, &out);
        }
        if (rc == RC_OK)
            cli_print(&out, stdout);
        status = rc == RC_OK ? 0 : fail(&err, rc);
    }
    arena_fini(&r->arena);
    free(r);
    return status;
}

/* ---- recover take ---- */

/* Append the reason why `moat recover take` should not run on this member, if there is one. */
static void append_objection(const struct reports *r, bool moved, struct buf *out)
{
    const struct pb_recover_comparison *c = &r->found;
    const struct pb_recover_report *newest = report_of(r, c->newest);
    if (c->majority && c->voters == 1)
        buf_append_str(out, "this member is already the only voting member, so start it normally");
    else if (c->majority && !moved)
        buf_printf(out,
                   "%" PRIu64 " of %" PRIu64
                   " voting members survive and form a quorum, so start them normally",
                   c->reported, c->voters);
    else if (recover_reports_order(&r->v[0], newest) < 0) {
        append_member(newest, newest->member_id, out);
        buf_append_str(out, " is more up to date, so run this command on that member");
    }
}

static bool confirm_takeover(const struct reports *r)
{
    const struct pb_recover_report *own = &r->v[0];
    struct buf text = {0};
    char answer[8] = "";
    buf_append_str(&text, "This makes ");
    append_member(own, own->member_id, &text);
    buf_append_str(&text, " the only member of a new cluster, and keeps all of its data.\n");
    for (size_t i = 0; i < own->members_n; i++) {
        if (own->members[i].id == own->member_id)
            continue;
        append_member(own, own->members[i].id, &text);
        buf_append_str(&text,
                       " is removed permanently: if it is still running, it stops when it contacts "
                       "this member. Changes that exist only on the removed member are lost.\n");
    }
    buf_append_str(&text, "Continue (yes/no)? ");
    cli_print(&text, stderr);
    return fgets(answer, sizeof(answer), stdin) && strcmp(answer, "yes\n") == 0;
}

static void append_name_word(const struct pb_member *m, struct buf *out)
{
    AUTO(buf_fini) struct buf name = {0};
    buf_append_slice(&name, m->name.n > 0 ? m->name : SLICE_LIT("NAME"));
    buf_append_u8(&name, 0);
    AUTO(mem_free_at) char *word = shell_word((const char *)name.p);
    buf_append_str(out, word);
}

static void print_member_add(const struct pb_member *m, struct buf *out)
{
    buf_append_str(out, "    moat ctl member add ");
    append_name_word(m, out);
    buf_append_str(out, " --peer-urls=");
    append_urls(m, out);
    buf_append_u8(out, '\n');
}

/* Append the `moat invite` command that replaces a member. --replace is omitted for a member that
 * has never started, because it has no name. */
static void print_invite(const struct pb_member *m, struct buf *out)
{
    buf_append_str(out, "    moat invite --member");
    if (m->name.n > 0) {
        buf_append_str(out, " --replace ");
        append_name_word(m, out);
    }
    buf_append_str(out, m->is_learner ? " --standby\n" : "\n");
}

static bool is_outbound(const struct pb_member *m)
{
    return m && outbound_in_urls(m->peer_urls, m->peer_urls_n);
}

static void print_next_steps(const struct pb_recover_report *own, const struct local_member *local,
                             bool moved, struct buf *out)
{
    bool invited = places_has_plan(local->data_dir);
    static const char by_invite[] =
        "Then replace the other members one at a time: run `moat invite` as shown below on the\n"
        "machine with the CA, and run the command that it prints on the member's machine.\n"
        "If the CA's machine is lost, or was another member, first run\n"
        "`moat pki recover --recovery-key FILE` here.\n\n";
    static const char by_file[] =
        "If it already uses --members-file, it serves no clients until the other servers run.\n"
        "Then restart all servers, including this one, with --members-file (ETCD_MEMBERS_FILE)\n"
        "in place of --initial-cluster. The others set their old data aside, and join by\n"
        "themselves. See \"Recover the quorum\" in docs/howto/replace-a-member.md.\n"
        "Without that file, add the other members one at a time.\n";
    /* --members-file excludes --wal-dir. */
    static const char without_file[] = "Then add the other members one at a time.\n";
    static const char by_hand[] =
        "For each member, move its old data away, run `member add` as shown below, and start\n"
        "the member with the settings that the command prints.\n"
        "If a member has a new name or address, change its command. After the first `member add`,\n"
        "the cluster has no quorum until that member starts.\n\n";
    append_member(own, own->member_id, out);
    buf_printf(out, " is the only member of the new cluster %" PRIx64 ". ", own->cluster_id);
    if (moved && !invited)
        buf_append_str(out, "It keeps its old peer URL.\nIf that URL has changed, do not use "
                            "--members-file for the first start. ");
    if (*local->start)
        buf_printf(out, "Start it:\n\n    %s\n\n", local->start);
    else
        buf_append_str(out, "Start it with its usual flags.\n");
    if (moved && !invited)
        buf_printf(out,
                   "If the peer URL has changed, then run this command with the new URL. Use the\n"
                   "other members' new URLs in the steps that follow.\n\n"
                   "    moat ctl member update %" PRIx64 " --peer-urls=URL\n\n",
                   own->member_id);
    if (is_outbound(find_member(own, own->member_id)))
        buf_append_str(
            out,
            "Warning: this is an outbound member, so only clients on its LAN can reach it,\n"
            "and no member can join. Before you add members, forward its ports at the router,\n"
            "and run `moat join --address PUBLIC-ADDRESS --behind-nat` here. That command\n"
            "needs the CA on this machine.\n\n");
    if (own->members_n < 2)
        return;
    if (!invited)
        buf_append_str(out, *local->wal_dir ? without_file : by_file);
    buf_append_str(out, invited ? by_invite : by_hand);
    for (size_t i = 0; i < own->members_n; i++) {
        const struct pb_member *m = &own->members[i];
        if (m->id == own->member_id)
            continue;
        if (invited)
            print_invite(m, out);
        else
            print_member_add(m, out);
    }
    if (invited && !moved)
        buf_append_str(out, "\nIf the new members have new addresses, finally run `moat join "
                            "--renew` on each client.\n");
}

/* r->v[0] is the report that was just created for this member. Discard any other report of this
 * member that was read from a file. */
static void drop_own_files(struct reports *r)
{
    size_t kept = 1;
    for (size_t i = 1; i < r->n; i++)
        if (r->v[i].member_id != r->v[0].member_id)
            r->v[kept++] = r->v[i];
    r->n = kept;
}

/* Return the amount by which to raise the revision, so that clients never see a revision number
 * reused. Returns 0 if this member is known to have every acknowledged write.
 *
 * Each acknowledged write is stored on a quorum, so the member that reports the newest data
 * normally has them all. That is not certain in these cases:
 * - The members that sent no report could form a quorum.
 * - A member has lost data. The others may then be old copies too, and no report would show it.
 * - An interrupted `recover take` is repeated (`again`), and its comparison was not saved. */
static uint64_t choose_bump(const struct cli *cli, const struct reports *r, bool again)
{
    const struct pb_recover_comparison *c = &r->found;
    bool complete = !again && c->missing_n < c->needed &&
                    recover_reports_order(&r->v[0], report_of(r, c->newest)) == 0;
    for (size_t i = 0; i < r->n && complete; i++)
        complete = !recover_reports_has_lost_data(&r->v[i], r->v, r->n);
    return complete || flag_bool(&cli->flags, "keep-revision") ? 0 : RESTORE_BUMP;
}

static int take_over(const struct cli *cli, struct reports *r)
{
    AUTO(local_member_fini) struct local_member local = {0};
    struct err unread = {0};
    struct pb_recover_report *own = &r->v[0];
    struct err err = {0};
    AUTO(buf_fini) struct buf why = {0};
    struct buf out = {0};
    r->n = 1;
    /* Read the report files before calling report_local. That function switches the process to the
     * account that owns the data, and this account may not be allowed to read the files. */
    enum rc reading = read_files(cli, r, &unread);
    enum rc rc = report_local(cli, flag_bool(&cli->flags, "yes") ? REPORT_ONLY : REPORT_THEN_PROMPT,
                              &local, &r->arena, own, &err);
    /* `again` means that an earlier `recover take` was interrupted. The operator confirmed that
     * run, so the checks and the prompt are skipped. */
    bool again = own->left_cluster_id != 0;
    drop_own_files(r);
    if (rc == RC_OK && !again && reading != RC_OK)
        return fail(&unread, reading);
    if (rc == RC_OK && !again)
        rc = compare_reports(r, &err);
    if (rc != RC_OK)
        return fail(&err, rc);
    if (!again)
        append_objection(r, flag_bool(&cli->flags, "moved"), &why);
    if (why.n > 0 && !flag_bool(&cli->flags, "anyway"))
        return cli_fail(1, "nothing was changed: %.*s (or use --anyway to override)", (int)why.n,
                        (const char *)why.p);
    if (!again && !flag_bool(&cli->flags, "yes") && !confirm_takeover(r))
        return cli_fail(1, "not confirmed; nothing was changed");
    uint64_t bump = choose_bump(cli, r, again);
    rc = recover_take(&(struct recover_place){local.data_dir, local.wal_dir, bump}, own, &err);
    if (rc != RC_OK)
        return fail(&err, rc);
    if (bump > 0)
        buf_printf(&out,
                   "Other members may have had later writes, so the revision was raised by %" PRIu64
                   "\nand the history was compacted. No client sees a revision twice.\n",
                   bump);
    print_next_steps(own, &local, flag_bool(&cli->flags, "moved"), &out);
    cli_print(&out, stdout);
    return 0;
}

int moat_recover_take(struct cli *cli)
{
    struct reports *r = mem_zalloc(sizeof(*r));
    int status = take_over(cli, r);
    arena_fini(&r->arena);
    free(r);
    return status;
}
