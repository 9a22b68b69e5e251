/* fuzz: pki/ca */
/* Any bytes as a CA's policy.yaml. */
#include "core/base/must.h"
#include "pki/ca/rules.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct rules rules = {0};
    struct err err = {0};
    if (rules_parse("policy.yaml", slice_of(data, size), &rules, &err) == RC_OK)
        for (size_t i = 0; i < rules.n; i++)
            must(rules.v[i].usages != 0 && rules.v[i].life_s > 0);
    else
        must(err.text[0]);
    rules_fini(&rules);
    return 0;
}
