/* The handshake of the peer protocol, for all inputs. */
#include "lib/buf.h"
#include "lib/rd.h"

#include "server/peer/hello.c"

void prove_hello(void)
{
    PLANTED("server/peer/hello.c", "return rd_bytes(r, rd_u16(r));",
            "return slice_of(r->in.p, 1);");
    struct peer_hello hello;
    enum rc rc = peer_hello_decode(any_slice(), &hello);
    CHECK(is_slice(hello.urls) && is_slice(hello.name) &&
          peer_version(&hello) <= PEER_VERSION_NEWEST);
    REACH(rc == RC_OK && hello.starting && hello.urls.n == UINT16_MAX);
}

void prove_answer(void)
{
    PLANTED("server/peer/hello.c", "i < ARRAY_LEN(out->marks)", "i <= ARRAY_LEN(out->marks)");
    struct peer_answer answer;
    enum rc rc = peer_answer_decode(any_slice(), &answer);
    CHECK(is_slice(answer.why) && answer.refusal <= PEER_COPY);
    REACH(rc == RC_OK && answer.marks[0] != 0 && answer.why.n > 0);
}
