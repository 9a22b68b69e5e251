#include "ssh/privsep/follow.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/os/clock.h"
#include "ssh/policy/socket.h"
#include "ssh/proto/wire.h"

#include <poll.h>
#include <stdlib.h>

/* Reread an account after this many polls, to notice changes that stat on its files does not show:
 * changes in a user database such as LDAP, or in directory permissions. */
#define REREAD_POLLS 32u
/* If polling an account takes longer than this, its next SLOW_POLLS polls run on a thread. */
#define SLOW_POLL_NS NS_PER_MS
#define SLOW_POLLS   400u
/* Resolving the paths of an account's key files can be expensive. Delay the account's next poll by
 * this factor times the CPU time spent on resolving them. */
#define PAUSE_FACTOR 4u
/* Before it opens a Unix socket for an account, this process searches the account's key files for a
 * key that is allowed port forwarding. The search restarts if the files change. Give up after this
 * many consecutive restarts. */
#define RESTARTS_MAX 4u
#define LAST_TASK_MS 2000 /* at shutdown, how long to wait for a running task */

/* What must be done next for an account. NEED_READ also satisfies NEED_CHECK, and NEED_CHECK also
 * satisfies NEED_POLL. */
enum need {
    NEED_NOTHING,
    NEED_POLL,  /* read the files if they have changed and are stable */
    NEED_CHECK, /* read the files unless they are large and unchanged */
    NEED_READ,
    NEED_KEYS, /* search the files for a key that is allowed port forwarding */
};

struct followed {
    struct list link;
    struct list in_queue; /* link in follow.to_poll or follow.to_send */
    struct list in_to_answer;
    struct follow *follow;
    char *name;
    struct permit_account account; /* the version last sent to the hub */
    enum need need;
    bool busy;      /* the account's task is running, or its files are being sent */
    bool must_send; /* send the account to the hub even if nothing has changed */
    bool forgotten; /* drop the account as soon as it is not busy */
    bool forwards;  /* cache: some key is allowed port forwarding; cleared on any change */
    /* Values of the poll counter follow.polls. The files were last read at read_at. Polling runs on
     * a thread until slow_until, and is suspended until paused_until. */
    uint64_t read_at, slow_until, paused_until;
    size_t sent; /* bytes of the account's files sent so far */
    /* The hub's requests that are waiting:
     *
     * - next_lookups: account lookups that the next read of the files will answer.
     * - lookups: account lookups that the current read will answer.
     * - sockets: requests to bind or connect a Unix socket. */
    struct list next_lookups, lookups, sockets;
    struct list ready;
    unsigned restarts;
    /* number of lookups and of socket requests in the four lists above */
    unsigned n_lookups, n_sockets;
    atomic_bool cancel; /* set to stop a running key search (NEED_KEYS) */

    /* While the task runs, its thread owns the following fields. */
    struct task task;
    enum need doing;
    struct sshconf_server *server;
    struct sshconf_connection from; /* client and local address of the first request in `sockets` */
    struct account_files account_files;
    bool has_read, has_changed;
    enum forwarder_search search;
    struct err err;
};

static struct follow_request *request_of(struct list *link)
{
    return CONTAINER_OF(link, struct follow_request, link);
}

static void make_ready(struct followed *a, struct follow_request *q, const struct err *err)
{
    if (q->err.rc == RC_OK)
        q->err = *err;
    list_remove(&q->link);
    list_add_tail(&a->ready, &q->link);
    if (list_empty(&a->in_to_answer))
        list_add_tail(&a->follow->to_answer, &a->in_to_answer);
}

static void make_all_ready(struct followed *a, struct list *requests, const struct err *err)
{
    list_each (link, requests)
        make_ready(a, request_of(link), err);
}

/* Fail the account's waiting requests, and free the account. If some requests are still in
 * a->ready, it is freed later, after follow_take_ready has returned the last one. */
static void drop(struct followed *a)
{
    struct err err = {0};
    err_set(&err, RC_NOT_FOUND, "the privileged helper has not loaded the account %s", a->name);
    make_all_ready(a, &a->next_lookups, &err);
    err.rc = RC_PERMISSION;
    make_all_ready(a, &a->sockets, &err);
    if (!list_empty(&a->ready))
        return;
    a->follow->n_accounts--;
    list_remove(&a->link);
    list_remove(&a->in_queue);
    permit_account_fini(&a->account);
    account_files_fini(&a->account_files);
    free(a->name);
    free(a);
}

