#include "ssh/policy/keys.h"

#include "core/base/compare.h"
#include "core/base/fnv.h"
#include "core/base/mem.h"
#include "core/base/must.h"
#include "ssh/config/words.h"
#include "ssh/policy/enrolled.h"
#include "ssh/policy/reach.h"
#include "ssh/proto/cert.h"
#include "ssh/proto/krl.h"
#include "ssh/proto/wire.h"

#include <limits.h>
#include <stdlib.h>

/* Estimated cost of looking up a key in one file's index. The unit is the work of parsing one
 * byte. */
#define FILE_COST 16u

enum rc permit_line_parse(const struct permit_keys *k, const struct permit_file *f,
                          const struct permit_line *line, struct arena *arena,
                          struct sshconf_authorized *out, struct err *err)
{
    struct sshconf_at at = {arena_string(arena, slice_str(f->path)), line->number};
    if (f->role == PERMIT_PRINCIPALS)
        return sshconf_authorized_principal(line->text, at, k->server->strict, arena, out, err);
    enum rc rc = sshconf_authorized_key(line->text, at, k->server->strict, arena, out, err);
    if (rc == RC_OK && f->role == PERMIT_CAS &&
        !slice_has_prefix(line->text, ssh_rd_string(&(struct rd){.in = out->subject})))
        return err_set(err, RC_INVALID, "keys in TrustedUserCAKeys must not have options");
    return rc;
}

unsigned permit_rsa_bits(const struct ssh_key *key)
{
    return key->type->kind == PKI_RSA ? ssh_key_bits(key) : UINT_MAX;
}

/* Binary search in f->sorted. With order 0, return the index of the first line whose fingerprint is
 * >= `fingerprint`; with order 1, of the first that is greater. */
static size_t bound(const struct permit_file *f, const char *fingerprint, int order)
{
    size_t low = 0;
    size_t high = f->n_lines;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (strcmp(f->sorted[middle]->fingerprint, fingerprint) < order)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

size_t permit_file_search(const struct permit_file *f, const char *fingerprint, size_t *first)
{
    *first = bound(f, fingerprint, 0);
    return bound(f, fingerprint, 1) - *first;
}

bool permit_file_revokes(const struct permit_file *f, struct slice blob, const char *fingerprint,
                         const char *ca_fingerprint)
{
    size_t first;
    if (f->is_krl)
        return ssh_is_cert(blob) ? ssh_krl_search(f->text, blob, NULL) != RC_OK
                                 : ssh_krl_index_has(&f->krl, blob);
    return permit_file_search(f, fingerprint, &first) > 0 ||
           permit_file_search(f, ca_fingerprint, &first) > 0;
}

/* ---- Parsing and indexing ---- */

static uint64_t hash_of(const struct address *name)
{
    return fnv_add(fnv_hash(FNV_SEED, slice_str(name->name)), name->port);
}

static void add_expected(struct permit_keys *k, const struct sshconf_key_options *o)
{
    struct address name;
    for (size_t i = 0; !o->no_port_forwarding && i < o->listen.n; i++) {
        if (!permit_name_of(&o->listen.entries[i], &name))
            continue;
        k->expected = sshconf_grow(&k->arena, k->expected, k->n_expected, sizeof(*k->expected));
        k->expected[k->n_expected++] = hash_of(&name);
    }
}

static void add_line(struct permit_keys *k, struct permit_file *f, struct permit_line line,
                     const struct sshconf_rules *rules)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct sshconf_authorized parsed = {0};
    struct sshconf_at at = {f->path, line.number};
    struct err why = {0};
    struct ssh_key key;
    if (permit_line_parse(k, f, &line, &arena, &parsed, &why) == RC_OK)
        sshconf_authorized_review(&parsed, f->is_enrolled ? NULL : &k->notes);
    else
        sshconf_note(&k->notes, SSHCONF_DEAD, at, "%s; this line allows no login", why.text);
    if (parsed.subject.n == 0 || (f->role == PERMIT_CAS && why.rc != RC_OK))
        return;
    if (f->role != PERMIT_PRINCIPALS && ssh_key_parse(parsed.subject, &key, NULL) == RC_OK) {
        unsigned bits = permit_rsa_bits(&key);
        ssh_key_fingerprint(&key, line.fingerprint);
        if (f->role == PERMIT_KEYS && !parsed.options.cert_authority &&
            bits < rules->required_rsa_size.value)
            sshconf_note(&k->notes, SSHCONF_WARNING, at,
                         "this %u-bit RSA key is rejected: RequiredRSASize is %u", bits,
                         rules->required_rsa_size.value);
    }
    if (why.rc == RC_OK)
        add_expected(k, &parsed.options);
    line.subject = arena_copy(&k->arena, parsed.subject);
    line.is_ca = parsed.options.cert_authority;
    f->lines = sshconf_grow(&k->arena, f->lines, f->n_lines, sizeof(line));
    f->lines[f->n_lines++] = line;
}

