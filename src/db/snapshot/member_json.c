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
