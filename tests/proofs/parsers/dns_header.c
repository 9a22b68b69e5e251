/* The header of a DNS answer, for all inputs. libresolv is assumed to be correct. */
#include "lib/streams_resolv.h"

#include "net/dns/dns.c"

/* name_servers lists the addresses from /etc/resolv.conf. */
IGNORES(name_servers, res_nclose);

int res_ninit(res_state state)
{
    HAVOC(state->options);
    return ANY(int);
}

/* The answer's bytes are arbitrary from the start. */
int res_nquery(res_state state, const char *name, int class, int type, unsigned char *out, int size)
{
    CHECK(size >= 0 && size <= DNS_ANSWER_MAX && can_write(out, size));
    HAVOC(state->res_h_errno);
    errno = ANY(int);
    return ANY(int);
}

int res_nsearch(res_state state, const char *name, int class, int type, unsigned char *out,
                int size)
{
    return res_nquery(state, name, class, type, out, size);
}

void prove_query(void)
{
    PLANTED("net/dns/dns.c", "sizeof(out->bytes)", "sizeof(*out)");
    struct dns_answer answer;
    answer.why = NULL;
    answer.validated = false;
    dns_query("example.org", ANY(int), any_bool(), &answer);
    CHECK(!answer.why || is_string(answer.why));
    REACH(answer.validated);
}