static int compare_lines(const void *x, const void *y)
{
    const struct permit_line *a = *(const struct permit_line *const *)x;
    const struct permit_line *b = *(const struct permit_line *const *)y;
    int order = strcmp(a->fingerprint, b->fingerprint);
    return order ? order : (a->number > b->number) - (a->number < b->number);
}

static void sort_lines(struct permit_keys *k, struct permit_file *f)
{
    if (f->n_lines == 0)
        return;
    f->sorted = arena_alloc(&k->arena, f->n_lines * sizeof(void *));
    for (size_t i = 0; i < f->n_lines; i++)
        f->sorted[i] = &f->lines[i];
    qsort(f->sorted, f->n_lines, sizeof(void *), compare_lines);
}

/* Warn if a key has two lines and the first makes the second ineffective. An administrator who adds
 * a stricter line but keeps the old one has not restricted the key. */
static void review_repeat(struct permit_keys *k, const struct permit_file *f,
                          const struct permit_line *first, const struct permit_line *second)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct sshconf_authorized a;
    struct sshconf_authorized b;
    if (slice_eq(first->subject, second->subject) &&
        permit_line_parse(k, f, first, &arena, &a, NULL) == RC_OK &&
        permit_line_parse(k, f, second, &arena, &b, NULL) == RC_OK && !a.options.from &&
        !a.options.expiry_s && !a.options.cert_authority && !b.options.cert_authority)
        sshconf_note(&k->notes, SSHCONF_WARNING, b.at,
                     "this line has no effect: line %u has the same key and comes first",
                     first->number);
}

static void index_lines(struct permit_keys *k, struct permit_file *f,
                        const struct sshconf_rules *rules)
{
    struct sshconf_lines lines;
    struct slice text;
    sshconf_lines_init_skipping(&lines, f->path, f->text, &k->notes);
    for (size_t n = 0; n < PERMIT_LINES_MAX && sshconf_lines_next(&lines, &text); n++)
        add_line(k, f, (struct permit_line){text, .number = lines.at.line}, rules);
    if (sshconf_lines_next(&lines, &text))
        sshconf_note(&k->notes, SSHCONF_DEAD, lines.at,
                     "only the first %u entries are read; the rest of the file is ignored",
                     PERMIT_LINES_MAX);
    sort_lines(k, f);
    for (size_t i = 1; f->role == PERMIT_KEYS && i < f->n_lines; i++)
        review_repeat(k, f, f->sorted[i - 1], f->sorted[i]);
}

static void index_enrolled(struct permit_keys *k, struct permit_file *f,
                           const struct sshconf_rules *rules)
{
    AUTO(buf_fini) struct buf lines = {0};
    permit_enrolled_lines(k, f, &lines);
    const struct permit_line *v = (const void *)lines.p;
    for (size_t i = 0; i < lines.n / sizeof(*v); i++)
        add_line(k, f, v[i], rules);
    sort_lines(k, f);
}

