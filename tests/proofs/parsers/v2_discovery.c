/* The parameters and headers of a request for /new, which creates a discovery token, for all
 * inputs. */
#include "lib/tokens_http.h"

STUBS(slice_skip, slice_eq_fold);

#define LOOP_read_origin_1 INDUCTION(i <= host.n, HAVOC(i))

#include "server/v2/token.c"

void prove_size(void)
{
    PLANTED("server/v2/token.c", "sizeof(t->size)", "sizeof(t->size) + 1");
    struct v2_call call = {.http = any_http_request()};
    struct token *t = (struct token *)any_bytes(offsetof(struct token, size) + sizeof(t->size));
    bool ok = read_size(&call, t);
    REACH(ok);
}

void prove_origin(void)
{
    PLANTED("server/v2/token.c", "i < host.n", "i <= host.n");
    struct v2_call call = {.http = any_http_request()};
    struct token t;
    bool ok = !is_of_another_page(call.http->head) && read_origin(&call, &t);
    CHECK(!ok || is_slice(t.origin));
    REACH(ok);
}
