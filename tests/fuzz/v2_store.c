/* fuzz: db/v2store */
/* The v2 store's two parsers. The input is a list of pieces, each behind a byte with its length.
 * First the pieces are taken as requests of the log, then as keys and values of stored rows; what
 * comes of either is listed, waited on, and saved. */
#include "core/base/must.h"
#include "core/base/rd.h"
#include "db/v2store/rows.h"
#include "db/v2store/wait.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static bool on_event(struct v2_waiter *w, struct slice json)
{
    (void)w;
    must(json.n > 0 && json.p[json.n - 1] == '\n');
    return true;
}

static void put(void *arg, struct slice key, struct slice value)
{
    (void)arg;
    must(key.n > 0 && value.n > 0);
}

static void remove_row(void *arg, struct slice key)
{
    put(arg, key, key);
}

static void use(struct v2_store *s)
{
    AUTO(buf_fini) struct buf json = {0};
    struct v2_outcome outcome;
    struct v2_waiter w = {.event = on_event, .recursive = true, .stream = true, .since = 1};
    v2_get(s, &(struct v2_query){.recursive = true}, &outcome, &json);
    v2_wait(s, &w, SLICE_LIT("/"), &outcome, &json);
    must(v2_wait_resume(&w));
    v2_apply(s, &(struct v2_request){.method = V2_EXPIRE, .now_ns = INT64_MAX}, &outcome, NULL);
    v2_save(s, &(struct v2_sink){NULL, put, remove_row});
    v2_wait_cancel(&w);
}

static struct slice piece(struct rd *in)
{
    return rd_bytes(in, rd_u8(in));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO(buf_fini) struct buf json = {0};
    struct rng rng;
    struct v2_request r;
    struct v2_outcome outcome;
    rng_seed(&rng, 1);
    struct v2_store *s = v2_store_new(&rng);
    for (struct rd in = {.in = {data, size}}; in.in.n > 0 && !in.failed;)
        if (v2_request_decode(piece(&in), &r) == RC_OK)
            v2_apply(s, &r, &outcome, &json);
    use(s);
    v2_store_free(s);

    struct v2_loader loader = {.store = v2_store_new(&rng)};
    for (struct rd in = {.in = {data, size}}; in.in.n > 0 && !loader.damaged;) {
        struct slice key = piece(&in);
        (void)v2_load_row(&loader, key, piece(&in));
    }
    if (v2_load_end(&loader) == RC_OK)
        use(loader.store);
    v2_store_free(loader.store);
    return 0;
}