/* ---- An account's task ---- */

static void run(struct task *t)
{
    struct followed *a = CONTAINER_OF(t, struct followed, task);
    struct account_files *r = &a->account_files;
    a->err = (struct err){0};
    r->paths_ns = 0;
    a->search = a->doing == NEED_KEYS
                    ? account_files_find_forwarder(r, a->server, &a->from, &a->cancel)
                    : SEARCH_CANCELED;
    a->has_read = a->doing == NEED_READ || a->search == SEARCH_FILES_CHANGED ||
                  (a->doing == NEED_POLL && account_files_is_due(r)) ||
                  (a->doing == NEED_CHECK && !account_files_is_fresh(r));
    a->has_changed = a->has_read && account_files_refresh(r, a->name, a->server, &a->err);
}

static void begin(struct followed *a, enum need need)
{
    a->busy = true;
    a->doing = need;
    atomic_store(&a->cancel, false);
    a->server = sshconf_server_share(a->follow->server);
    list_remove(&a->in_queue);
    tasks_start(&a->follow->tasks, &a->task);
}

/* Start the account's next background task, if any. A task either reads the account's files or
 * searches them for a key that is allowed port forwarding. The two kinds alternate, so that neither
 * starves the other. */
static void start_next_task(struct followed *a)
{
    if (a->busy)
        return;
    if (a->forgotten || (!a->account.name && list_empty(&a->next_lookups))) {
        drop(a);
    } else if (!list_empty(&a->sockets) && !a->must_send && a->account.name &&
               (a->doing != NEED_KEYS || a->need == NEED_NOTHING)) {
        a->from = request_of(a->sockets.next)->socket.from;
        begin(a, NEED_KEYS);
    } else if (a->need != NEED_NOTHING) {
        list_move_all(&a->lookups, &a->next_lookups);
        begin(a, a->need);
        a->need = NEED_NOTHING;
    }
}

static void request_task(struct followed *a, enum need need)
{
    a->need = need > a->need ? need : a->need;
    start_next_task(a);
}

/* Return true if the task's result is obsolete: the configuration has changed in the meantime, or
 * the hub has forgotten the account. */
static bool is_outdated(const struct followed *a)
{
    return a->forgotten || a->server != a->follow->server;
}

static void finish(struct followed *a)
{
    if (is_outdated(a)) {
        list_move_all(&a->next_lookups, &a->lookups);
        a->must_send = true;
        a->need = NEED_READ;
    }
    make_all_ready(a, &a->lookups, &a->err);
    sshconf_server_free(a->server);
    a->server = NULL;
    a->busy = false;
    start_next_task(a);
}

static bool is_same_way(const struct sshconf_connection *x, const struct sshconf_connection *y)
{
    return x->local_port == y->local_port &&
           strcmp(x->address ? x->address : "", y->address ? y->address : "") == 0 &&
           strcmp(x->local_address ? x->local_address : "",
                  y->local_address ? y->local_address : "") == 0;
}

/* Answer the waiting Unix socket requests after the search for a key that is allowed port
 * forwarding. If the search found a key, all requests proceed. If not, refuse only the requests
 * with the client and local address that the search used (a->from). The other requests need their
 * own search. */
static void answer_sockets(struct followed *a)
{
    struct err err = {0};
    a->restarts = 0;
    a->forwards = a->search == SEARCH_FOUND;
    if (!a->forwards)
        err_set(&err, RC_PERMISSION, "no key of account %s is allowed to forward Unix sockets",
                a->name);
    list_each (link, &a->sockets)
        if (a->forwards || is_same_way(&request_of(link)->socket.from, &a->from))
            make_ready(a, request_of(link), &err);
}

/* The key files changed during the search for a key that is allowed port forwarding, so the search
 * must restart. After too many restarts, fail the waiting Unix socket requests. Without this limit,
 * files that keep changing would occupy a thread forever. */
