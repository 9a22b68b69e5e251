#include "doctor/cluster/options.h"

#include "doctor/cluster/inner.h"

struct cluster_context cluster_context_of(struct connect_choice *c)
{
    struct cluster_context context = {.ctl_flags = connect_repeat_flags(c),
                                      .endpoints = ENDPOINTS_BY_DEFAULT,
                                      .invites = c->directory.applies,
                                      .client_dir =
                                          c->directory.applies ? c->directory.profile.dir : NULL};
    if (c->directory.identity)
        context.identity = &c->directory.profile;
    if (connect_needs_endpoints_flag(c))
        context.endpoints = ENDPOINTS_BY_FLAG;
    else if (connect_origin(c, "endpoints") == CONNECT_VARIABLE)
        context.endpoints = ENDPOINTS_BY_VARIABLE;
    return context;
}

static bool is_inferred(const struct connect_choice *c)
{
    static const char *const names[] = {"endpoints", "seeds", "discovery-srv", "cacert", "cert"};
    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        if (connect_is_set(c, names[i]) && connect_origin(c, names[i]) != CONNECT_FALLBACK)
            return false;
    return true;
}

/* A learner is not among the directory's endpoints, and no member list leads to it when it is cut
 * off. Returns an empty slice unless the server is a learner of the directory's cluster. */
static struct slice find_learner(const struct profile *directory,
                                 const struct machine_server *server)
{
    for (struct slice rest = slice_str(server->client_urls); rest.n > 0;) {
        struct slice url = slice_take_until(&rest, ',');
        if (profile_knows_learner(&directory->settings, url))
            return url;
    }
    return (struct slice){0};
}

void survey_add_local_server(const struct connect_choice *c, const struct machine_server *server,
                             struct survey_options *options, struct cluster_context *context)
{
    enum connect_origin endpoints = connect_origin(c, "endpoints");
    context->inferred = is_inferred(c);
    context->borrowed_certificate = connect_origin(c, "cert") == CONNECT_FALLBACK;
    if (server && endpoints == CONNECT_FALLBACK) {
        context->stranger = server->stranger;
        options->initial_cluster = server->initial_cluster;
    }
    if (server && server->running && endpoints == CONNECT_DIRECTORY)
        options->local_learner = find_learner(&c->directory.profile, server);
}

const struct survey_member *cluster_member_of(const struct survey_result *r,
                                              const struct machine *machine,
                                              const struct machine_server *server)
{
    const struct exam e = {.r = r, .context = &(struct cluster_context){.machine = machine}};
    for (size_t i = 0; i < r->members_n; i++)
        if (exam_local_server(&e, &r->members[i]) == server)
            return &r->members[i];
    return NULL;
}
