#include "doctor/cluster/switch_summary.h"

#include "core/base/mem.h"
#include "core/base/text.h"
#include "doctor/cluster/inner.h"
#include "doctor/cluster/questions.h"
#include "etcd/conf/hold.h"
#include "switch/entries/release.h"

#include <inttypes.h>

#define TEXT(s) (int)(s).n, (const char *)(s).p

static const struct {
    const char *name;
    const char *sentence;
} verdicts[] = {
    [SWITCH_IS_FINISHED] = {"finished", "finished; going back requires restoring a snapshot"},
    [SWITCH_IS_UNCHECKED] = {"unchecked", "no obstacle found, but the check is incomplete"},
    [SWITCH_IS_POSSIBLE] = {"possible", "this cluster can be switched to moat"},
    [SWITCH_IS_REFUSED] = {"refused", "this cluster cannot be switched to moat yet"},
    [SWITCH_IS_REVERSIBLE] = {"reversible", "in progress; going back to etcd is possible"},
    [SWITCH_IS_IRREVERSIBLE] = {"irreversible",
                                "the takeover has begun; going back requires restoring a snapshot"},
};

static void conclude(struct switch_summary *s, enum switch_verdict verdict)
{
    if (verdict > s->verdict)
        s->verdict = verdict;
}

PRINTF(2, 3) static void add_line(struct switch_summary *s, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    AUTO(mem_free_at) char *text = mem_vprintf(format, args);
    va_end(args);
    text_append_shown(slice_str(text), &s->details);
    buf_append_u8(&s->details, '\n');
}

static void add_obstacle(struct switch_summary *s, const char *where, const char *why)
{
    if (!*why)
        return;
    s->obstacles++;
    conclude(s, SWITCH_IS_REFUSED);
    add_line(s, "obstacle: %s: %s", where, why);
}

/* ---- Before a member's swap ---- */

/* Return "" if the status of an etcd member shows no obstacle. */
static const char *find_obstacle(const struct survey_server *s, const struct survey_server *other)
{
    const size_t minor_n = strlen("3.x.");
    char version[32];
    WORD(version, "%.*s", TEXT(s->status.version));
    if (strverscmp(version, "3.4") < 0 || strverscmp(version, "3.8") >= 0)
        return "only etcd 3.4 to 3.7 can be switched: use one of these versions, or `moat import`";
    if (!slice_has_prefix(other->status.version, slice_of(version, minor_n)) ||
        (s->status.downgrade_info && s->status.downgrade_info->enabled))
        return "an upgrade or downgrade of etcd is in progress: finish it";
    for (size_t i = 0; i < s->alarms_n; i++)
        if (s->alarms[i].alarm == PB_ALARM_TYPE_CORRUPT)
            return "the CORRUPT alarm is active: replace the damaged member, and disarm the alarm";
    for (size_t i = 0; i < s->alarms_n; i++)
        if (s->alarms[i].alarm == PB_ALARM_TYPE_NOSPACE)
            return "the NOSPACE alarm is active: compact, defragment all members, and disarm it";
    return "";
}

/* A swap takes one member away, and compares the data of the others with the swapped member's. */
static void add_findings(const struct rule_report *report, struct switch_summary *out)
{
    static const char *const ids[] = {"data-differs", "history-conflict", "endpoints-split",
                                      "no-quorum",    "no-leader",        "member-isolated",
                                      "peer-refused"};
    for (size_t i = 0; i < report->n; i++)
        for (size_t k = 0; k < ARRAY_LEN(ids); k++)
            if (strcmp(report->v[i].rule->id, ids[k]) == 0)
                add_obstacle(out, report->v[i].where, report->v[i].cause);
}

