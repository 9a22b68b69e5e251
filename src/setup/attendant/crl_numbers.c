/* crl_numbers - compares the CA's revocation lists with those that the voters use. The numbers come
 * from /metrics, because a member keeps its lists when the published keys are deleted. */
#include "core/x509/crl.h"
#include "etcd/client/outbound_route.h"
#include "setup/attendant/inner.h"
#include "wire/mailbox.h"

#include <stdlib.h>

#define ASK_MS  1000u /* for each voter */
#define POLL_MS 20u

/* Only its first client URL leads to an outbound member from every site. */
static struct texts list_voters(struct turn *t)
{
    struct texts urls = {0};
    struct arena *arena = &t->calls.arena;
    for (size_t k = 0; k < t->members.members_n && urls.n < TEXTS_MAX; k++) {
        const struct pb_member *m = &t->members.members[k];
        if (!m->is_learner && m->client_urls_n > 0)
            texts_add(&urls, arena, arena_string(arena, m->client_urls[0]));
    }
    return urls.n > 0 ? urls : t->cluster.endpoints;
}

static uint64_t deadline_for(const char *url)
{
    return blocking_deadline(outbound_route_timeout_ms(slice_str(url), ASK_MS));
}

/* A page that does not mention the CA counts as agreeing with it. */
static uint64_t number_in_use(struct turn *t, const char *page, const struct ca *ca)
{
    AUTO(pki_template_fini) struct pki_template template = {0};
    (void)!pki_cert_template(ca->chain.v[0], &template, NULL);
    const char *name = pki_list_find(&template.subject, PKI_COMMON_NAME);
    const char *series = turn_printf(t, "moat_tls_crl_number{endpoint=\"%s\",issuer=\"CN=%s\"}",
                                     ca->role == CA_ROLE_TLS ? "client" : "peer", name ? name : "");
    const char *at = ca->retired || ca->last_crl ? NULL : strstr(page, series);
    return at ? strtoull(at + strlen(series), NULL, 10) : ca->crl_number;
}

/* The directory does not record the number of a published list that suffices (pki/ca/merge.h). */
static bool is_known(struct turn *t, const struct ca *ca, uint64_t number)
{
    const char *key = ca->role == CA_ROLE_TLS ? MAILBOX_CRL_CLIENTS : MAILBOX_CRL_MEMBERS;
    struct pb_range_response keys = {0};
    uint64_t known = ca->crl_number;
    if (number > known && calls_get_prefix(&t->calls, key, false, &keys) == RC_OK)
        (void)!pki_crl_number(calls_find(&keys, key).value, true, ca->chain.v[0], &known, NULL);
    return number <= known;
}

/* The directory is read after each page, because another attendant may publish meanwhile. */
bool crl_numbers_are_known(struct turn *t)
{
    const struct texts urls = list_voters(t);
    for (size_t k = 0; k < urls.n; k++) {
        const char *page = members_fetch_metrics(t, urls.v[k], deadline_for(urls.v[k]));
        AUTO(ca_close) struct ca_dir ca;
        enum rc rc = turn_read_ca(t, &ca);
        for (size_t i = 0; i < ca.cas_n && rc == RC_OK; i++)
            if (!is_known(t, &ca.cas[i], number_in_use(t, page, &ca.cas[i])))
                return false;
    }
    return true;
}

static bool is_behind(struct turn *t, const struct ca_dir *ca, const char *page)
{
    for (size_t i = 0; i < ca->cas_n; i++)
        if (number_in_use(t, page, &ca->cas[i]) < ca->cas[i].crl_number)
            return true;
    return false;
}

enum rc crl_numbers_await(struct turn *t)
{
    AUTO(ca_close) struct ca_dir ca;
    enum rc rc = turn_read_ca(t, &ca);
    const struct texts urls = list_voters(t);
    for (size_t k = 0; k < urls.n; k++) {
        uint64_t deadline_ns = deadline_for(urls.v[k]);
        while (rc == RC_OK && blocking_now_ns() < deadline_ns &&
               is_behind(t, &ca, members_fetch_metrics(t, urls.v[k], deadline_ns)))
            rc = calls_pause(&t->a->loop, blocking_deadline(POLL_MS));
    }
    return rc;
}