static void count_restart(struct followed *a)
{
    struct err err = {0};
    if (++a->restarts <= RESTARTS_MAX)
        return;
    a->restarts = 0;
    err_set(&err, RC_LIMIT, "the key files of %s keep changing; try again later", a->name);
    make_all_ready(a, &a->sockets, &err);
}

static void done(struct task *t)
{
    struct followed *a = CONTAINER_OF(t, struct followed, task);
    if (a->has_read)
        a->read_at = a->follow->polls;
    a->paused_until = a->follow->polls + PAUSE_FACTOR * a->account_files.paths_ns /
                                             ((uint64_t)MONITOR_POLL_MS * NS_PER_MS);
    bool has_answer = a->search == SEARCH_FOUND || a->search == SEARCH_NOT_FOUND;
    if (has_answer && !a->must_send && !is_outdated(a))
        answer_sockets(a);
    if (a->search == SEARCH_FILES_CHANGED)
        count_restart(a);
    bool is_known = a->account_files.account.name || a->account.name;
    bool has_news = a->has_changed || (a->has_read && a->must_send && is_known);
    if (!has_news) {
        finish(a);
        return;
    }
    a->forwards = false;
    a->must_send = false;
    a->sent = 0;
    list_add_tail(&a->follow->to_send, &a->in_queue);
}

/* Send the next piece of an account's files to the hub. Accounts are served round-robin, so that
 * large files of one account do not delay the others. */
static void send_piece(struct followed *a)
{
    AUTO(buf_fini) struct buf body = {0};
    struct slice encoded = buf_slice(&a->account_files.encoded);
    struct slice piece = slice_skip(buf_slice(&a->account_files.files.read.record), a->sent);
    enum message_piece kind = is_outdated(a)                ? MESSAGE_PIECE_VOID
                              : piece.n > MESSAGE_PIECE_MAX ? MESSAGE_PIECE_MORE
                                                            : MESSAGE_PIECE_LAST;
    if (kind != MESSAGE_PIECE_LAST)
        piece.n = kind == MESSAGE_PIECE_MORE ? MESSAGE_PIECE_MAX : 0;
    message_wr_name(&body, a->name);
    buf_append_u8(&body, (uint8_t)kind);
    ssh_wr_string(&body, piece);
    ssh_wr_string(&body, kind == MESSAGE_PIECE_LAST ? encoded : (struct slice){0});
    message_send(a->follow->socket, MESSAGE_ACCOUNT, buf_slice(&body), -1);
    a->sent += piece.n;
    if (kind == MESSAGE_PIECE_MORE) {
        list_add_tail(&a->follow->to_send, &a->in_queue);
        return;
    }
    if (kind == MESSAGE_PIECE_LAST)
        permit_account_fini(&a->account);
    if (kind == MESSAGE_PIECE_LAST && encoded.n > 0) {
        enum rc rc = permit_account_decode(encoded, &a->account);
        must(rc == RC_OK);
    }
    finish(a);
}

static void poll_account(struct followed *a)
{
    uint64_t polls = a->follow->polls;
    uint64_t begun_ns = os_clock_now_ns();
    bool due;
    if (polls < a->slow_until || !account_files_try_poll(&a->account_files, &due)) {
        request_task(a, NEED_POLL);
        return;
    }
    if (os_clock_now_ns() - begun_ns > SLOW_POLL_NS)
        a->slow_until = polls + SLOW_POLLS;
    if (due)
        request_task(a, NEED_READ);
}

/* ---- The configuration ---- */

enum rc follow_read_config(const struct monitor_options *opt, struct sshconf_files *files,
                           struct monitor_config *out, struct err *err)
{
    struct monitor_config config = {0};
    enum rc rc = sshconf_server_read(&opt->args, files, &config.server, err);
    if (rc == RC_OK && opt->policy)
        rc = permit_policy_read(files, opt->policy, &config.policy, err);
    if (rc == RC_OK)
        *out = config;
    else
        sshconf_server_free(config.server);
    return rc;
}

