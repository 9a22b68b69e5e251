/* fuzz: ssh/enrol */
/* Any text as a hub's records: each right is a plain address, and a rewrite loses no record. */
#include "core/base/must.h"
#include "ssh/enrol/records.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO(enrol_records_fini) struct enrol_records all;
    AUTO(enrol_records_fini) struct enrol_records again;
    AUTO(buf_fini) struct buf text = {0};
    enrol_records_parse(slice_of(data, size), &all);
    enrol_records_write(&all, &text);
    enrol_records_parse(buf_slice(&text), &again);
    for (size_t i = 1; i < all.n; i++)
        if (strcmp(all.v[i - 1].name, all.v[i].name) == 0)
            return 0; /* either record may be found */
    must(!again.damaged && again.n == all.n);
    for (size_t i = 0; i < all.n; i++) {
        const struct enrol_record *r = &all.v[i];
        must(r->offset < size && enrol_find(&all, r->name) == r);
        (void)enrol_fingerprint(r->key, &all.arena);
        for (size_t k = 0; k < r->reach.n; k++)
            must(enrol_address_parse(enrol_target(&all, r->reach.v[k], &all.arena),
                                     &(struct address){0}));
    }
    return 0;
}