struct revoking {
    struct arena *arena;
    struct permit_file *file;
};

static void add_revoked(void *arg, const struct ssh_key *key)
{
    const struct revoking *r = arg;
    struct permit_file *f = r->file;
    struct permit_line line = {0};
    ssh_key_fingerprint(key, line.fingerprint);
    f->lines = sshconf_grow(r->arena, f->lines, f->n_lines, sizeof(line));
    f->lines[f->n_lines++] = line;
}

/* Index a RevokedKeys file. Without an index, every login attempt would decode each line and verify
 * each certificate in the file. */
static void index_revoked(struct permit_keys *k, struct permit_file *f)
{
    enum rc rc = ssh_krl_keys(f->text, add_revoked, &(struct revoking){&k->arena, f}, &f->failure);
    f->is_krl = rc == RC_UNSUPPORTED;
    if (f->is_krl)
        (void)!ssh_krl_index(f->text, &k->arena, &f->krl, &f->failure);
    sort_lines(k, f);
}

static void parse_file(struct permit_keys *k, struct permit_file *f,
                       const struct sshconf_rules *rules)
{
    static const char *const outcomes[] = {
        [PERMIT_KEYS] = "no key in this file can log in",
        [PERMIT_PRINCIPALS] = "no principal in this file can log in",
        [PERMIT_CAS] =
            "the CAs in TrustedUserCAKeys are ignored, so their certificates cannot log in",
        [PERMIT_REVOKED] = "no key can log in while RevokedKeys cannot be read",
        [PERMIT_BANNER] = "no Banner is shown",
    };
    if (f->failure.rc == RC_OK && f->role == PERMIT_REVOKED)
        index_revoked(k, f);
    else if (f->failure.rc == RC_OK && f->is_enrolled)
        index_enrolled(k, f, rules);
    else if (f->failure.rc == RC_OK && f->role != PERMIT_BANNER)
        index_lines(k, f, rules);
    bool optional = f->role == PERMIT_KEYS || f->role == PERMIT_PRINCIPALS;
    if (f->failure.rc != RC_OK && !(optional && f->failure.rc == RC_NOT_FOUND))
        sshconf_note(&k->notes, SSHCONF_DEAD, (struct sshconf_at){f->path}, "%s; %s",
                     f->failure.text, outcomes[f->role]);
}

struct permit_keys *permit_keys_new(const struct sshconf_server *server,
                                    const struct permit_account *account,
                                    struct sshconf_files *files)
{
    AUTO(buf_fini) struct buf copy = {0};
    struct permit_keys *k = mem_zalloc(sizeof(*k));
    struct sshconf_connection c = {account->name, account->groups, account->n_groups};
    struct sshconf_rules rules;
    k->server = sshconf_server_share(server);
    permit_account_encode(account, &copy);
    enum rc rc = permit_account_decode(buf_slice(&copy), &k->account);
    must(rc == RC_OK);
    permit_account_list(account, server, PERMIT_FILES_OWN, files, &k->arena, &k->files);
    permit_account_list(account, server, PERMIT_FILES_ROOT, files, &k->arena, &k->files);
    sshconf_server_rules(server, &c, &k->arena, &rules);
    for (struct permit_file *f = k->files; f; f = f->next)
        parse_file(k, f, &rules);
    if (k->n_expected > 0)
        qsort(k->expected, k->n_expected, sizeof(*k->expected), compare_u64);
    return k;
}

void permit_keys_free(struct permit_keys *k)
{
    if (!k)
        return;
    sshconf_server_free(k->server);
    permit_account_fini(&k->account);
    sshconf_notes_fini(&k->notes);
    arena_fini(&k->arena);
    free(k);
}

/* ---- Queries ---- */

const struct sshconf_notes *permit_keys_notes(const struct permit_keys *k)
{
    return &k->notes;
}

