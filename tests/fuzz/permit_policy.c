/* fuzz: ssh/policy */
/* Any bytes as a hub's policy. What a rule names, it must fit. */
#include "core/base/must.h"
#include "ssh/policy/match.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct permit_policy policy = {0};
    struct err err = {0};
    enum rc rc = permit_policy_parse("policy.yaml", slice_of(data, size), &policy, &err);
    must((rc == RC_OK) == !err.text[0]);
    for (size_t i = 0; i < PERMIT_SECTION_COUNT; i++) {
        for (const struct permit_rule *r = policy.rules[i]; r; r = r->next) {
            must(permit_match_rule(r, r->account, &r->addr) != PERMIT_MISSES);
            must(!r->to_key || permit_is_fingerprint(slice_str(r->to_key)));
        }
    }
    permit_policy_fini(&policy);
    return 0;
}