static void add_etcd_members(const struct survey_result *r, const struct rule_report *report,
                             struct switch_summary *out)
{
    const struct survey_server *first = NULL;
    for (size_t i = 0; i < r->members_n; i++) {
        const struct survey_server *s = r->members[i].server;
        if (!r->members[i].answered || !*s->release || s->is_moat)
            continue;
        first = first ? first : s;
        conclude(out, SWITCH_IS_UNCHECKED);
        add_obstacle(out, s->url, find_obstacle(s, first));
    }
    if (first && r->reference)
        add_findings(report, out);
    if (first && r->voters_answering < r->voters)
        add_line(out, "warning: a member does not answer; if it is down, %s",
                 r->voters_answering <= r->voters / 2 + 1
                     ? "start it first, or the cluster has no quorum during each swap"
                     : "the takeover will wait for it");
}

static void add_etcd_dir(const struct machine_switch *d, struct switch_summary *out)
{
    conclude(out, SWITCH_IS_POSSIBLE);
    if (*d->data_dir)
        add_line(out, "checked: the data in %s, %s member's settings and TLS files", d->data_dir,
                 d->settings_checked ? "and the" : "but not the");
    add_obstacle(out, "the settings", d->settings_refusal.text);
    add_obstacle(out, "the data", d->data_refusal.text);
    for (size_t i = 0; i < d->differences.n; i++)
        add_line(out, "would differ: %s", d->differences.v[i].text);
    if (d->member_count == 1)
        add_line(out, "warning: a single member takes over at its first start; to be able to put "
                      "etcd back, set " CONF_HOLD_VARIABLE "=true");
}

static bool is_swapped(const struct survey_result *r, uint64_t id)
{
    for (size_t i = 0; r && i < r->servers_n; i++)
        if (r->servers[i].id == id && r->servers[i].is_moat)
            return true;
    return false;
}

/* etcd's learners do not report a hash. */
static bool voters_have_equal_hashes(const struct survey_result *r)
{
    const struct pb_hash_kv_response *first = NULL;
    for (size_t i = 0; r->voters > 1 && i < r->members_n; i++) {
        const struct survey_member *m = &r->members[i];
        if (m->listed->is_learner)
            continue;
        const struct pb_hash_kv_response *hash = m->answered ? m->server->hash : NULL;
        first = first ? first : hash;
        if (!hash || hash->hash != first->hash || hash->compact_revision != first->compact_revision)
            return false;
    }
    return true;
}

static bool is_too_large_to_hash(const struct survey_result *r)
{
    for (size_t i = 0; i < r->members_n; i++) {
        const struct survey_server *s = r->members[i].answered ? r->members[i].server : NULL;
        if (s && !s->hash && !*s->hash_error && s->status.db_size_in_use > QUESTIONS_HASH_BYTES_MAX)
            return true;
    }
    return false;
}

/* Return what remains unknown after a data directory has been checked, or NULL. */
static const char *find_unchecked(const struct survey_result *r, size_t members)
{
    if (r ? !r->reference : members > 1)
        return "the cluster's members and data; start etcd, and give `moat doctor` the endpoints "
               "and credentials that you use with etcdctl";
    if (!r || voters_have_equal_hashes(r))
        return NULL;
    if (is_too_large_to_hash(r))
        return "that all members have the same data, because the database is large; run `moat "
               "doctor` again with " QUESTIONS_HASH_ANY_FLAG ", which lets each member read its "
               "whole database";
    return "that all members have the same data; if all are running and you have the role "
           "root, compare the output of `moat ctl endpoint hashkv --cluster`";
}

