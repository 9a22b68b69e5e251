/* The functions that scan a client's protobuf request without a message table, for all inputs. */
#include "lib/slice.h"

STUBS(scan_next);

/* The usual loop over the fields f of a message. */
#define EACH_FIELD(message, ...) INDUCTION(true, havoc_slice(&message), HAVOC(f), __VA_ARGS__)

/* Check two slices in a request, and replace the request with any in which both are valid. */
#define HAVOC_REQUEST(r, a, b)                                                                     \
    (CHECK(is_slice(r.a) && is_slice(r.b)), HAVOC(r), r.a = any_slice(), r.b = any_slice())

#define LOOP_codec_range_request_parse_1 EACH_FIELD(in, HAVOC(rc), HAVOC_REQUEST(r, key, range_end))
#define LOOP_codec_put_request_parse_1   EACH_FIELD(in, HAVOC(rc), HAVOC_REQUEST(r, key, value))
#define LOOP_txn_width_1                 EACH_FIELD(txn, HAVOC_ARRAY(counts))
#define LOOP_rewritten_bytes_1           EACH_FIELD(put, havoc_slice(&key), keeps_value = any_bool())
#define LOOP_compares_range_1            INDUCTION(true, havoc_slice(&compare), HAVOC(f))
#define LOOP_creates_watch_1             INDUCTION(true, havoc_slice(&request), HAVOC(f))
#define LOOP_add_operation_1             EACH_FIELD(op, HAVOC(*sum))
#define LOOP_add_txn_1                   EACH_FIELD(txn, HAVOC(*sum), HAVOC(success), HAVOC(failure))

#include "server/v3/kv.c"
#include "server/v3/request_cost.c"
#include "wire/kv_codec.c"

/* scan.c proves this. The bytes of a field of another type are an invalid slice. */
enum rc stub_scan_next(struct slice *in, struct scan_field *f)
{
    enum rc rc = ANY(enum rc);
    havoc_slice(in);
    HAVOC(*f);
    if (rc == RC_OK && (f->tag & 7) == SCAN_BYTES)
        f->bytes = any_slice();
    return rc;
}

/* ---- Range, Put and Txn ---- */

void prove_range(void)
{
    PLANTED("wire/kv_codec.c", "TAG_BYTES(2):\n        r->", "TAG_VARINT(2):\n        r->");
    struct pb_range_request r;
    enum rc rc = codec_range_request_parse(any_slice(), &r);
    CHECK(rc != RC_OK || (is_slice(r.key) && is_slice(r.range_end)));
    REACH(rc == RC_OK && r.key.n > 0);
}

void prove_put(void)
{
    PLANTED("wire/kv_codec.c", "r.value = f.bytes", "r.value.n = f.bytes.n");
    struct pb_put_request r;
    enum rc rc = codec_put_request_parse(any_slice(), &r);
    CHECK(rc != RC_OK || (is_slice(r.key) && is_slice(r.value)));
    REACH(rc == RC_OK && r.value.n > 0);
}

void prove_txn_width(void)
{
    PLANTED("server/v3/kv.c", "f.tag <= SCAN_TAG(3, ", "f.tag <= SCAN_TAG(4, ");
    size_t width = txn_width(any_slice());
    REACH(width > 0);
}

/* ---- The cost of a request, for rate limits ---- */

static uint64_t any_stored_size(void *arg, struct slice key)
{
    CHECK(is_slice(key));
    return ANY(uint64_t);
}

static const struct stored_sizes any_sizes = {any_stored_size};
static unsigned txn_depth; /* the depth of the transaction that the proof scans */

void stub_add_operation(struct slice op, const struct stored_sizes *stored, unsigned depth,
                        struct operations *sum)
{
    CHECK(is_slice(op) && stored == &any_sizes && depth == txn_depth && depth < WIRE_DEPTH_MAX);
    HAVOC(*sum);
}

/* Each nested call is one level deeper, so WIRE_DEPTH_MAX limits the recursion. */
void stub_add_txn(struct slice txn, const struct stored_sizes *stored, unsigned depth,
                  struct operations *sum)
{
    CHECK(is_slice(txn) && stored == &any_sizes && depth == txn_depth + 1);
    HAVOC(*sum);
}

void prove_cost_of_operation(void)
{
    STUBS(add_txn);
    PLANTED("server/v3/request_cost.c", "f.tag == SCAN_TAG(PUT_KEY, SCAN_BYTES)",
            "f.tag >> 3 == PUT_KEY");
    struct operations sum = ANY(struct operations);
    txn_depth = any_up_to(WIRE_DEPTH_MAX - 1);
    add_operation(any_slice(), &any_sizes, txn_depth, &sum);
    REACH(sum.writes > 0);
}

void prove_cost_of_txn(void)
{
    STUBS(add_operation);
    PLANTED("server/v3/request_cost.c", "depth < WIRE_DEPTH_MAX && ", "");
    struct operations sum = ANY(struct operations);
    HAVOC(txn_depth);
    add_txn(any_slice(), &any_sizes, txn_depth, &sum);
    REACH(sum.writes > 0);
}

void prove_cost_of_watch(void)
{
    PLANTED("server/v3/request_cost.c", "f.tag == SCAN_TAG(WATCH_CREATE, SCAN_BYTES)",
            "f.bytes.n > 0 && f.bytes.p[0] > 0");
    bool creates = creates_watch(any_slice());
    REACH(creates);
}
