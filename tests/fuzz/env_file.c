/* fuzz: etcd/review */
/* Any bytes as an environment file. */
#include "core/base/must.h"
#include "etcd/review/origin.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct origin o;
    origin_init(&o);
    origin_append_variables(&o, &o.env, slice_of(data, size));
    must(o.env.v[o.env.n] == NULL);
    (void)origin_variable(&o.env, SLICE_LIT("ETCD_NAME"));
    origin_fini(&o);
    return 0;
}
