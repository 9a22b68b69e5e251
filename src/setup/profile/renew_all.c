/* renew_all - renews all client directories of an account, once or repeatedly.
 *
 * The file client-dirs in the account's state directory lists the directories other than the
 * default one, with one absolute path on each line. */
#include "core/base/fd.h"
#include "core/base/mem.h"
#include "core/base/text.h"
#include "core/os/atomic_file.h"
#include "core/os/lock.h"
#include "core/x509/template.h"
#include "pki/trust/route.h"
#include "setup/profile/inner.h"
#include "setup/profile/places.h"
#include "setup/profile/renew.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define LIST_FILE       "client-dirs"
#define ROTATION_ROUNDS 6 /* a second apart, while a rotation's certificate is expected */

static bool is_client_dir(const char *dir)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct profile_settings s;
    return profile_read_settings(dir, &arena, &s, NULL) != RC_NOT_FOUND;
}

static void add_dir(struct pki_list *dirs, struct slice path)
{
    AUTO(mem_free_at) char *dir = mem_printf("%.*s", (int)path.n, (const char *)path.p);
    if (*dir == '/' && dirs->n < RENEW_DIRS_MAX && !pki_list_contains(dirs, dir))
        pki_list_add(dirs, 0, slice_str(dir));
}

static enum rc read_list(const char *state, struct pki_list *dirs, struct err *err)
{
    AUTO(buf_fini) struct buf text = {0};
    struct err why = {0};
    enum rc rc = profile_read_file(state, LIST_FILE, &text, &why);
    if (rc != RC_OK)
        return rc == RC_NOT_FOUND ? RC_OK : err_set(err, rc, "%s", why.text);
    for (struct slice rest = buf_slice(&text); rest.n > 0;) {
        struct slice line = text_trim_blanks(slice_take_until(&rest, '\n'));
        if (line.n > 0)
            add_dir(dirs, line);
    }
    return RC_OK;
}

static enum rc extend_list(const char *state, const char *dir, struct err *err)
{
    AUTO(mem_free_at) char *path = mem_printf("%s/" LIST_FILE, state);
    AUTO(pki_list_fini) struct pki_list dirs = {0};
    AUTO(buf_fini) struct buf text = {0};
    enum rc rc = read_list(state, &dirs, err);
    if (rc != RC_OK || pki_list_contains(&dirs, dir))
        return rc;
    /* A missing directory may be on a volume that is not mounted, so it stays while there is
     * room. */
    size_t kept = 0;
    for (size_t i = 0; i < dirs.n; i++) {
        if (dirs.n < RENEW_DIRS_MAX - 1 || is_client_dir(dirs.v[i].text)) {
            buf_printf(&text, "%s\n", dirs.v[i].text);
            kept++;
        }
    }
    if (kept >= RENEW_DIRS_MAX - 1)
        return err_set(err, RC_LIMIT, "%s is full: it lists %zu client directories", path, kept);
    buf_printf(&text, "%s\n", dir);
    return atomic_file_write(path, buf_slice(&text), ATOMIC_FILE_SECRET, err);
}

enum rc renew_remember(const char *dir, struct err *err)
{
    AUTO(mem_free_at) char *path = places_absolute(dir);
    AUTO(mem_free_at) char *state = places_state_dir();
    if (!state)
        return err_set(err, RC_NOT_FOUND,
                       "cannot remember %s for renewal: this account has no home directory", path);
    if (strchr(path, '\n') || text_trim_blanks(slice_str(path)).n != strlen(path))
        return err_set(err, RC_INVALID,
                       "cannot remember %s for renewal: the path contains a line break or ends "
                       "with a blank",
                       path);
    AUTO(fd_close_at) int lock = -1;
    enum rc rc = atomic_file_make_dir(state, err);
    if (rc == RC_OK)
        rc = lock_take_dir(state, LOCK_TURN_MS, &lock, err);
    return rc == RC_OK ? extend_list(state, path, err) : rc;
}

bool renew_has_dirs(void)
{
    AUTO(pki_list_fini) struct pki_list dirs = {0};
    bool found = renew_list_dirs(&dirs, NULL) != RC_OK;
    for (size_t i = 0; i < dirs.n && !found; i++)
        found = is_client_dir(dirs.v[i].text);
    return found;
}

enum rc renew_list_dirs(struct pki_list *dirs, struct err *err)
{
    AUTO(mem_free_at) char *first = places_client_dir();
    AUTO(mem_free_at) char *state = places_state_dir();
    if (first)
        add_dir(dirs, slice_str(first));
    return state ? read_list(state, dirs, err) : RC_OK;
}

/* ---- Renewing ---- */

struct round {
    bool quiet;
    bool changed;
    struct pki_list problems; /* the failures and overdue renewals of this round */
    bool hurry;               /* a renewal is due, or a directory has failed */
    bool rotating;            /* as in struct renew_result */
    bool renewed;
    bool brief;                /* the end of the program may have to wait for this round */
    const struct slice *moved; /* the endpoints that replace the stored ones; may be NULL */
    size_t moved_n;
};

static void note_problem(struct round *r, enum rc rc, const char *text)
{
    pki_list_add(&r->problems, rc, slice_str(text));
    r->hurry = true;
}

