/* fuzz: ssh/proto */
/* Any messages of the connection protocol to a bare session, between any moves of its owner's. Each
 * channel is closed once, and nothing is left. */
#include "../unit/ssh/proto/lab.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum move { MESSAGE, DATA, RUN, OPEN, ACCEPT, GIVE_UP, SEND, PAUSE, FINISH, ANSWER, END, MOVES };

static void move_stream(struct stream *s, enum move move, unsigned n)
{
    enum ssh_channel_state state = s->channel->state;
    if (move == ACCEPT && state == CHANNEL_OFFERED)
        ssh_channel_accept(s->channel, &s->layer);
    if (move == GIVE_UP && state != CHANNEL_OPEN) {
        if (state == CHANNEL_OFFERED)
            ssh_channel_refuse(s->channel, SSH_REFUSAL_PROHIBITED, "no");
        else
            ssh_channel_cancel(s->channel);
        s->channel = NULL;
    }
    if (state != CHANNEL_OPEN)
        return;
    if (move == GIVE_UP)
        ssh_channel_abort(s->channel, "cut");
    if (move == SEND && s->stays)
        stream_send(s, n);
    if (move == PAUSE)
        s->layer.below->pause(s->layer.below, n & STREAMS);
    if (move == FINISH)
        s->layer.below->finish(s->layer.below);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO(lab_fini) struct lab lab;
    struct end *e = &lab.server;
    lab_init(&lab, 1);
    lab_start(&lab, true);
    lab_run(&lab, 10);
    lab.client.deaf = lab.any_bytes = e->holds = true;
    ssh_session_keep_alive(e->session, 5, 0);
    for (struct rd r = {.in = {data, least(size, 1024)}}; !r.failed && !e->closed;) {
        enum move move = rd_u8(&r) % MOVES;
        unsigned n = rd_u8(&r);
        struct stream *s = &e->streams[n % STREAMS];
        if (move == MESSAGE)
            FORGE(&lab.client, "r", rd_bytes(&r, n));
        else if (move == DATA)
            FORGE(&lab.client, "bus", MSG_CHANNEL_DATA, n % STREAMS, noise(s, 0, n * 128));
        else if (move == RUN)
            lab_run(&lab, n % 8);
        else if (move == ANSWER && e->session->answering)
            ssh_request_answer(e->session, n & 1, (struct slice){0});
        else if (move == END)
            ssh_session_end(e->session, SSH_REASON_APPLICATION, "bye");
        else if (s->channel)
            move_stream(s, move, n);
        else if (move == OPEN && !s->closed)
            lab_open(e, n % STREAMS, n, 0)->stays = n & STREAMS;
    }
    lab_run(&lab, 10);
    hang_up(e);
    for (struct stream *s = e->streams; s < e->streams + STREAMS; s++)
        if (s->channel)
            move_stream(s, ACCEPT, 0);
    lab_run(&lab, 10);
    return 0;
}
