/* member - the v2 etcdctl commands member list, add, remove and update. */
#include "cmd/ctl2/inner.h"
#include "core/text/gotext.h"
#include "core/text/url.h"

#include <stdio.h>

static const char *text(struct slice s)
{
    return (const char *)s.p;
}

/* Check the number of arguments, then connect. */
static int check_args_and_connect(struct ctl2 *c, const char *usage,
                                  struct client_v2_members_call *out)
{
    int code = c->args_n == c->line.command->takes ? ctl2_connect(c, true)
                                                   : ctl2_print_error(EXIT2_ERROR, "%s", usage);
    *out = ctl2_asking(c);
    return code;
}

static int read_urls(struct ctl2 *c, const char *list, struct client_v2_texts *out)
{
    AUTO(conf_urls_fini) struct conf_urls urls = {0};
    struct err err = {0};
    if (conf_urls_parse(slice_str(list), &urls, &err) != RC_OK)
        return ctl2_print_error(EXIT2_ERROR, "%s", err.text);
    out->v = arena_alloc(&c->arena, urls.n * sizeof(*out->v));
    for (out->n = 0; out->n < urls.n; out->n++)
        out->v[out->n] = arena_copy(&c->arena, slice_str(urls.v[out->n].text));
    return EXIT2_OK;
}

int ctl2_member_list(struct ctl2 *c)
{
    struct client_v2_members_call asking;
    struct client_v2_members members;
    struct client_v2_member leader;
    int code = check_args_and_connect(c, "No arguments accepted", &asking);
    if (code != EXIT2_OK)
        return code;
    if (client_v2_members_list(&asking, &members) != RC_OK)
        return ctl2_failed(c, "");
    if (client_v2_members_leader(&asking, &leader) != RC_OK)
        return ctl2_failed(c, "Failed to get leader:  ");
    for (const struct client_v2_member *m = members.v; members.n > 0; m++, members.n--) {
        if (m->name.n == 0)
            printf("%s[unstarted]: peerURLs=", text(m->id));
        else
            printf("%s: name=%s peerURLs=", text(m->id), text(m->name));
        ctl2_print_list(m->peer_urls, ",");
        if (m->name.n > 0) {
            printf(" clientURLs=");
            ctl2_print_list(m->client_urls, ",");
            printf(" isLeader=%s", slice_eq(m->id, leader.id) ? "true" : "false");
        }
        putchar('\n');
    }
    return EXIT2_OK;
}

/* Print the environment variables that the new member must be started with. */
static void print_settings(const struct client_v2_members *all, struct slice id, const char *name)
{
    AUTO(buf_fini) struct buf cluster = {0};
    AUTO(buf_fini) struct buf out = {0};
    for (size_t i = 0; i < all->n; i++)
        for (size_t k = 0; k < all->v[i].peer_urls.n; k++)
            buf_printf(&cluster, "%s%s=%s", cluster.n ? "," : "",
                       slice_eq(all->v[i].id, id) ? name : text(all->v[i].name),
                       text(all->v[i].peer_urls.v[k]));
    buf_append_str(&out, "\nETCD_NAME=");
    go_quote(slice_str(name), &out);
    buf_append_str(&out, "\nETCD_INITIAL_CLUSTER=");
    go_quote(buf_slice(&cluster), &out);
    buf_append_str(&out, "\nETCD_INITIAL_CLUSTER_STATE=\"existing\"");
    ctl2_print_line(buf_slice(&out));
}

int ctl2_member_add(struct ctl2 *c)
{
    struct client_v2_members_call asking;
    struct client_v2_texts urls = {0};
    struct client_v2_member added;
    struct client_v2_members members;
    int code = check_args_and_connect(c, "Provide a name and a single member peerURL", &asking);
    if (code == EXIT2_OK)
        code = read_urls(c, c->args[1], &urls);
    if (code != EXIT2_OK)
        return code;
    if (client_v2_members_add(&asking, urls, &added) != RC_OK)
        return ctl2_failed(c, "");
    printf("Added member named %s with ID %s to cluster\n", c->args[0], text(added.id));
    if (client_v2_members_list(&asking, &members) != RC_OK)
        return ctl2_failed(c, "");
    print_settings(&members, added.id, c->args[0]);
    return EXIT2_OK;
}

/* If `word` is the name of exactly one member and is not a member ID, return that member's ID.
 * Otherwise return `word`. Names are not accepted if the program was invoked as etcdctl. */
static struct slice id_of(const struct ctl2 *c, const struct client_v2_members *members,
                          struct slice word)
{
    struct slice id = word;
    size_t named = 0;
    if (ctl2_is_etcdctl(c) || word.n == 0)
        return word;
    for (size_t i = 0; i < members->n; i++) {
        if (slice_eq(members->v[i].id, word))
            return word;
        if (slice_eq(members->v[i].name, word)) {
            id = members->v[i].id;
            named++;
        }
    }
    return named == 1 ? id : word;
}

int ctl2_member_remove(struct ctl2 *c)
{
    struct client_v2_members_call asking;
    struct client_v2_members members;
    bool found = false;
    int code = check_args_and_connect(c, "Provide a single member ID", &asking);
    if (code != EXIT2_OK)
        return code;
    if (client_v2_members_list(&asking, &members) != RC_OK)
        return ctl2_failed(c, "Error while verifying ID against known members: ");
    struct slice id = id_of(c, &members, slice_str(c->args[0]));
    for (size_t i = 0; i < members.n; i++) {
        found |= slice_eq(members.v[i].id, id);
        if (slice_eq(members.v[i].name, id))
            ctl2_print_error(0,
                             "Found a member named %s; if this is correct, please use its ID, eg:\n"
                             "\tetcdctl member remove %s\n",
                             text(id), text(members.v[i].id));
    }
    if (!found)
        return ctl2_print_error(
            EXIT2_ERROR, "Couldn't find a member in the cluster with an ID of %s.", text(id));
    if (client_v2_members_remove(&asking, id) != RC_OK) {
        fprintf(stderr, "Received an error trying to remove member %s: ", text(id));
        return ctl2_failed(c, "");
    }
    printf("Removed member %s from cluster\n", text(id));
    return EXIT2_OK;
}

int ctl2_member_update(struct ctl2 *c)
{
    struct client_v2_members_call asking;
    struct client_v2_texts urls = {0};
    struct client_v2_members members;
    int code = check_args_and_connect(c,
                                      "Provide an ID and a list of comma separated peerURL (0xabcd "
                                      "http://example.com,http://example1.com)",
                                      &asking);
    if (code == EXIT2_OK)
        code = read_urls(c, c->args[1], &urls);
    if (code != EXIT2_OK)
        return code;
    struct slice id = slice_str(c->args[0]);
    if (!ctl2_is_etcdctl(c)) {
        if (client_v2_members_list(&asking, &members) != RC_OK)
            return ctl2_failed(c, "");
        id = id_of(c, &members, id);
    }
    if (client_v2_members_update(&asking, id, urls) != RC_OK)
        return ctl2_failed(c, "");
    printf("Updated member with ID %s in cluster\n", text(id));
    return EXIT2_OK;
}
