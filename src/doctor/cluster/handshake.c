#include "doctor/cluster/handshake.h"

static void begin_next_probe(struct handshake *h)
{
    struct probe_options opt = h->own;
    opt.mode = doctor_next_probe(&h->link);
    if (opt.mode == PROBE_MODE_COUNT)
        return;
    opt.host = h->at.host;
    opt.out = &h->link.tries[opt.mode];
    h->dial = probe_dial_begin(h->loop, &h->at, &opt);
}

void handshake_begin(struct handshake *h, struct io_loop *loop, const struct fetch_endpoint *at,
                     const struct pem_file *cert, const struct pem_file *key)
{
    handshake_fini(h);
    h->at = fetch_endpoint_copy(at);
    h->link = (struct doctor_link){.url = h->at.text, .secure = at->tls};
    h->loop = loop;
    h->begun_ns = blocking_now_ns();
    if (cert && key && sk_X509_num(cert->certs) > 0)
        h->own = (struct probe_options){.chain = cert->certs, .key = key->key};
    begin_next_probe(h);
}

bool handshake_advance(struct handshake *h)
{
    if (h->dial && probe_dial_is_over(h->dial)) {
        handshake_stop(h);
        begin_next_probe(h);
    }
    return h->dial != NULL;
}

void handshake_stop(struct handshake *h)
{
    probe_dial_end(h->dial);
    h->dial = NULL;
}

void handshake_fini(struct handshake *h)
{
    handshake_stop(h);
    for (size_t i = 0; i < ARRAY_LEN(h->link.tries); i++)
        probe_fini(&h->link.tries[i]);
    fetch_endpoint_fini(&h->at);
    *h = (struct handshake){0};
}
