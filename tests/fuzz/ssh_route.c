/* fuzz: pki/trust */
/* Any text as a published or pasted route, and any bytes as the contents of its PEM block. */
#include "core/base/must.h"
#include "core/x509/der.h"
#include "pki/trust/route.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static size_t count_lines(const char *text)
{
    size_t n = 0;
    for (; *text; text++)
        n += *text == '\n';
    return n;
}

static void check(struct slice text, struct arena *arena)
{
    struct route r;
    struct route again;
    if (route_parse(text, arena, &r, NULL) != RC_OK)
        return;
    must(count_lines(route_hosts_text(&r, arena)) == r.hosts.n);
    must(count_lines(route_authorities_text(&r, arena)) == r.authorities.n);
    enum rc rc = route_parse_word(route_word(&r, arena), arena, &again, NULL);
    must(rc == RC_OK && strcmp(again.pem, r.pem) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(buf_fini) struct buf pem = {0};
    const struct slice text = slice_of(data, size);
    check(text, &arena);
    pki_der_write_pem("MOAT SSH ROUTE", text, &pem);
    check(buf_slice(&pem), &arena);
    (void)!route_parse_word(arena_string(&arena, text), &arena, &(struct route){0}, NULL);
    return 0;
}
