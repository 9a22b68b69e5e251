/* The protobuf scanner, for all inputs. */
#include "lib/slice.h"

STUBS(slice_skip);

#define LOOP_skip_group_1                                                                          \
    DECREASING(in->n, depth <= SCAN_GROUPS_MAX, havoc_slice(in), HAVOC(depth), HAVOC_ARRAY(open))

#include "wire/scan.c"

bool stub_scan_varint_long(struct slice *in, uint64_t *v)
{
    size_t before = in->n;
    havoc_slice(in);
    HAVOC(*v);
    bool ok = any_bool();
    ASSUME(ok ? in->n < before : in->n <= before);
    return ok;
}

enum rc stub_skip_group(struct slice *in, uint32_t number)
{
    size_t before = in->n;
    havoc_slice(in);
    ASSUME(in->n <= before);
    return ANY(enum rc);
}

enum rc stub_scan_skip(struct slice *in, uint32_t tag)
{
    CHECK((tag & 7) != SCAN_GROUP);
    return stub_skip_group(in, 0);
}

void prove_varint(void)
{
    PLANTED("wire/scan.c", "i < in->n", "i <= in->n");
    struct slice in = any_slice();
    size_t before = in.n;
    uint64_t v;
    bool ok = scan_varint_long(&in, &v);
    CHECK(is_slice(in) && (ok ? in.n < before : in.n <= before));
    REACH(ok && v == UINT64_MAX);
}

void prove_group(void)
{
    STUBS(scan_varint_long, scan_skip);
    PLANTED("wire/scan.c", "depth == SCAN_GROUPS_MAX", "depth > SCAN_GROUPS_MAX");
    struct slice in = any_slice();
    size_t before = in.n;
    enum rc rc = skip_group(&in, ANY(uint32_t));
    CHECK(is_slice(in) && in.n <= before);
    REACH(rc == RC_OK);
    REACH(rc == RC_LIMIT);
}

void prove_skip(void)
{
    STUBS(scan_varint_long, skip_group);
    PLANTED("wire/scan.c", "if (n > in->n)", "if ((uint32_t)n > in->n)");
    struct slice in = any_slice();
    size_t before = in.n;
    uint32_t tag = ANY(uint32_t);
    enum rc rc = scan_skip(&in, tag);
    CHECK(is_slice(in) && in.n <= before);
    REACH(rc == RC_OK && (tag & 7) == SCAN_BYTES && before - in.n > UINT32_MAX);
}

void prove_next(void)
{
    STUBS(scan_varint_long, skip_group);
    PLANTED("wire/scan.h", " || n > in->n", "");
    struct slice in = any_slice();
    size_t before = in.n;
    struct scan_field f;
    enum rc rc = scan_next(&in, &f);
    CHECK(is_slice(in) && (rc == RC_OK ? in.n < before : in.n <= before));
    CHECK(rc != RC_OK || (f.tag & 7) != SCAN_BYTES || is_slice(f.bytes));
    REACH(rc == RC_OK && (f.tag & 7) == SCAN_BYTES && f.bytes.n > UINT32_MAX);
}
