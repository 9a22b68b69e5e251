/* inner - the parts of an image, for the files of this folder. */
#ifndef MOAT_BACKUP_RESTORE_INNER_H
#define MOAT_BACKUP_RESTORE_INNER_H

#include "backup/restore/image.h"
#include "backup/restore/key_rows.h"
#include "backup/restore/lease_set.h"
#include "db/bbolt/writer.h"

struct backup_image {
    struct backup_reader *reader;
    struct backup_image_facts facts;
    struct backup_source base;
    struct backup_source meta;
    const struct backup_source *rest; /* of the two, the source of all buckets but `key` */
    struct backup_key_rows keys;
    struct backup_lease_set leases;
    int64_t swept; /* the row finishedCompactRev; 0 if there is none */
    struct bbolt_shape shape;
    struct backup_scratch snapshot; /* of backup_image_map */
};

/* Set image->shape and image->facts.size. */
MUST_USE enum rc backup_image_measure(struct backup_image *image, struct err *err);

#endif
