#include "cmd/ctl/member_id.h"

#include "core/text/gotext.h"

#include <inttypes.h>

/* A hexadecimal argument with at least this many digits is always a member ID. A shorter argument,
 * such as "db1", may be a member name. */
#define ID_DIGITS_MIN 13

enum rc member_id_check(const struct ctl *ctl, const char *text, struct err *err)
{
    uint64_t id;
    if (cli_is_etcdctl(ctl->caller->name))
        return go_uint_parse(text, 16, &id, err);
    /* Reject an empty argument, which most likely comes from an unset shell variable. It would
     * otherwise match a member that has not started, because such a member has an empty name. */
    return *text ? RC_OK : err_set(err, RC_INVALID, "the member's ID or name is empty");
}

static int fail_with_member_list(const char *problem, const char *text,
                                 const struct pb_member_list_response *list)
{
    AUTO(buf_fini) struct buf known = {0};
    for (size_t i = 0; i < list->members_n; i++) {
        const struct pb_member *m = &list->members[i];
        buf_printf(&known, "\n  %16" PRIx64 "  ", m->id);
        buf_append_slice(&known, m->name.n > 0 ? m->name : SLICE_LIT("(no name yet)"));
        buf_append_str(&known, "  ");
        if (m->peer_urls_n > 0)
            buf_append_slice(&known, m->peer_urls[0]);
    }
    buf_append_u8(&known, 0);
    return cli_fail(EXIT_BAD_ARGS, "%s \"%s\"; use the ID of one of these members:%s", problem,
                    text, (const char *)known.p);
}

int member_id_resolve(struct ctl *ctl, const char *text, uint64_t *id)
{
    bool is_number = go_uint_parse(text, 16, id, NULL) == RC_OK;
    if (is_number && (strlen(text) >= ID_DIGITS_MIN || cli_is_etcdctl(ctl->caller->name)))
        return EXIT_OK;
    /* Read the list linearizably. A stale list could lack a new member, or contain a removed member
     * with the same name. */
    const struct pb_member_list_request request = {.linearizable = true};
    struct pb_member_list_response list;
    int code = ctl_call(ctl, METHOD_MEMBER_LIST, &request, &list);
    if (code != EXIT_OK)
        return code;
    size_t named = 0;
    uint64_t found = 0;
    for (size_t i = 0; i < list.members_n; i++) {
        if (is_number && list.members[i].id == *id)
            return EXIT_OK;
        if (slice_eq(list.members[i].name, slice_str(text))) {
            found = list.members[i].id;
            named++;
        }
    }
    if (named > 1)
        return fail_with_member_list("several members have the name", text, &list);
    if (named == 1)
        *id = found;
    /* If `text` is a number but matches no member, use it as the ID anyway. The server then rejects
     * the ID with the error message that scripts expect. */
    return named == 1 || is_number ? EXIT_OK
                                   : fail_with_member_list("no member has the name", text, &list);
}
