/* group - three members in one process, whose messages go from hand to hand. */
#ifndef MOAT_TESTS_MEMBER_GROUP_H
#define MOAT_TESTS_MEMBER_GROUP_H

#include "lab.h"

#define GROUP_N     3u
#define GROUP_FIRST 0x70u /* the first member's ID; the others' follow */

struct group {
    struct lab m[GROUP_N];
    char urls[GROUP_N][32];
    struct node_links links[GROUP_N];
    struct consensus_server servers[GROUP_N];
    struct consensus_bootstrap beginning;
    struct buf command;
    bool up[GROUP_N][GROUP_N];     /* connections, from and to */
    bool silent[GROUP_N][GROUP_N]; /* … on which nothing arrives for now */
    bool stalled[GROUP_N];         /* the member's database commits nothing for now */
    unsigned protocol;             /* the peer protocol version of new connections */
    unsigned carried;              /* messages */
};

/* Each says that its name is that (group_open_named), or nothing. They have a leader. */
void group_open(struct group *g);
void group_open_named(struct group *g, const char *const names[GROUP_N],
                      const char *const client_urls[GROUP_N]);
/* Start founders that support these levels and raise a new cluster. They are not connected yet. */
void group_found(struct group *g, const unsigned levels[GROUP_N]);
void group_close(struct group *g);

void group_run(struct group *g); /* until nothing is left to do */
void group_pass_ms(struct group *g, uint64_t ms);
/* Let time pass until one of them leads in a later term than `term`; not `but`. */
size_t group_elect(struct group *g, uint64_t term, size_t but);
void group_lead(struct group *g, size_t i); /* this one leads now */
/* Connect a member with the others, or cut it off. */
void group_connect(struct group *g, size_t i, bool up);
/* Stop, and start again with what it has on its disk. */
void group_restart(struct group *g, size_t i);

/* The same for all members; a test fails if it differs. */
int64_t group_revision(struct group *g);

#endif
