#include "db/snapshot/member_json.h"

#include "core/text/json_write.h"

void member_json(struct buf *out, const struct pb_member *m)
{
    struct json_writer w = json_begin(out, JSON_PROTO);
    JSON_PUT(&w, "id", U64(m->id));
    json_put_strings(&w, "peerURLs", m->peer_urls, m->peer_urls_n);
    if (m->is_learner)
        JSON_PUT(&w, "isLearner", BOOL(true));
    if (m->name.n > 0)
        JSON_PUT(&w, "name", BYTES(m->name));
    if (m->client_urls_n > 0)
        json_put_strings(&w, "clientURLs", m->client_urls, m->client_urls_n);
    json_finish(&w);
}

static struct slice *read_urls(struct json_lex *l, struct arena *arena, size_t *n)
{
    AUTO(buf_fini) struct buf urls = {0};
    AUTO(buf_fini) struct buf scratch = {0};
    for (bool first = true; json_each(l, "[]", &first);) {
        struct slice url = arena_copy(arena, json_text(l, &scratch));
        buf_append(&urls, &url, sizeof(url));
    }
    *n = urls.n / sizeof(struct slice);
    return urls.n > 0 ? memcpy(arena_alloc(arena, urls.n), urls.p, urls.n) : NULL;
}

void member_json_read(struct json_lex *l, struct arena *arena, struct pb_member *m, bool *promote)
{
    AUTO(buf_fini) struct buf name = {0};
    AUTO(buf_fini) struct buf scratch = {0};
    bool negative;
    json_expect(l, '{');
    for (bool first = true; json_more(l, '}', &first);) {
        struct slice key = json_name(l, &name);
        if (slice_eq_fold(key, SLICE_LIT("id"))) {
            struct slice id = json_peek(l) == '"' ? json_text(l, &scratch) : json_number(l);
            if (id.n == 0 || json_number_len(id) != id.n ||
                !json_number_whole(id, &negative, &m->id))
                json_fail_syntax(l, l->at, "a member ID in the member list is not a number");
        } else if (slice_is(key, "name")) {
            m->name = arena_copy(arena, json_text(l, &scratch));
        } else if (slice_is(key, "peerURLs")) {
            m->peer_urls = read_urls(l, arena, &m->peer_urls_n);
        } else if (slice_is(key, "clientURLs")) {
            m->client_urls = read_urls(l, arena, &m->client_urls_n);
        } else if (slice_is(key, "isLearner") && json_take_word(l, "true")) {
            m->is_learner = true;
        } else if (promote && slice_is(key, "isPromote") && json_take_word(l, "true")) {
            *promote = true;
        } else {
            json_skip(l, &scratch);
        }
    }
}

bool member_json_parse(struct slice json, struct arena *arena, struct pb_member *m, bool *promote)
{
    struct json_lex l = {.all = json};
    member_json_read(&l, arena, m, promote);
    return json_peek(&l) == 0 && l.failed == RC_OK;
}
