/* fuzz: ssh/client */
/* Any bytes as an agent's answers: a list that is passed on is whole, and a signature is by the
 * algorithm that was asked for. */
#include "core/base/must.h"
#include "ssh/client/agent.h"
#include "ssh/proto/sign.h"
#include "ssh/proto/wire.h"
#include <sys/socket.h>
#include <unistd.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO(buf_fini) struct buf keys = {0};
    AUTO(buf_fini) struct buf signature = {0};
    int ends[2];
    must(socketpair(AF_UNIX, SOCK_STREAM, 0, ends) == 0);
    (void)send(ends[1], data, size, MSG_DONTWAIT);
    shutdown(ends[1], SHUT_WR);
    (void)!agent_list(ends[0], &keys, NULL);
    for (struct rd r = {.in = buf_slice(&keys)}; r.in.n > 0;) {
        (void)ssh_rd_string(&r);
        (void)ssh_rd_string(&r);
        must(!r.failed);
    }
    if (agent_sign(ends[0], SLICE_LIT("key"), "rsa-sha2-512", SLICE_LIT("data"), &signature,
                   NULL) == RC_OK)
        must(ssh_signature_is_by(buf_slice(&signature), "rsa-sha2-512"));
    close(ends[0]);
    close(ends[1]);
    return 0;
}