static void read_config(struct follow *f, bool tell_anyway)
{
    AUTO(sshconf_files_fini) struct sshconf_files files = {0};
    struct monitor_config config = {0};
    (void)!follow_read_config(f->opt, &files, &config, &(struct err){0});
    permit_policy_fini(&config.policy);
    if (!tell_anyway && slice_eq(buf_slice(&files.record), buf_slice(&f->files.read.record))) {
        sshconf_server_free(config.server);
        return;
    }
    /* Check whether a reloaded configuration locks everybody out. At startup the hub does this
     * check itself. */
    if (config.server && f->server)
        lockout_check(&f->lockout, config.server, &f->tasks, f->socket);
    if (config.server) {
        sshconf_server_free(f->server);
        f->server = config.server;
    }
    struct sshconf_files old = f->files.read;
    f->files.read = files;
    files = old;
    message_send(f->socket, MESSAGE_CONFIG, buf_slice(&f->files.read.record), -1);
    list_each (link, &f->accounts) {
        struct followed *a = CONTAINER_OF(link, struct followed, link);
        a->must_send = true;
        a->forwards = false;
        atomic_store(&a->cancel, true);
        request_task(a, NEED_READ);
    }
}

/* ---- Entry points ---- */

void follow_init(struct follow *f, const struct monitor_options *opt, int socket)
{
    *f = (struct follow){.opt = opt, .socket = socket};
    list_init(&f->accounts);
    list_init(&f->to_poll);
    list_init(&f->to_send);
    list_init(&f->to_answer);
    tasks_init(&f->tasks);
    follow_reload(f);
}

void follow_request_free(struct follow_request *request)
{
    message_fini(&request->message);
    free(request);
}

void follow_fini(struct follow *f)
{
    list_each (link, &f->accounts) {
        struct followed *a = CONTAINER_OF(link, struct followed, link);
        a->forgotten = true;
        atomic_store(&a->cancel, true);
        start_next_task(a);
    }
    while (!list_empty(&f->accounts) || f->lockout.server) {
        struct follow_request *ready = follow_take_ready(f);
        if (ready)
            follow_request_free(ready);
        else if (f->tasks.running == 0)
            (void)follow_step(f);
        else if (poll(&(struct pollfd){f->tasks.finished[0], POLLIN, 0}, 1, LAST_TASK_MS) > 0)
            tasks_complete(&f->tasks);
        else
            return;
    }
    tasks_fini(&f->tasks);
    sshconf_server_free(f->server);
    sshconf_files_fini(&f->files.read);
}

void follow_reload(struct follow *f)
{
    read_config(f, true);
}

void follow_poll(struct follow *f)
{
    struct followed *oldest = NULL;
    f->polls++;
    if (tracked_files_are_due(&f->files))
        read_config(f, false);
    list_each (link, &f->accounts) {
        struct followed *a = CONTAINER_OF(link, struct followed, link);
        /* If a key search (NEED_KEYS) is running, schedule a poll of the account's files after it.
         * Without this, one search after another could postpone polling forever. Other tasks check
         * the files themselves. */
        if (a->busy && a->doing == NEED_KEYS && a->need == NEED_NOTHING)
            a->need = NEED_POLL;
        if (a->busy || a->forgotten || !a->account.name || f->polls < a->paused_until)
            continue;
        if (list_empty(&a->in_queue))
            list_add_tail(&f->to_poll, &a->in_queue);
        if (a->account_files.files.changing_polls == 0 && (!oldest || a->read_at < oldest->read_at))
            oldest = a;
    }
    if (oldest && f->polls - oldest->read_at >= REREAD_POLLS)
        request_task(oldest, NEED_READ);
}

bool follow_step(struct follow *f)
{
    if (!list_empty(&f->to_send))
        send_piece(CONTAINER_OF(list_pop(&f->to_send), struct followed, in_queue));
    if (!list_empty(&f->to_poll))
        poll_account(CONTAINER_OF(list_pop(&f->to_poll), struct followed, in_queue));
    return !list_empty(&f->to_send) || !list_empty(&f->to_poll);
}

static unsigned *count_of(struct followed *a, const struct follow_request *request)
{
    return request->message.kind == MESSAGE_LOOK_UP ? &a->n_lookups : &a->n_sockets;
}

