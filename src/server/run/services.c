#include "server/run/services.h"

void services_open(struct services *s, const struct services_options *opt)
{
    struct api_options api = opt->api;
    api.routes = web_routes;
    api.route_count = web_route_count;
    api.route_arg = &s->web;
    s->api = api_new(&api);
    v2_api_init(&s->v2, s->api, opt->v2_listeners);
    web_init(&s->web, s->api, &s->v2, &opt->web);
    learner_lag_start(&s->lag, api.env, api.member, api.self.id);
}

void services_turn(struct services *s)
{
    api_turn(s->api);
    learner_lag_turn(&s->lag);
}

void services_close(struct services *s)
{
    if (!s->api)
        return;
    learner_lag_stop(&s->lag);
    /* Free the API first. It fails the pending requests, which still use s->v2 and s->web. */
    api_free(s->api);
    s->api = NULL;
    web_fini(&s->web);
    v2_api_fini(&s->v2);
}
