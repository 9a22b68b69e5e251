#include "server/peer/contacts.h"

#include "core/base/mem.h"
#include "core/os/atomic_file.h"
#include "core/text/outbound.h"
#include "db/member/address.h"
#include "db/state/members.h"
#include "server/peer/inner.h"

#include <inttypes.h>
#include <stdlib.h>

#define ID_DIGITS 16u

struct contacts_job {
    struct job job;
    struct peers *peers;
    const char *path;
    struct buf lines;
    struct err err;
};

void peers_append_contact(const struct pb_member *m, struct buf *lines)
{
    AUTO(mem_free_at) char *urls = address_join(m->peer_urls, m->peer_urls_n);
    bool is_new = m->is_learner && m->client_urls_n == 0; /* its address may be a stranger's */
    if (!is_new && !outbound_in_list(slice_str(urls)))
        buf_printf(lines, "%016" PRIx64 " %s\n", m->id, urls);
}

static void write_file(struct job *job)
{
    struct contacts_job *j = CONTAINER_OF(job, struct contacts_job, job);
    (void)!atomic_file_write(j->path, buf_slice(&j->lines), ATOMIC_FILE_SECRET, &j->err);
}

/* A failed write is repeated at the next start. */
static void on_written(struct job *job)
{
    struct contacts_job *j = CONTAINER_OF(job, struct contacts_job, job);
    if (j->err.rc != RC_OK)
        log_warn(j->peers->env->log, "peer.contacts_not_saved", "why", STR(j->err.text));
    j->peers->saves_contacts = false;
    peers_review(j->peers); /* the list may have changed meanwhile */
    buf_fini(&j->lines);
    free(j);
}

static void save(struct peers *p, struct slice lines)
{
    struct contacts_job *j = mem_alloc(sizeof(*j));
    *j = (struct contacts_job){
        .job = {.run = write_file, .done = on_written}, .peers = p, .path = p->opt.contacts};
    buf_append_slice(&j->lines, lines);
    buf_clear(&p->contacts);
    buf_append_slice(&p->contacts, lines);
    p->saves_contacts = true;
    worker_submit(p->env->workers, QUEUE_POOL, &j->job);
}

/* Return 0 unless the line begins with an ID and a space. */
static uint64_t parse_id(struct slice line)
{
    uint64_t id = 0;
    if (line.n <= ID_DIGITS || line.p[ID_DIGITS] != ' ')
        return 0;
    for (size_t i = 0; i < ID_DIGITS; i++) {
        if (hex_digit(line.p[i]) < 0)
            return 0;
        id = id << 4 | (uint64_t)hex_digit(line.p[i]);
    }
    return id;
}

void contacts_load(struct peers *p)
{
    if (p->opt.first_contacts.n > 0)
        save(p, p->opt.first_contacts);
    else if (atomic_file_read(p->opt.contacts, &p->contacts, NULL) != RC_OK)
        return;
    for (struct slice rest = buf_slice(&p->contacts); rest.n > 0;) {
        struct slice line = slice_take_until(&rest, '\n');
        uint64_t id = parse_id(line);
        if (id != 0)
            peers_note_announced(p, id, slice_skip(line, ID_DIGITS + 1));
    }
}

/* A member list without this member is older than the list from which this member has joined. */
void contacts_update(struct peers *p)
{
    const struct members *ms = state_members(member_state(p->opt.member));
    AUTO(buf_fini) struct buf lines = {0};
    if (p->saves_contacts || !members_find(ms, p->opt.self))
        return;
    for (size_t i = 0; i < ms->n; i++)
        peers_append_contact(&ms->v[i]->m, &lines);
    if (!slice_eq(buf_slice(&lines), buf_slice(&p->contacts)))
        save(p, buf_slice(&lines));
}