struct follow_request *follow_take_ready(struct follow *f)
{
    if (list_empty(&f->to_answer))
        return NULL;
    struct followed *a = CONTAINER_OF(list_pop(&f->to_answer), struct followed, in_to_answer);
    struct follow_request *request = request_of(a->ready.next);
    list_remove(&request->link);
    --*count_of(a, request);
    if (list_empty(&a->ready))
        start_next_task(a);
    else
        list_add_tail(&f->to_answer, &a->in_to_answer);
    return request;
}

static bool add_waiting(struct followed *a, struct list *requests, struct follow_request *request)
{
    if (*count_of(a, request) == FOLLOW_WAITING_MAX) {
        err_set(&request->err, RC_LIMIT,
                "%u requests are already waiting for the hub to read the key files of account %s; "
                "try again later",
                FOLLOW_WAITING_MAX, a->name);
        return false;
    }
    ++*count_of(a, request);
    list_add_tail(requests, &request->link);
    return true;
}

static struct followed *find_followed(const struct follow *f, const char *name)
{
    list_each (link, &f->accounts) {
        struct followed *a = CONTAINER_OF(link, struct followed, link);
        if (strcmp(a->name, name) == 0)
            return a;
    }
    return NULL;
}

bool follow_look_up(struct follow *f, const char *name, struct follow_request *request)
{
    struct followed *a = find_followed(f, name);
    if (!a && f->n_accounts == FOLLOW_ACCOUNTS_MAX) {
        err_set(&request->err, RC_LIMIT,
                "the privileged helper has reached its limit of %u accounts", FOLLOW_ACCOUNTS_MAX);
        return false;
    }
    if (!a) {
        a = mem_alloc(sizeof(*a));
        *a = (struct followed){
            .follow = f, .name = mem_strdup(name), .must_send = true, .task = {run, done}};
        list_init(&a->in_queue);
        list_init(&a->next_lookups);
        list_init(&a->lookups);
        list_init(&a->sockets);
        list_init(&a->ready);
        list_init(&a->in_to_answer);
        f->n_accounts++;
        list_add_tail(&f->accounts, &a->link);
    }
    if (!add_waiting(a, &a->next_lookups, request))
        return false;
    a->forgotten = false;
    bool is_old = a->must_send || !a->account.name || f->polls - a->read_at >= REREAD_POLLS;
    request_task(a, is_old ? NEED_READ : NEED_CHECK);
    return true;
}

void follow_forget(struct follow *f, const char *name)
{
    struct followed *a = find_followed(f, name);
    if (!a)
        return;
    a->forgotten = a->must_send = true;
    a->forwards = false;
    atomic_store(&a->cancel, true);
    start_next_task(a);
}

/* Defer a Unix socket request until a search has found that the account has a key that is allowed
 * port forwarding. Without this check, a compromised hub could simply request root's sockets. */
bool follow_defers(struct follow *f, struct follow_request *request)
{
    struct followed *a = find_followed(f, request->socket.account);
    if (!a || a->forgotten || a->forwards || !add_waiting(a, &a->sockets, request))
        return false;
    start_next_task(a);
    return true;
}

static void cancel_in(struct list *requests, uint64_t serial)
{
    list_each (link, requests)
        if (request_of(link)->serial == serial)
            err_set(&request_of(link)->err, RC_CANCELED,
                    "the hub cancelled its request to the privileged helper for this socket");
}

void follow_cancel(struct follow *f, uint64_t serial)
{
    list_each (link, &f->accounts) {
        struct followed *a = CONTAINER_OF(link, struct followed, link);
        cancel_in(&a->sockets, serial);
        cancel_in(&a->ready, serial);
    }
}

const struct permit_account *follow_account(const struct follow *f,
                                            const struct monitor_socket *asked,
                                            enum sshconf_permit_use use, struct err *err)
{
    const struct followed *a = find_followed(f, asked->account);
    if (!a || a->forgotten || !a->account.name) {
        err_set(err, RC_PERMISSION, "no key of account %s is allowed to forward Unix sockets",
                asked->account);
        return NULL;
    }
    enum rc rc = permit_socket(f->server, &a->account, asked->from, use, asked->path, err);
    return rc == RC_OK ? &a->account : NULL;
}
