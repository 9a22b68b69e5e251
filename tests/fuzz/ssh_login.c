/* fuzz: ssh/proto */
/* All that a stranger can send to either end: raw bytes from the start, or messages in the first
 * exchange or behind it. A server lets nobody in for that, and a client believes no host. */
#include "../unit/ssh/proto/lab.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* As if it had been, but without keys: an exchange for each input would leave time for few. */
static void skip_exchange(struct ssh_session *s)
{
    struct buf offer = s->offer;
    s->offer = (struct buf){0};
    exchange_fini(s);
    s->offer = offer;
    s->muted = false;
    s->facts.exchanges = 1;
    ssh_set_phase(s, PHASE_SERVICE);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct rd r = {.in = {data, size}};
    unsigned how = rd_u8(&r);
    bool raw = how & 2;
    bool keyed = !raw && how & 4;
    AUTO(lab_fini) struct lab lab;
    lab_init(&lab, how);
    struct end *e = how & 1 ? &lab.server : &lab.client;
    struct end *stranger = e->other;
    lab.think_ns = how & 8;
    lab.piece_max = how & 16 ? 7 : lab.piece_max;
    stranger->deaf = true;
    end_start(e, false);
    end_start(stranger, true);
    buf_clear(&stranger->session->sealed);
    buf_append_slice(&stranger->session->sealed, raw ? r.in : SLICE_LIT("SSH-2.0-x\r\n"));
    lab_run(&lab, 10);
    if (keyed)
        skip_exchange(e->session);
    while (!raw && r.in.n > 0 && !r.failed)
        FORGE(stranger, "r", rd_bytes(&r, rd_u16(&r)));
    lab_run(&lab, 100);
    must(!lab.server.ready && (keyed || !lab.client.ready));
    return 0;
}
