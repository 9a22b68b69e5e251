/* Logs findings as start-up warnings, and collects them in the report.
 *
 * Every line has the fields id, cause and fix. Some rules have an event name and further fields of
 * their own, which scripts match. */
#include "etcd/review/inner.h"

#include <stdlib.h>

#define PAIRS_MAX 12

enum field {
    FIELD_ENDPOINT = 1,
    FIELD_URL = 2,
    FIELD_DAYS_LEFT = 4,
    FIELD_WAIT = 8,
    FIELD_WHY = 16,
    FIELD_HELP = 32,
};

enum audience {
    ALWAYS,
    NEVER,        /* the warning is logged elsewhere, or is only for `moat doctor` */
    NOT_AS_ETCD,  /* deployment tools for etcd set this up on purpose */
    NOT_IF_LOCAL, /* likewise, and the default configuration has it */
};

static const struct event {
    const char *id;
    const char *name; /* NULL: config.problem; "": the cause, which is etcd's text */
    unsigned fields;
    enum audience audience;
} events[] = {
    {"setting-ignored", .audience = NEVER},
    {"force-new-cluster", .audience = NEVER}, /* at this start it is intended */
    {"file-crlf", .audience = NEVER},
    {"file-trailing", .audience = NEVER},
    {"file-bom", .audience = NEVER},
    {"file-indented", .audience = NEVER},
    {"clients-no-crl", .audience = NOT_AS_ETCD},
    {"ca-key-readable", .audience = NOT_AS_ETCD},
    {"compaction-off", .audience = NOT_IF_LOCAL},
    {"trusted-proxy-ignored", ""},
    {"http-with-pki", ""},
    {"http-with-files", ""},
    {"http-with-cert-auth", ""},
    {"limits-unchecked", ""},
    {"shared-ca", "peer.shared_ca", FIELD_WHY | FIELD_HELP},
    {"key-exposed", "tls.loose_key", FIELD_WHY},
    {"cert-expired", "tls.expired", FIELD_ENDPOINT | FIELD_DAYS_LEFT | FIELD_HELP},
    {"ca-expired", "tls.expired", FIELD_ENDPOINT | FIELD_DAYS_LEFT | FIELD_HELP},
    {"crl-expired", "tls.expired", FIELD_ENDPOINT | FIELD_DAYS_LEFT | FIELD_HELP},
    {"cert-soon", "tls.expires_soon", FIELD_ENDPOINT | FIELD_DAYS_LEFT | FIELD_HELP},
    {"crl-soon", "tls.expires_soon", FIELD_ENDPOINT | FIELD_DAYS_LEFT | FIELD_HELP},
    {"cert-future", "tls.not_yet_valid", FIELD_ENDPOINT | FIELD_WAIT | FIELD_HELP},
    {"name-none", "tls.no_san", FIELD_ENDPOINT | FIELD_HELP},
    {"url-not-covered", "tls.url_not_covered", FIELD_ENDPOINT | FIELD_URL | FIELD_HELP},
};

/* A rule of `moat doctor tls` can have the identifier of one in the table. It is then about another
 * file or a lesser fault, so the event's fields would be wrong. */
static const struct event *event_of(const struct rule_finding *f, bool borrowed)
{
    static const struct event plain = {""};
    for (size_t i = 0; i < ARRAY_LEN(events); i++)
        if (strcmp(events[i].id, f->rule->id) == 0 && !(borrowed && events[i].name))
            return &events[i];
    return &plain;
}

static bool is_wanted(const struct subject *s, enum audience audience)
{
    bool deployed = s->conf->as_etcd || settings_are_kubeadms(s->r);
    return audience == ALWAYS || (audience == NOT_AS_ETCD && !deployed) ||
           (audience == NOT_IF_LOCAL && !deployed && !settings_are_local(s->conf));
}

static const char *file_of(const struct subject *s)
{
    if (s->path)
        return s->path;
    return *s->conf->peer_tls.ca ? s->conf->peer_tls.ca : "the system's CAs"; /* shared-ca */
}

static size_t add_fields(const struct subject *s, const struct rule_finding *f, unsigned fields,
                         struct log_pair *pairs)
{
    size_t n = 0;
    int64_t left_s = s->until_s - s->r->now_s;
    int64_t wait_s = s->from_s - s->r->now_s;
    if (fields & FIELD_ENDPOINT)
        pairs[n++] = (struct log_pair){"endpoint", STR(s->side->peers ? "peer" : "client")};
    if (fields & FIELD_URL)
        pairs[n++] = (struct log_pair){"url", STR(s->url->text)};
    pairs[n++] = (struct log_pair){"file", STR(file_of(s))};
    if (fields & FIELD_DAYS_LEFT)
        pairs[n++] = (struct log_pair){
            "days", U64(left_s > 0 ? (left_s + DAY_S - 1) / DAY_S : -left_s / DAY_S)};
    if (fields & FIELD_WAIT) {
        pairs[n++] = (struct log_pair){"days", U64(wait_s / DAY_S)};
        pairs[n++] = (struct log_pair){"seconds", U64(wait_s)};
    }
    if (fields & FIELD_WHY)
        pairs[n++] = (struct log_pair){"why", STR(f->cause)};
    if (fields & FIELD_HELP)
        pairs[n++] = (struct log_pair){"help", STR(f->rule->rule)};
    return n;
}

static void log_finding(const struct subject *s, const struct rule_finding *f,
                        const struct event *e)
{
    struct log_pair pairs[PAIRS_MAX] = {{0}};
    bool named = e->name && *e->name;
    if (!is_wanted(s, e->audience))
        return;
    size_t n = named ? add_fields(s, f, e->fields, pairs) : 0;
    pairs[n++] = (struct log_pair){"id", STR(f->rule->id)};
    if (!e->name)
        pairs[n++] = (struct log_pair){"where", STR(f->where)};
    if (!e->name || (named && !(e->fields & FIELD_WHY)))
        pairs[n++] = (struct log_pair){"cause", STR(f->cause)};
    pairs[n] = (struct log_pair){"fix", STR(f->fix)};
    log_event(s->r->log, LOG_WARN, named ? e->name : e->name ? f->cause : "config.problem", pairs);
}

static bool is_known(const struct rule_report *r, const struct rule_finding *f)
{
    for (size_t i = 0; i < r->n; i++)
        if (strcmp(r->v[i].rule->id, f->rule->id) == 0 && strcmp(r->v[i].where, f->where) == 0 &&
            strcmp(r->v[i].cause, f->cause) == 0)
            return true;
    return false;
}

void findings_take(const struct subject *s, struct rule_report *found, bool borrowed)
{
    for (size_t i = 0; i < found->n; i++) {
        const struct rule_finding *f = &found->v[i];
        const struct event *e = event_of(f, borrowed);
        bool known = is_known(s->out, f);
        if (s->r->log && (!known || e->fields & FIELD_ENDPOINT))
            log_finding(s, f, e);
        if (!known)
            rule_report_add(s->out, f->rule, f->where, f->cause, f->fix);
    }
    rule_report_fini(found);
}
