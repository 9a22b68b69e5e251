/* Iterates over all keys of an account and checks each as if it tried to log in
 * (ssh/policy/login.h). */
#include "core/base/map.h"
#include "ssh/config/words.h"
#include "ssh/policy/trial.h"

/* Caches the first line that admits a key, so that the search runs only once for a key with many
 * lines. */
struct first_line {
    struct map_node node;
    char fingerprint[SSH_FINGERPRINT_MAX];
    /* Location of that line. Zero if no line admits the key, or if the result depends on the
     * client's address. */
    struct sshconf_at at;
};

struct walk {
    const struct permit_keys *keys;
    struct permit_attempt attempt; /* attempt.key is the key or CA being checked */
    const char *principals;        /* AuthorizedPrincipalsFile */
    void (*visit)(void *arg, struct permit_login *login, const struct permit_refusal *refusal);
    void *arg;
    const struct permit_search *search; /* used if visit is NULL */
    bool found;
    bool has_ended;
    struct map first_lines;
    struct arena arena;
};

static const struct first_line *first_line_of(struct walk *w, const struct trial *t)
{
    AUTO(permit_login_fini) struct permit_login login = {0};
    uint64_t hash = map_hash(&w->first_lines, slice_str(t->login.fingerprint));
    for (struct map_node *n = map_find(&w->first_lines, hash); n; n = map_find_next(n))
        if (strcmp(CONTAINER_OF(n, struct first_line, node)->fingerprint, t->login.fingerprint) ==
            0)
            return CONTAINER_OF(n, struct first_line, node);
    struct first_line *first = arena_zalloc(&w->arena, sizeof(*first));
    memcpy(first->fingerprint, t->login.fingerprint, sizeof(first->fingerprint));
    map_add(&w->first_lines, &first->node, hash);
    if (permit_login_authorize(t->keys, t->attempt, &login, NULL) == RC_OK &&
        (!login.options.from || t->attempt->address))
        first->at =
            (struct sshconf_at){arena_string(&w->arena, slice_str(login.at.file)), login.at.line};
    return first;
}

/* Return true if an earlier line admits this key from every client address. */
static bool is_shadowed(struct walk *w, struct trial *t)
{
    char where[SSHCONF_WHERE_MAX];
    if (t->kind != PLAIN_KEY)
        return false;
    const struct first_line *first = first_line_of(w, t);
    if (!first->at.file || sshconf_at_eq(first->at, t->login.at))
        return false;
    char here[SSHCONF_WHERE_MAX];
    t->refusal.at = t->line_at;
    (void)err_set(&t->refusal.why, RC_PERMISSION, "%s: %s has the same key and comes first",
                  sshconf_where(t->login.at, here), sshconf_where(first->at, where));
    return true;
}

static void walk_line(struct walk *w, const struct permit_file *f, const struct permit_line *line)
{
    struct trial t;
    trial_begin(&t, w->keys, &w->attempt);
    t.wanted = w->visit ? NULL : w->search->wanted;
    bool admitted = trial_of_line(&t, f, line) && !is_shadowed(w, &t);
    if (w->visit) {
        w->visit(w->arg, &t.login, admitted ? NULL : &t.refusal);
    } else {
        w->found = admitted;
        w->has_ended = admitted || w->search->is_canceled(w->search->arg);
    }
    permit_login_fini(&t.login);
}

static void walk_principals(struct walk *w)
{
    for (const struct permit_file *f = w->keys->files;
         (f = permit_file_find(f, PERMIT_PRINCIPALS, w->principals)); f = f->next)
        for (size_t i = 0; i < f->n_lines && !w->has_ended; i++)
            walk_line(w, f, &f->lines[i]);
}

static void walk_files(struct walk *w, enum permit_role role, const char *setting)
{
    for (const struct permit_file *f = w->keys->files; (f = permit_file_find(f, role, setting));
         f = f->next) {
        for (size_t i = 0; i < f->n_lines && !w->has_ended; i++) {
            w->attempt.key = (struct ssh_login){.blob = f->lines[i].subject};
            if (role == PERMIT_CAS && w->principals)
                walk_principals(w);
            else
                walk_line(w, f, &f->lines[i]);
        }
    }
}

static bool walk(struct walk w)
{
    const struct permit_attempt attempt = w.attempt;
    struct trial t;
    trial_begin(&t, w.keys, &attempt);
    const struct sshconf_rules *r = &t.login.rules;
    w.principals = r->authorized_principals_file.value;
    for (size_t i = 0; i < r->authorized_keys_file.n; i++)
        walk_files(&w, PERMIT_KEYS, r->authorized_keys_file.values[i]);
    walk_files(&w, PERMIT_KEYS, PERMIT_ENROLLED);
    walk_files(&w, PERMIT_CAS, r->trusted_user_ca_keys.value);
    permit_login_fini(&t.login);
    map_fini(&w.first_lines);
    arena_fini(&w.arena);
    return w.found;
}

void permit_keys_walk(const struct permit_keys *k, const struct permit_attempt *attempt,
                      void (*visit)(void *arg, struct permit_login *login,
                                    const struct permit_refusal *refusal),
                      void *arg)
{
    (void)walk((struct walk){k, *attempt, .visit = visit, .arg = arg});
}

enum rc permit_keys_try_line(const struct permit_keys *k, struct permit_attempt attempt,
                             struct slice text, const struct sshconf_authorized *parsed,
                             struct err *why)
{
    const struct permit_file file = {.role = PERMIT_KEYS, .path = parsed->at.file};
    const struct permit_line line = {.text = text,
                                     .subject = parsed->subject,
                                     .number = parsed->at.line,
                                     .is_ca = parsed->options.cert_authority};
    struct trial t;
    attempt.key = (struct ssh_login){.blob = line.subject};
    trial_begin(&t, k, &attempt);
    enum rc rc = trial_of_line(&t, &file, &line)
                     ? RC_OK
                     : err_set(why, RC_PERMISSION, "%s", t.refusal.why.text);
    permit_login_fini(&t.login);
    return rc;
}

bool permit_keys_any(const struct permit_keys *k, const struct permit_attempt *attempt,
                     const struct permit_search *search)
{
    return walk((struct walk){k, *attempt, .search = search});
}
