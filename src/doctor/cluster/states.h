/* states - the states of disks and links, as the members' metrics report them. etcd and earlier
 * releases report none. If members disagree, the later value of an enum counts. */
#ifndef MOAT_DOCTOR_CLUSTER_STATES_H
#define MOAT_DOCTOR_CLUSTER_STATES_H

enum seen_disk {
    SEEN_DISK_UNKNOWN,
    SEEN_DISK_OK,
    SEEN_DISK_SLOW,
    SEEN_DISK_FULL,
    SEEN_DISK_HUNG,
    SEEN_DISK_DAMAGED,
};

enum seen_link {
    SEEN_LINK_UNKNOWN,
    SEEN_LINK_UP,
    SEEN_LINK_SLOW,
    SEEN_LINK_LOSSY,
    SEEN_LINK_DOWN,
    SEEN_LINK_ONE_WAY, /* the end that receives nothing reports this link as down */
};

#endif
