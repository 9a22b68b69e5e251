#include "ssh/client/agent.h"

#include "core/base/secret.h"
#include "ssh/proto/pair.h"
#include "ssh/proto/sign.h"
#include "ssh/proto/wire.h"

#include <errno.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

enum {
    SUCCESS = 6,
    REQUEST_IDENTITIES = 11,
    IDENTITIES_ANSWER = 12,
    SIGN_REQUEST = 13,
    SIGN_RESPONSE = 14,
    ADD_IDENTITY = 17,
    ADD_ID_CONSTRAINED = 25,
    EXTENSION = 27,
};
enum { RSA_SHA2_256 = 2, RSA_SHA2_512 = 4 };
enum { CONSTRAIN_LIFETIME = 1, CONSTRAIN_CONFIRM = 2 };

static void wait_at_most(int fd, unsigned seconds)
{
    const struct timeval limit = {.tv_sec = seconds};
    (void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit));
    (void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit));
}

enum rc agent_open(const char *path, int *fd, struct err *err)
{
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    if (strlen(path) >= sizeof(at.sun_path))
        return err_set(err, RC_INVALID, "the path is too long for a Unix socket");
    memcpy(at.sun_path, path, strlen(path) + 1);
    int s = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (s < 0)
        return err_set(err, RC_NO_FDS, "%s", strerrordesc_np(errno));
    wait_at_most(s, AGENT_LIST_S);
    if (connect(s, (const struct sockaddr *)&at, sizeof(at)) == 0) {
        *fd = s;
        return RC_OK;
    }
    enum rc rc = err_set(err, rc_of_errno(errno), "%s", strerrordesc_np(errno));
    close(s);
    return rc;
}

static bool exchange(int fd, struct slice request, struct buf *answer)
{
    uint8_t head[4];
    store_u32_big(head, (uint32_t)request.n);
    if (send(fd, head, sizeof(head), MSG_NOSIGNAL) != sizeof(head) ||
        send(fd, request.p, request.n, MSG_NOSIGNAL) != (ssize_t)request.n ||
        recv(fd, head, sizeof(head), MSG_WAITALL) != sizeof(head))
        return false;
    uint32_t n = rd_u32_big(&(struct rd){.in = {head, sizeof(head)}});
    return n > 0 && n <= AGENT_ANSWER_MAX &&
           recv(fd, buf_extend(answer, n), n, MSG_WAITALL) == (ssize_t)n;
}

/* Send a request to the agent and check the response's type. `answer` receives the response without
 * its type byte. */
static enum rc call(int fd, struct slice request, unsigned expected, struct buf *answer,
                    struct err *err)
{
    wait_at_most(fd, expected == SIGN_RESPONSE ? AGENT_SIGN_S : AGENT_LIST_S);
    if (!exchange(fd, request, answer)) {
        shutdown(fd, SHUT_RDWR); /* a late response must not be mistaken for the next one */
        return err_set(err, RC_CLOSED, "communication with agent failed");
    }
    if (rd_u8(&(struct rd){.in = buf_slice(answer)}) != expected)
        return err_set(err, RC_PERMISSION, "agent refused operation");
    buf_consume(answer, 1);
    return RC_OK;
}

enum rc agent_bind(int fd, const struct ssh_binding *binding, struct err *err)
{
    AUTO(buf_fini) struct buf request = {0};
    AUTO(buf_fini) struct buf answer = {0};
    buf_append_u8(&request, EXTENSION);
    ssh_wr_string(&request, SLICE_LIT("session-bind@openssh.com"));
    ssh_wr_string(&request, binding->host_key);
    ssh_wr_string(&request, binding->session_id);
    ssh_wr_string(&request, binding->signature);
    buf_append_u8(&request, false); /* is_forwarding: false, because this binding is for a login */
    return call(fd, buf_slice(&request), SUCCESS, &answer, err);
}

enum rc agent_list(int fd, struct buf *out, struct err *err)
{
    static const uint8_t request = REQUEST_IDENTITIES;
    AUTO(buf_fini) struct buf answer = {0};
    enum rc rc = call(fd, slice_of(&request, 1), IDENTITIES_ANSWER, &answer, err);
    if (rc != RC_OK)
        return rc;
    struct rd r = {.in = buf_slice(&answer)};
    uint64_t strings = 2ull * rd_u32_big(&r);
    struct slice keys = r.in;
    for (; strings > 0 && !r.failed; strings--)
        (void)ssh_rd_string(&r);
    if (rd_done(&r) != RC_OK)
        return err_set(err, RC_MALFORMED, "the SSH agent sent a malformed list of keys");
    buf_append_slice(out, keys);
    return RC_OK;
}

enum rc agent_sign(int fd, struct slice blob, const char *algorithm, struct slice data,
                   struct buf *out, struct err *err)
{
    AUTO(buf_fini) struct buf request = {0};
    AUTO(buf_fini) struct buf answer = {0};
    buf_append_u8(&request, SIGN_REQUEST);
    ssh_wr_string(&request, blob);
    ssh_wr_string(&request, data);
    buf_append_u32_big(&request, strcmp(algorithm, "rsa-sha2-512") == 0   ? RSA_SHA2_512
                                 : strcmp(algorithm, "rsa-sha2-256") == 0 ? RSA_SHA2_256
                                                                          : 0);
    enum rc rc = call(fd, buf_slice(&request), SIGN_RESPONSE, &answer, err);
    if (rc != RC_OK)
        return rc;
    struct slice signature = ssh_rd_string(&(struct rd){.in = buf_slice(&answer)});
    if (!ssh_signature_is_by(signature, algorithm)) /* old agents ignore the flags and use SHA-1 */
        return err_set(err, RC_UNSUPPORTED, "the SSH agent cannot sign with the algorithm %s",
                       algorithm);
    buf_append_slice(out, signature);
    return RC_OK;
}

enum rc agent_add(int fd, const struct pki_key *key, const char *comment,
                  struct agent_constraints constraints, struct err *err)
{
    AUTO(secret_buf_fini) struct buf request = {0};
    AUTO(buf_fini) struct buf limits = {0};
    AUTO(buf_fini) struct buf answer = {0};
    if (constraints.lifetime_s > 0) {
        buf_append_u8(&limits, CONSTRAIN_LIFETIME);
        buf_append_u32_big(&limits, constraints.lifetime_s);
    }
    if (constraints.confirm)
        buf_append_u8(&limits, CONSTRAIN_CONFIRM);
    buf_append_u8(&request, limits.n > 0 ? ADD_ID_CONSTRAINED : ADD_IDENTITY);
    ssh_pair_write(key, comment, &request);
    secret_buf_reserve(&request, limits.n);
    buf_append_slice(&request, buf_slice(&limits));
    return call(fd, buf_slice(&request), SUCCESS, &answer, err);
}
