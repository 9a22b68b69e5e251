/* fuzz: ssh/enrol */
/* Any bytes as enrolment requests, as the privileged helper executes them. An unsigned request is
 * refused, and a signed one grants nothing beyond the invitation. */
#include "core/base/must.h"
#include "ssh/enrol/request.h"
#include "ssh/enrol/store.h"

#include <stdlib.h>
#include <unistd.h>

#define HOST "SHA256:hub"

enum { WEB_TOKEN, DESK, KEYS = 5 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static char dir[] = "/tmp/moat-fuzz-XXXXXX";
static struct pki_key *keys[KEYS];

static void clean_up(void)
{
    AUTO(arena_fini) struct arena arena = {0};
    unlink(arena_printf(&arena, "%s/tun", dir));
    rmdir(dir);
}

static const char *text_of(size_t key, struct arena *arena)
{
    uint8_t blob[ENROL_KEY_LEN];
    enrol_request_put_key(keys[key], blob);
    return enrol_key_text(slice_of(blob, sizeof(blob)), arena);
}

static void reset_records(void)
{
    AUTO(enrol_store_close) struct enrol_store s;
    struct arena *arena = &s.records.arena;
    must(enrol_store_open(&s, dir, NULL) == RC_OK);
    s.account = "tun";
    s.records.n = 0;
    enrol_put(&s.records, (struct enrol_record){"web", text_of(WEB_TOKEN, arena), 100, .host = HOST,
                                                .listen = 1});
    enrol_put(&s.records, (struct enrol_record){"desk", .key = text_of(DESK, arena), .host = HOST,
                                                .listen = 2, .shares = true});
    must(enrol_store_save(&s, NULL) == RC_OK);
}

static void check_records(void)
{
    AUTO(enrol_store_close) struct enrol_store s;
    struct enrol_records *all = &s.records;
    must(enrol_store_open(&s, dir, NULL) == RC_OK && !all->damaged && all->n >= 2);
    must(strcmp(all->v[0].key, text_of(DESK, &all->arena)) == 0);
    for (size_t i = 0; i < all->n; i++) {
        const struct enrol_record *r = &all->v[i];
        const char *rights = i == 0           ? "share (hub port 2)"
                             : i + 1 < all->n ? "reach desk"
                                              : "listen 1";
        must(strcmp(enrol_describe(r, &all->arena), rights) == 0);
        must(enrol_find_key(all, *r->key ? r->key : r->token) == r);
    }
}

static enum rc execute(struct slice body, int64_t now_s)
{
    return enrol_request_execute(body, dir, "192.0.2.7", now_s, &(struct err){0});
}

/* Three bytes of the signer's field, which is overwritten, select the keys and the time. */
static bool execute_signed(struct enrol_request q)
{
    const struct pki_key *signer = keys[q.signer[0] % KEYS];
    const struct pki_key *key = q.signer[1] < KEYS ? keys[q.signer[1]] : NULL;
    int64_t now_s = q.signer[2];
    enrol_request_put_key(signer, q.signer);
    must(execute(slice_of(&q, sizeof(q)), now_s) == RC_PERMISSION);
    enrol_request_sign(&q, HOST, signer, key);
    return execute(slice_of(&q, sizeof(q)), now_s) == RC_OK;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct enrol_request q;
    bool has_changed = false;
    if (!keys[0]) {
        for (size_t i = 0; i < KEYS; i++)
            must(pki_key_new(PKI_ED25519, 0, &keys[i], NULL) == RC_OK);
        must(mkdtemp(dir) && atexit(clean_up) == 0);
        reset_records();
    }
    must(execute(slice_of(data, size), 0) == RC_PERMISSION);
    for (size_t at = 0; at + sizeof(q) <= size; at += sizeof(q)) {
        memcpy(&q, data + at, sizeof(q));
        has_changed |= execute_signed(q);
    }
    check_records();
    if (has_changed)
        reset_records();
    return 0;
}
