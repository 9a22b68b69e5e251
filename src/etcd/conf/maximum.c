#include "etcd/conf/maximum.h"

#include "etcd/conf/source.h"

#include <inttypes.h>

/* The database maps twice its quota, and two databases are open while a snapshot is installed.
 * Together they must fit into the 128 TiB of a process's address space. */
#define QUOTA_BYTES_MAX (UINT64_C(16) << 40)
/* Ten years, which fits in an int64_t when converted to nanoseconds. */
#define TOKEN_TTL_S_MAX (UINT64_C(10) * 365 * 86400)

uint64_t conf_at_most(struct conf_notes *notes, const char *name, uint64_t value, uint64_t maximum)
{
    if (value <= maximum)
        return value;
    conf_note(notes, LOG_WARN, "%s=%" PRIu64 " is above moat's maximum: using %" PRIu64, name,
              value, maximum);
    return maximum;
}

void conf_apply_maximums(struct conf_notes *notes, struct conf *conf)
{
    const struct {
        const char *name;
        uint64_t *value;
        uint64_t maximum;
    } flags[] = {
        {"--auth-token-ttl", &conf->auth_token_ttl_s, TOKEN_TTL_S_MAX},
        {"--max-request-bytes", &conf->max_request_bytes, CONF_REQUEST_BYTES_MAX},
        {"--max-txn-ops", &conf->max_txn_ops, UINT32_MAX},
        {"--self-signed-cert-validity", &conf->self_signed_years, CONF_SELF_SIGNED_YEARS_MAX},
    };
    for (size_t i = 0; i < ARRAY_LEN(flags); i++)
        *flags[i].value = conf_at_most(notes, flags[i].name, *flags[i].value, flags[i].maximum);
    if (conf->quota_backend_bytes > 0)
        conf->quota_backend_bytes = (int64_t)conf_at_most(
            notes, "--quota-backend-bytes", (uint64_t)conf->quota_backend_bytes, QUOTA_BYTES_MAX);
}
