#include "setup/mailbox/newcomer.h"

#include "core/base/mem.h"
#include "core/base/secret.h"
#include "core/os/account.h"
#include "core/os/random.h"
#include "core/x509/der.h"
#include "core/x509/request.h"
#include "etcd/client/calls.h"
#include "pki/ca/event.h"
#include "setup/mailbox/first_contact.h"
#include "setup/mailbox/identity.h"
#include "wire/mailbox.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* The pause between reads of the mailbox grows from this to POLL_MS_MAX. */
#define POLL_MS_MIN 20u
#define POLL_MS_MAX 500u
#define DELETION_MS 1000u /* how long the attendant is given to act on the receipt */
#define DIAL_MS     3000u
#define WRITES_MAX  10u /* attempts to write the request while others change the mailbox */

struct newcomer {
    struct blocking_loop *loop;
    const struct token *token;
    struct identity identity;
    struct client *client;
    const char *endpoint;
    struct arena arena; /* holds the request and the answers that were returned */
    struct message_request request;
    struct slice request_text;
    char request_id[MESSAGE_ID_LEN + 1];
    bool answered;
    struct message_answer last;
    uint64_t poll_ms;
};

/* The mailbox as it was read. A message that no holder of the token wrote counts as missing. */
struct contents {
    struct pb_key_value request_kv;
    bool has_request;
    struct message_request request;
    char request_id[MESSAGE_ID_LEN + 1];
    struct slice answer_text;
    bool has_answer; /* for that request */
    struct message_answer answer;
};

/* ---- Connecting ---- */

static enum rc open_identity(struct newcomer *n, struct err *err)
{
    AUTO(buf_fini) struct buf cert = {0};
    AUTO(buf_fini) struct buf trusted = {0};
    AUTO(secret_buf_fini) struct buf key = {0};
    pki_der_write_pem("CERTIFICATE", n->token->cert, &cert);
    token_write_key(n->token, &key);
    enum rc rc = token_write_trusted(n->token, &trusted, err);
    const struct slice pem[] = {buf_slice(&cert), buf_slice(&key), buf_slice(&trusted)};
    return rc == RC_OK ? identity_open(&n->identity, pem, err) : rc;
}

/* The token is short-lived, and the server checks that by its own clock. Validity periods of the
 * servers would therefore add little, and would hide a wrong clock behind a failed handshake. */
static struct tls *new_tls(const struct newcomer *n, const char *protocols, struct err *err)
{
    struct tls_options opt = identity_options(&n->identity);
    opt.protocols = protocols;
    opt.ignore_dates = true;
    return tls_new(&opt, err);
}

static enum rc greet(struct newcomer *n, size_t *answered, struct err *err)
{
    struct tls *tls = new_tls(n, "http/1.1", err);
    enum rc rc = tls ? first_contact_send(n->loop, n->token, tls, answered, err) : RC_MALFORMED;
    tls_destroy(tls);
    return rc;
}

static enum rc open_client(struct newcomer *n, size_t first, struct err *err)
{
    const struct token *t = n->token;
    struct slice endpoints[TOKEN_ENDPOINTS_MAX];
    for (size_t i = 0; i < t->endpoints_n; i++)
        endpoints[i] = slice_str(t->endpoints[(first + i) % t->endpoints_n]);
    const struct client_options opt = {.endpoints = endpoints,
                                       .endpoints_n = t->endpoints_n,
                                       .tls = new_tls(n, "h2", err),
                                       .dial_timeout_ms = DIAL_MS};
    if (!opt.tls)
        return RC_MALFORMED;
    client_free(n->client);
    n->client = client_new(n->loop, &opt);
    n->endpoint = t->endpoints[first];
    return RC_OK;
}

static enum rc reconnect(struct newcomer *n, struct err *err)
{
    size_t first = 0;
    enum rc rc = greet(n, &first, err);
    return rc == RC_OK ? open_client(n, first, err) : rc;
}

/* A revoked or expired token shows as a lost connection, so ask the servers for the reason. */
static enum rc explain(struct newcomer *n, const struct calls *c, enum rc rc, struct err *err)
{
    struct err why = {0};
    if (rc == RC_PERMISSION)
        return first_contact_explain_spent(n->token, err);
    if (rc != RC_TIMEOUT)
        return calls_explain(c, rc, "use the invitation's mailbox", err);
    rc = reconnect(n, &why);
    if (rc != RC_OK)
        return err_set(err, rc, "%s", why.text);
    return err_set(err, RC_TIMEOUT,
                   "%s answers, but the cluster does not serve requests, probably because it has "
                   "no quorum: run `moat doctor` on a member",
                   n->endpoint);
}

