/* layout - which members have links to each other, and which losses the cluster survives.
 *
 * Raft is never relayed, so a cluster works only while some voter has links to a quorum. With
 * outbound members (core/text/outbound.h), fewer losses can break that than the number of voters
 * suggests. A set of members is a bit mask of their indexes in the survey. */
#ifndef MOAT_DOCTOR_CLUSTER_LAYOUT_H
#define MOAT_DOCTOR_CLUSTER_LAYOUT_H

#include "doctor/cluster/conditions.h"

#define LAYOUT_VOTERS_MAX 15u /* every set of voters is examined, so larger clusters are not */
#define LAYOUT_LOSSES_MAX 16u

struct layout {
    size_t n;
    uint64_t voters;
    uint64_t outbound;
    uint64_t running; /* they answer with a leader, or another member hears them */
    uint64_t links[SURVEY_SERVERS_MAX]; /* for each running member: itself and its working links */
    bool has_broken_link;

    /* The remaining fields are set only if the cluster has outbound members, works, and has
     * reported the state of each link between an outbound member and another running member. */
    bool analysed;
    size_t tolerance; /* the cluster survives the loss of any so many running voters */
    /* The sets of voters whose loss stops the cluster although a quorum would still run. No set
     * contains another, and the smallest come first. */
    uint64_t fatal[LAYOUT_LOSSES_MAX];
    size_t fatal_n;
};

static inline uint64_t layout_bit(size_t index)
{
    return UINT64_C(1) << index;
}

bool layout_is_outbound(const struct pb_member *m);
struct layout layout_read(const struct survey_result *r, const struct conditions *c);
/* Return the members that still have a link to a possible leader after these members are lost. The
 * result is 0 if the cluster stops. */
uint64_t layout_serving(const struct layout *l, uint64_t lost);

#endif
