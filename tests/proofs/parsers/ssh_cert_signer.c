/* The signer of a parsed OpenSSH certificate is a part of the certificate's blob, for all inputs
 * that fit into an SSH packet. Three functions find the signature from the signer's position. */
#include "lib/ssh_part.h"
#include "lib/text.h"

UNWIND(read_key, 4);

#include "core/base/rd.c"
#include "ssh/proto/cert.c"
#include "ssh/proto/packet.h"

static struct slice certificate;
static struct slice unread; /* represents the part of the certificate that is left */

static void havoc_certificate(void)
{
    certificate.n = any_up_to(SSH_PACKET_MAX);
    certificate.p = any_bytes(certificate.n);
    unread = certificate;
}

struct slice stub_rd_bytes(struct rd *r, size_t n)
{
    CHECK(r->in.p == unread.p && r->in.n == unread.n);
    r->failed = r->failed || r->in.n < n || any_bool();
    r->in = HAVOC(unread);
    struct slice read = ANY(struct slice);
    ASSUME(r->failed || is_part_of(read, certificate));
    return read;
}

uint32_t stub_rd_u32_big(struct rd *r)
{
    (void)stub_rd_bytes(r, 4);
    return ANY(uint32_t);
}

uint64_t stub_rd_u64_big(struct rd *r)
{
    (void)stub_rd_bytes(r, 8);
    return ANY(uint64_t);
}

/* ssh_key.c proves that no type has more fields. */
const struct ssh_key_type *ssh_key_type_find(struct slice name, bool certified)
{
    static struct ssh_key_type type;
    type.fields = any_up_to(3);
    return any_bool() ? &type : NULL;
}

void prove_bytes(void)
{
    PLANTED("core/base/rd.c", "r->in.n < n", "r->in.n + 1 < n");
    havoc_certificate();
    const struct rd before = {any_inner_part_of(certificate), any_bool()};
    struct rd r = before;
    size_t n = ANY(size_t);
    struct slice read = rd_bytes(&r, n);
    CHECK(r.failed == (before.failed || before.in.n < n));
    CHECK(is_part_of(r.in, certificate) && (r.failed || is_part_of(read, certificate)));
    REACH(read.n > 0);
}

void prove_signer(void)
{
    STUBS(rd_bytes, rd_u32_big, rd_u64_big);
    IGNORES(is_list); /* ssh_cert.c checks its arguments. */
    PLANTED("ssh/proto/cert.c", "rd_done(&r) != RC_OK || kind", "kind");
    struct ssh_cert cert;
    havoc_certificate();
    enum rc rc = ssh_cert_parse(certificate, &cert, NULL);
    CHECK(rc != RC_OK || (certificate.n > 0 && is_part_of(cert.signer, certificate)));
    REACH(rc == RC_OK);
}