static enum rc read_mailbox(struct newcomer *n, struct calls *c, struct contents *out)
{
    const struct token *t = n->token;
    AUTO(mem_free_at) char *prefix = mem_printf(MAILBOX_INVITE_PREFIX "%s/", t->id);
    AUTO(mem_free_at) char *request = message_key(t->id, MESSAGE_REQUEST);
    AUTO(mem_free_at) char *answer = message_key(t->id, MESSAGE_ANSWER);
    struct pb_range_response all = {0};
    *out = (struct contents){0};
    c->client = n->client;
    enum rc rc = calls_get_prefix(c, prefix, false, &all);
    if (rc != RC_OK)
        return rc;
    out->request_kv = calls_find(&all, request);
    out->answer_text = calls_find(&all, answer).value;
    out->has_request =
        message_read(t, MESSAGE_REQUEST, out->request_kv.value, &c->arena, &out->request) == RC_OK;
    if (!out->has_request)
        return RC_OK;
    message_id(out->request_kv.value, out->request_id);
    out->has_answer =
        message_read(t, MESSAGE_ANSWER, out->answer_text, &c->arena, &out->answer) == RC_OK &&
        strcmp(out->answer.request, out->request_id) == 0;
    return RC_OK;
}

enum rc newcomer_connect(struct blocking_loop *loop, const struct token *token,
                         struct newcomer **out, struct err *err)
{
    AUTO(calls_fini) struct calls c = {.retry = CALLS_RETRY_UNAVAILABLE};
    struct contents box;
    struct newcomer *n = mem_zalloc(sizeof(*n));
    n->loop = loop;
    n->token = token;
    enum rc rc = open_identity(n, err);
    if (rc == RC_OK)
        rc = reconnect(n, err);
    if (rc == RC_OK && (rc = read_mailbox(n, &c, &box)) != RC_OK)
        rc = explain(n, &c, rc, err);
    if (rc == RC_OK)
        *out = n;
    else
        newcomer_free(n);
    return rc;
}

void newcomer_free(struct newcomer *n)
{
    if (!n)
        return;
    client_free(n->client);
    identity_close(&n->identity);
    arena_fini(&n->arena);
    free(n);
}

const char *newcomer_endpoint(const struct newcomer *n)
{
    return n->endpoint;
}

enum rc newcomer_list_members(struct newcomer *n, struct arena *arena,
                              struct pb_member_list_response *out, struct err *err)
{
    struct calls c = {.client = n->client, .arena = *arena, .retry = CALLS_RETRY_UNAVAILABLE};
    enum rc rc = calls_run(&c, METHOD_MEMBER_LIST, &(struct pb_member_list_request){true}, out);
    if (rc != RC_OK)
        rc = explain(n, &c, rc, err);
    *arena = c.arena;
    client_status_fini(&c.status);
    return rc;
}

/* ---- The request ---- */

static const char *keep(struct newcomer *n, const char *text)
{
    return arena_string(&n->arena, slice_str(text ? text : ""));
}

const char *newcomer_describe_self(struct arena *arena)
{
    char host[256] = "";
    AUTO(os_account_fini) struct os_account own = {0};
    (void)gethostname(host, sizeof(host) - 1);
    if (os_account_find_uid(geteuid(), &own, NULL) == RC_OK)
        return arena_printf(arena, "%s@%s", own.name, host);
    return arena_printf(arena, "%u@%s", (unsigned)geteuid(), host);
}

enum rc newcomer_make_csr(const struct pki_key *key, const char *name, struct arena *arena,
                          const char **out, struct err *err)
{
    AUTO(buf_fini) struct buf pem = {0};
    struct pki_template t = {0};
    pki_list_add(&t.subject, PKI_COMMON_NAME, slice_str(name));
    enum rc rc = key ? pki_request_write(&t, key, &pem, err) : RC_OK;
    pki_template_fini(&t);
    *out = arena_string(arena, buf_slice(&pem));
    return rc;
}

static void set_request_text(struct newcomer *n, struct slice text)
{
    n->request_text = arena_copy(&n->arena, text);
    message_id(text, n->request_id);
}