/* src/switch/README.md lists the entries with which a client without a login suspends a member. */
static void add_auth_warnings(const struct survey_result *r, struct switch_summary *out)
{
    bool unknown = !r || !r->reference;
    bool ignores_logins = unknown;
    bool skips_auth = unknown;
    bool needs_release = false;
    bool serves_v2 = false;
    for (size_t i = 0; !unknown && i < r->members_n; i++) {
        const struct survey_server *s = r->members[i].answered ? r->members[i].server : NULL;
        if (s && s->is_moat)
            continue;
        const struct release release = release_parse(s ? s->status.version : (struct slice){0});
        ignores_logins |= !release_checks_logins(release);
        skips_auth |= release.minor < 6;
        needs_release |= release.minor < 7;
        serves_v2 |= s && s->serves_v2;
    }
    add_line(out,
             "would differ: with authentication, clients with simple tokens log in again after "
             "each swap. Unlike older etcd releases, moat requires the role moat:compact or "
             "root for `compact`, the role root for `alarm disarm` and `move-leader`, and a "
             "login for `endpoint status`, `alarm list`, `lease grant` and other lease calls");
    if (ignores_logins)
        add_line(out, "warning: a client without a login can suspend all swapped members, because "
                      "etcd before " RELEASE_CHECKS_LOGINS " executes its alarms and nested "
                      "transactions; upgrade etcd first, or block untrusted clients until the "
                      "takeover");
    else if (needs_release)
        add_line(out, "warning: a client without a login can suspend a member that is swapped "
                      "while no other member runs, because only a peer can tell moat etcd's "
                      "release; before such a swap, block untrusted clients, write a key, and stop "
                      "etcd cleanly");
    if (skips_auth)
        add_line(out, "warning: during an alarm, a client without a login can suspend all swapped "
                      "members, because etcd 3.4 and 3.5 then skip permission checks; keep the "
                      "database below its quota until the takeover");
    if (serves_v2)
        add_line(out, "warning: a client without a login can suspend all swapped members with a v2 "
                      "write; restart etcd with --enable-v2=false first");
}

/* ---- The summary ---- */

/* This is no obstacle, because only the members need to reach the peer URLs. */
static void add_silent_peer_urls(const struct survey_result *r, struct switch_summary *out)
{
    for (size_t i = 0; r && out->verdict == SWITCH_IS_POSSIBLE && i < r->members_n; i++) {
        const struct survey_member *m = &r->members[i];
        if (!m->answered || !m->peer_link || m->listed->peer_urls_n != 1 ||
            exam_listens_for_peers(m))
            continue;
        out->verdict = SWITCH_IS_UNCHECKED;
        add_line(
            out,
            "not checked: the peer URL %.*s, which does not answer; the takeover will wait for "
            "it. Check the firewall, or if the URL is outdated, run: moat ctl member update "
            "%" PRIx64 " --peer-urls=URL",
            TEXT(m->listed->peer_urls[0]), m->listed->id);
    }
}

static void add_advice(const struct survey_result *r, size_t members, size_t checked,
                       struct switch_summary *out)
{
    const char *unchecked = find_unchecked(r, members);
    if (out->verdict == SWITCH_IS_UNCHECKED)
        add_line(out, "not checked: etcd's files");
    if (unchecked && out->verdict != SWITCH_IS_REFUSED) {
        out->verdict = SWITCH_IS_UNCHECKED;
        add_line(out, "not checked: %s", unchecked);
    }
    add_silent_peer_urls(r, out);
    if (!r || r->auth != SURVEY_NO)
        add_auth_warnings(r, out);
    if (checked < members)
        add_line(out, "run `sudo moat doctor` on each member's host; for a container with its own "
                      "network, run `sudo nsenter -n -t PID moat doctor`");
    add_line(out, "see docs/howto/migrate-from-etcd.md and docs/reference/differences.md");
}

