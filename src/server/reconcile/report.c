#include "server/reconcile/report.h"

#include "core/text/fields.h"

#define AT(field) offsetof(struct server_report, field)

static const char *const states[] = {"blocked", "empty", "member", "lost", "removed", NULL};
static const char *const askers[] = {"unknown", "member", "removed", NULL};

static const struct field fields[] = {
    {"name", FIELD_TEXT, AT(name)},           {"state", FIELD_WORD, AT(state), states},
    {"asker", FIELD_WORD, AT(asker), askers}, {"digest", FIELD_ID, AT(digest)},
    {"cluster", FIELD_ID, AT(cluster)},       {"member", FIELD_ID, AT(member)},
    {"leads", FIELD_BOOL, AT(leads)},         {"serves", FIELD_BOOL, AT(serves)},
    {"reason", FIELD_TEXT, AT(reason)},       {NULL},
};

void server_report_write(const struct server_report *r, struct buf *out)
{
    fields_write(fields, r, out);
}

enum rc server_report_read(struct slice json, struct arena *arena, struct server_report *out)
{
    enum rc rc = fields_read(fields, json, arena, out);
    if (rc == RC_OK && (out->member == 0 || (out->cluster == 0) != (out->state == SERVER_EMPTY)))
        return RC_MALFORMED;
    return rc;
}