static enum rc make_request(struct newcomer *n, const struct newcomer_request *r, struct err *err)
{
    AUTO(buf_fini) struct buf text = {0};
    char nonce[17];
    uint64_t random = 0;
    os_random(&random, sizeof(random));
    snprintf(nonce, sizeof(nonce), "%016" PRIx64, random);
    n->request = (struct message_request){.from = newcomer_describe_self(&n->arena),
                                          .at_s = calls_now_s(),
                                          .nonce = keep(n, nonce),
                                          .name = keep(n, r->name),
                                          .peer_url = keep(n, r->peer_url),
                                          .client_url = keep(n, r->client_url),
                                          .ssh_host = keep(n, r->ssh_host)};
    char binding[MESSAGE_ID_LEN + 1];
    enum rc rc =
        newcomer_make_csr(r->issuer_key, n->token->id, &n->arena, &n->request.issuer_csr, err);
    message_binding(&n->request, binding);
    if (rc == RC_OK)
        rc = newcomer_make_csr(r->client_key, binding, &n->arena, &n->request.client_csr, err);
    if (rc == RC_OK) {
        message_write(n->token, MESSAGE_REQUEST, &n->request, &text);
        set_request_text(n, buf_slice(&text));
    }
    return rc;
}

static enum rc explain_used(const struct newcomer *n, const struct message_request *by,
                            struct err *err)
{
    char at[EVENT_TIME_LEN + 1];
    event_time(by->at_s, at);
    AUTO(mem_free_at)
    char *as = *by->name ? mem_printf(" for the member %.64s (%.80s)", by->name, by->peer_url)
                         : mem_strdup("");
    return err_set(err, RC_PERMISSION,
                   "this token was already used by %.80s at %s%s. A token works once: create "
                   "another with `moat invite` on the CA's machine. If that use was not intended, "
                   "run there: moat invite --cancel %s",
                   by->from, at, as, n->token->id);
}

/* Make the mailbox hold our request. Returns RC_AGAIN if the mailbox has changed meanwhile. */
static enum rc place_request(struct newcomer *n, struct calls *c, const struct contents *box,
                             struct err *err)
{
    AUTO(mem_free_at) char *key = message_key(n->token->id, MESSAGE_REQUEST);
    bool written = false;
    if (box->has_request && strcmp(box->request_id, n->request_id) == 0)
        return RC_OK;
    if (box->has_request && !(box->has_answer && box->answer.state == ANSWER_REFUSED)) {
        if (message_same_request(&box->request, &n->request)) {
            set_request_text(n, box->request_kv.value); /* from an earlier run; continue it */
            return RC_OK;
        }
        if (!message_same_key(&box->request, &n->request) ||
            (box->has_answer && box->answer.state >= ANSWER_LEARNER))
            return explain_used(n, &box->request, err);
    }
    enum rc rc = calls_put_if(c, key, n->request_text, box->request_kv.mod_revision, &written);
    return rc != RC_OK ? explain(n, c, rc, err) : written ? RC_OK : RC_AGAIN;
}

enum rc newcomer_send_request(struct newcomer *n, const struct newcomer_request *r, struct err *err)
{
    enum rc rc = make_request(n, r, err);
    n->answered = false;
    n->poll_ms = POLL_MS_MIN;
    if (rc != RC_OK)
        return rc;
    for (unsigned i = 0; i < WRITES_MAX; i++) {
        AUTO(calls_fini) struct calls c = {.retry = CALLS_RETRY_UNAVAILABLE};
        struct contents box;
        rc = read_mailbox(n, &c, &box);
        rc = rc == RC_OK ? place_request(n, &c, &box, err) : explain(n, &c, rc, err);
        if (rc != RC_AGAIN)
            return rc;
    }
    return err_set(err, RC_LOCKED,
                   "cannot write the request, because another client keeps changing the keys below "
                   "%s: stop that client, and run the command again",
                   MAILBOX_INVITE_PREFIX);
}

/* ---- The answer ---- */

/* Returns RC_AGAIN if there is no new answer. */
static enum rc poll_answer(struct newcomer *n, struct err *err)
{
    AUTO(calls_fini) struct calls c = {.retry = CALLS_RETRY_UNAVAILABLE};
    struct contents box;
    enum rc rc = read_mailbox(n, &c, &box);
    rc = rc == RC_OK ? place_request(n, &c, &box, err) : explain(n, &c, rc, err);
    if (rc != RC_OK)
        return rc;
    if (!box.has_answer || strcmp(box.request_id, n->request_id) != 0 ||
        (n->answered && box.answer.state != ANSWER_REFUSED && box.answer.state == n->last.state &&
         strcmp(box.answer.note, n->last.note) == 0))
        return RC_AGAIN;
    n->answered = true;
    n->poll_ms = POLL_MS_MIN;
    return message_read(n->token, MESSAGE_ANSWER, box.answer_text, &n->arena, &n->last);
}