static bool is_revoked(const struct permit_keys *k, const struct permit_line *line)
{
    for (const struct permit_file *f = k->files; f; f = f->next)
        if (f->role == PERMIT_REVOKED && f->failure.rc == RC_OK &&
            permit_file_revokes(f, line->subject, line->fingerprint, ""))
            return true;
    return false;
}

bool permit_keys_have(const struct permit_keys *k, const char *fingerprint)
{
    bool unknown = false;
    for (const struct permit_file *f = k->files; f; f = f->next) {
        size_t first;
        if (f->role != PERMIT_KEYS && f->role != PERMIT_CAS)
            continue;
        if (permit_file_search(f, fingerprint, &first) > 0)
            return !is_revoked(k, f->sorted[first]);
        unknown = unknown || (f->failure.rc != RC_OK && f->failure.rc != RC_NOT_FOUND);
    }
    return unknown;
}

bool permit_keys_are_blank(const struct permit_keys *k, const char *path)
{
    bool has_cas = false;
    bool needs_cas = false;
    for (const struct permit_file *f = k->files; f; f = f->next) {
        bool is_meant = !path || strcmp(f->path, path) == 0;
        if (is_meant && f->n_lines > 0 && (f->role == PERMIT_KEYS || f->role == PERMIT_CAS))
            return false;
        if (path && is_meant && f->is_enrolled && f->failure.rc == RC_OK)
            return false; /* an empty enrolment file means that all keys were revoked */
        has_cas |= f->role == PERMIT_CAS && f->n_lines > 0;
        needs_cas |= f->role == PERMIT_PRINCIPALS && is_meant;
    }
    return !(needs_cas && has_cas);
}

/* Add to `sum` the estimated cost of checking this key against one file, mainly the bytes of the
 * lines that must be parsed. Stop counting once the sum exceeds `max`. */
static size_t add_cost(const struct permit_file *f, const char *fingerprint, size_t sum, size_t max)
{
    size_t first;
    size_t n = permit_file_search(f, fingerprint, &first);
    for (size_t i = 0; i < n && sum <= max; i++)
        sum += f->sorted[first + i]->text.n;
    return sum + FILE_COST;
}

bool permit_login_is_quick(const struct permit_keys *k, struct slice blob)
{
    char fingerprint[SSH_FINGERPRINT_MAX];
    struct ssh_key key;
    if (ssh_is_cert(blob) || blob.n > PERMIT_QUICK_BYTES)
        return false;
    if (ssh_key_parse(blob, &key, NULL) != RC_OK)
        return true;
    ssh_key_fingerprint(&key, fingerprint);
    size_t sum = 0;
    for (const struct permit_file *f = k->files; f && sum <= PERMIT_QUICK_BYTES; f = f->next)
        sum = add_cost(f, fingerprint, sum, PERMIT_QUICK_BYTES);
    return sum <= PERMIT_QUICK_BYTES;
}

bool permit_keys_expect(const struct permit_keys *k, const struct address *name)
{
    uint64_t hash = hash_of(name);
    return k->n_expected > 0 &&
           bsearch(&hash, k->expected, k->n_expected, sizeof(hash), compare_u64);
}

bool permit_keys_reserve(const struct permit_keys *k, const struct address *name)
{
    return k->enrolled_ports && strcmp(name->name, "localhost") == 0 &&
           k->enrolled_ports[name->port];
}

bool permit_keys_have_written(const struct permit_keys *k, const char *fingerprint)
{
    size_t first;
    for (const struct permit_file *f = k->files; f; f = f->next)
        if (f->role == PERMIT_KEYS && !f->is_enrolled && permit_file_search(f, fingerprint, &first))
            return true;
    return false;
}

struct slice permit_keys_banner(const struct permit_keys *k, const struct sshconf_rules *rules)
{
    const struct permit_file *f = permit_file_find(k->files, PERMIT_BANNER, rules->banner.value);
    return f ? f->text : (struct slice){0};
}
