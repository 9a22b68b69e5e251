/* fuzz: switch/datadir */
/* Arbitrary bytes as etcd's database, as a .snap file, and as the v2 store inside a valid one. */
#include "core/base/crc32c.h"
#include "switch/datadir/inner.h"
#include "wire/field.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    AUTO(etcd_source_fini) struct etcd_source s = {0};
    AUTO(buf_fini) struct buf snapshot = {0};
    AUTO(buf_fini) struct buf file = {0};
    const struct slice in = slice_of(data, n);
    if (etcd_database_parse(&s.db, in, &s.arena) == RC_OK || etcd_snap_parse(&s, in) == RC_OK)
        return 0;
    raftpb_snapshot_encode(&(struct raftpb_snapshot){.index = 1, .term = 1, .data = in}, &snapshot);
    buf_append_varint(&file, TAG_VARINT(1));
    buf_append_varint(&file, crc32c(0, buf_slice(&snapshot)));
    buf_append_varint(&file, TAG_BYTES(2));
    buf_append_sized(&file, buf_slice(&snapshot));
    if (etcd_snap_parse(&s, buf_slice(&file)) == RC_OK && s.v2.n > 0)
        etcd_v2_delete(&s, s.v2.v[0], true);
    return 0;
}