enum rc newcomer_await_answer(struct newcomer *n, uint64_t deadline_ns, struct message_answer *out,
                              struct err *err)
{
    for (;;) {
        struct err why = {0};
        enum rc rc = poll_answer(n, &why);
        if (rc == RC_OK) {
            *out = n->last;
            return out->state == ANSWER_REFUSED ? err_set(err, RC_INVALID, "%s", out->note) : RC_OK;
        }
        bool late = blocking_now_ns() >= deadline_ns;
        if (rc != RC_AGAIN && (rc != RC_TIMEOUT || late))
            return err_set(err, rc, "%s", why.text);
        if (late && n->answered)
            return RC_TIMEOUT;
        if (late)
            return err_set(err, RC_TIMEOUT,
                           "the request is not answered yet, because no attendant is running. On "
                           "the machine that has the CA, run: moat pki attend");
        uint64_t next_ns = blocking_deadline(n->poll_ms);
        n->poll_ms = n->poll_ms < POLL_MS_MAX ? n->poll_ms + n->poll_ms / 8 : POLL_MS_MAX;
        if (calls_pause(n->loop, next_ns < deadline_ns ? next_ns : deadline_ns) != RC_OK)
            return err_set(err, RC_CANCELED, "interrupted");
    }
}

bool newcomer_expects_caller(struct newcomer *n, const char *host)
{
    AUTO(calls_fini) struct calls c = {.retry = CALLS_RETRY_UNAVAILABLE};
    struct contents box;
    return read_mailbox(n, &c, &box) != RC_OK || !box.has_answer ||
           box.answer.state != ANSWER_GRANTED || texts_contain(box.answer.callers, host);
}

/* Usually the token is thus worthless by the time that `moat join` reports success. */
static void await_deletion(struct newcomer *n)
{
    uint64_t deadline_ns = blocking_deadline(DELETION_MS);
    enum rc rc = RC_OK;
    while (rc == RC_OK && blocking_now_ns() < deadline_ns) {
        AUTO(calls_fini)
        struct calls c = {.timeout_ms = POLL_MS_MAX, .retry = CALLS_RETRY_UNAVAILABLE};
        struct contents box;
        rc = calls_pause(n->loop, blocking_deadline(POLL_MS_MIN));
        if (rc == RC_OK)
            rc = read_mailbox(n, &c, &box);
    }
}

/* The default limits also apply to a token's user. A transaction counts with its net effect, so
 * deleting the answer makes room for the receipt. */
static enum rc replace_answer(struct newcomer *n, struct calls *c, const char *key,
                              struct slice receipt)
{
    AUTO(mem_free_at) char *answer = message_key(n->token->id, MESSAGE_ANSWER);
    struct pb_delete_range_request remove = {.key = slice_str(answer)};
    struct pb_put_request put = {.key = slice_str(key), .value = receipt};
    struct pb_request_op ops[] = {
        {.request_case = PB_OP_DELETE_RANGE, .request_delete_range = &remove},
        {.request_case = PB_OP_PUT, .request_put = &put}};
    const struct pb_txn_request txn = {.success = ops, .success_n = ARRAY_LEN(ops)};
    return calls_run(c, METHOD_TXN, &txn, NULL);
}

enum rc newcomer_send_receipt(struct newcomer *n, struct err *err)
{
    AUTO(calls_fini) struct calls c = {.client = n->client, .retry = CALLS_RETRY_UNAVAILABLE};
    AUTO(mem_free_at) char *key = message_key(n->token->id, MESSAGE_RECEIPT);
    AUTO(buf_fini) struct buf text = {0};
    struct err why = {0};
    message_write(n->token, MESSAGE_RECEIPT, &(struct message_receipt){n->request_id}, &text);
    enum rc rc = calls_put(&c, key, buf_slice(&text));
    if (rc != RC_OK && calls_failed_with(&c, ETCD_NO_SPACE))
        rc = replace_answer(n, &c, key, buf_slice(&text));
    if (rc == RC_OK)
        await_deletion(n);
    else
        rc = explain(n, &c, rc, &why);
    /* If the token no longer works, the receipt has nothing left to do. */
    return rc == RC_OK || rc == RC_PERMISSION ? RC_OK : err_set(err, rc, "%s", why.text);
}