void switch_summarize(const struct survey_result *r, const struct machine *machine,
                      const struct rule_report *report, struct switch_summary *out)
{
    size_t members = r ? r->members_n : 0;
    size_t checked = 0;
    if (r && r->switching)
        switch_summarize_level(r->switching, out);
    else if (r)
        add_etcd_members(r, report, out);
    for (size_t i = 0; i < machine->switch_count; i++) {
        const struct machine_switch *d = &machine->switches[i];
        if (r && r->cluster_id && d->cluster_id && r->cluster_id != d->cluster_id)
            continue;
        members = d->member_count > members ? d->member_count : members;
        checked++;
        if (d->finished) {
            conclude(out, SWITCH_IS_FINISHED);
            add_line(out, "etcd's old files are in %s; moat does not need them", d->data_dir);
        } else if (d->locked) {
            conclude(out, SWITCH_IS_IRREVERSIBLE);
            add_line(out, "only moat can start on %s", d->data_dir);
        } else if (d->swapped) {
            conclude(out, SWITCH_IS_REVERSIBLE);
        } else if (!is_swapped(r, d->member_id)) {
            add_etcd_dir(d, out);
        }
    }
    if (out->verdict < SWITCH_IS_UNCHECKED || out->verdict > SWITCH_IS_REVERSIBLE)
        return;
    add_line(out, "warning: a swapped member does not update member/snap/db; jobs that read the "
                  "data directory, such as copies of that file or `etcdctl backup`, must change to "
                  "`etcdctl snapshot save` before the swap");
    if (out->verdict != SWITCH_IS_REVERSIBLE)
        add_advice(r, members, checked, out);
    else if (members > 1 && !(r && r->switching))
        add_line(out, "not checked: whether another member has locked etcd out; run `moat ctl "
                      "level` on a swapped member");
}

void switch_summarize_level(const struct pb_level_response *level, struct switch_summary *out)
{
    for (size_t i = 0; i < level->members_n; i++) {
        const struct pb_level_member *m = &level->members[i];
        conclude(out, m->locked ? SWITCH_IS_IRREVERSIBLE : SWITCH_IS_REVERSIBLE);
        add_line(out, "%16" PRIx64 "  %.*s  %s%s%s%s", m->id, TEXT(m->name),
                 slice_is(m->program, "etcd") ? "still runs etcd"
                 : m->program.n > 0           ? "runs moat"
                                              : "not connected",
                 m->holds ? ", holds the takeover (" CONF_HOLD_VARIABLE ")" : "",
                 m->suspended ? ", is suspended" : "", m->locked ? ", has locked etcd out" : "");
    }
    if (level->suspension.n > 0 && level->header)
        add_line(out, "member %" PRIx64 " reports: %.*s", level->header->member_id,
                 TEXT(level->suspension));
    if (level->blocker.n > 0)
        add_line(out, "the takeover waits: %.*s", TEXT(level->blocker));
    if (switch_last_etcd(level))
        add_line(
            out,
            "warning: after the last swap, or the removal of that member, etcd cannot be put back");
}

void switch_summary_fini(struct switch_summary *s)
{
    buf_fini(&s->details);
}

void switch_summary_print(const struct switch_summary *s, struct buf *out)
{
    if (s->verdict != SWITCH_IS_IRRELEVANT)
        buf_printf(out, "Switch from etcd: %s.\n", verdicts[s->verdict].sentence);
    for (struct slice rest = buf_slice(&s->details); rest.n > 0;) {
        struct slice line = slice_take_until(&rest, '\n');
        buf_printf(out, "  %.*s\n", TEXT(line));
    }
}

bool switch_summary_warns(const struct switch_summary *s)
{
    for (struct slice rest = buf_slice(&s->details); rest.n > 0;)
        if (slice_has_prefix(slice_take_until(&rest, '\n'), SLICE_LIT("warning: ")))
            return true;
    return false;
}

void switch_summary_write_json(const struct switch_summary *s, struct json_writer *w)
{
    if (s->verdict == SWITCH_IS_IRRELEVANT)
        return;
    json_begin_object(w, "switch");
    JSON_PUT(w, "state", STR(verdicts[s->verdict].name));
    json_begin_array(w, "details");
    for (struct slice rest = buf_slice(&s->details); rest.n > 0;)
        json_put_value(w, NULL, BYTES(slice_take_until(&rest, '\n')));
    json_end(w);
    json_end(w);
}