static void renew_one(struct round *r, const char *dir)
{
    struct renew_result result;
    struct err err = {0};
    AUTO(profile_fini) struct profile p = {0};
    uint64_t ms =
        !r->brief && profile_read(&p, dir, NULL) == RC_OK ? renew_timeout_ms(&p) : RENEW_TIMEOUT_MS;
    enum rc rc = r->moved ? renew_moved_dir(dir, r->moved, r->moved_n, &result, &err)
                          : renew_dir(dir, ms, &result, &err);
    if (rc != RC_OK) {
        note_problem(r, rc, err.text);
        return;
    }
    r->hurry |= result.due;
    r->changed |= result.state == RENEW_RENEWED || result.endpoints_changed;
    r->rotating |= result.rotating;
    r->renewed |= result.state == RENEW_RENEWED;
    if (result.state == RENEW_OVERDUE || result.state == RENEW_IGNORED)
        note_problem(r, RC_AGAIN, result.text);
    else if (result.state == RENEW_RENEWED || !r->quiet)
        printf("%s\n", result.text);
    if (result.endpoints_changed && !r->quiet && dir) {
        char shown[ERR_TEXT_MAX];
        text_show(slice_str(dir), shown, sizeof(shown));
        printf("%s: updated the endpoints%s\n", shown, r->moved ? "" : " from the member list");
    }
    fflush(stdout);
}

static void run_round(struct round *r, const char *dir)
{
    AUTO(mem_free_at) char *first = dir ? places_absolute(dir) : places_client_dir();
    AUTO(pki_list_fini) struct pki_list dirs = {0};
    struct err err = {0};
    bool any = false;
    if (dir)
        add_dir(&dirs, slice_str(first));
    else if (renew_list_dirs(&dirs, &err) != RC_OK)
        note_problem(r, err.rc, err.text);
    for (size_t i = 0; i < dirs.n; i++) {
        if (!is_client_dir(dirs.v[i].text))
            continue;
        any = true;
        renew_one(r, dirs.v[i].text);
    }
    if (!any)
        renew_one(r, first); /* to report that it is missing */
}

static struct renew_summary run_and_report(struct round r, const char *dir)
{
    run_round(&r, dir);
    for (int i = 0; r.rotating && (i < ROTATION_ROUNDS || r.renewed); i++) {
        (void)poll(NULL, 0, r.renewed ? 0 : 1000);
        pki_list_fini(&r.problems);
        r = (struct round){.quiet = true, .changed = r.changed};
        run_round(&r, dir);
    }
    for (size_t i = 0; i < r.problems.n; i++)
        fprintf(stderr, "moat: %s\n", r.problems.v[i].text);
    struct renew_summary summary = {(unsigned)r.problems.n,
                                    r.hurry ? RENEW_RETRY_S : RENEW_INTERVAL_S, r.changed};
    if (r.problems.n > 0)
        err_set(&summary.problem, RC_IO, "%s", r.problems.v[0].text);
    pki_list_fini(&r.problems);
    return summary;
}

struct renew_summary renew_all(const char *dir, bool quiet)
{
    return run_and_report((struct round){.quiet = quiet}, dir);
}

enum rc renew_take_route(const char *dir, const char *word, struct err *err)
{
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(pki_list_fini) struct pki_list dirs = {0};
    struct route route;
    struct err why = {0};
    bool taken = false;
    if (route_parse_word(word, &arena, &route, &why) != RC_OK)
        return err_set(err, RC_INVALID, "cannot use --ssh-route: %s; copy the whole word again",
                       why.text);
    if (dir)
        pki_list_add(&dirs, 0, slice_str(dir));
    else if (renew_list_dirs(&dirs, err) != RC_OK)
        return err->rc;
    for (size_t i = 0; i < dirs.n; i++)
        if (is_client_dir(dirs.v[i].text))
            taken |= profile_set_route(dirs.v[i].text, slice_str(route.pem), &why) == RC_OK;
    if (taken || why.rc == RC_OK) /* the renewal reports a missing directory */
        return RC_OK;
    return err_set(err, why.rc,
                   "cannot use --ssh-route: %s. If the word is complete and from this cluster, "
                   "enrol this machine again with `moat invite`",
                   why.text);
}

struct renew_summary renew_all_moved(const char *dir, const struct slice *endpoints, size_t n)
{
    return run_and_report((struct round){.moved = endpoints, .moved_n = n}, dir);
}

/* A cluster that does not answer may just be starting, so that is reported only if it lasts. */
static void report_new(const struct pki_list *problems, const struct pki_list *before,
                       struct pki_list *reported)
{
    struct pki_list still = {0};
    for (size_t i = 0; i < problems->n; i++) {
        const struct pki_item *p = &problems->v[i];
        bool known = pki_list_contains(reported, p->text);
        if (!known && p->kind == RC_TIMEOUT && !pki_list_contains(before, p->text))
            continue;
        if (!known)
            fprintf(stderr, "moat: %s\n", p->text);
        pki_list_add(&still, p->kind, slice_str(p->text));
    }
    pki_list_fini(reported);
    *reported = still;
}

void renew_follow(const char *dir, int stop_fd)
{
    AUTO(pki_list_fini) struct pki_list before = {0};
    AUTO(pki_list_fini) struct pki_list reported = {0};
    /* The first pauses are short, because members often join just after the start. */
    for (unsigned pause_s = 2;; pause_s *= 2) {
        struct round r = {.quiet = true, .brief = stop_fd >= 0};
        struct pollfd stop = {.fd = stop_fd, .events = POLLIN};
        run_round(&r, dir);
        report_new(&r.problems, &before, &reported);
        pki_list_fini(&before);
        before = r.problems;
        unsigned longest_s = r.rotating && r.renewed ? 1
                             : r.hurry || r.rotating ? RENEW_RETRY_S
                                                     : RENEW_INTERVAL_S;
        pause_s = pause_s < longest_s ? pause_s : longest_s;
        if (poll(&stop, 1, (int)pause_s * 1000) > 0)
            return;
    }
}
