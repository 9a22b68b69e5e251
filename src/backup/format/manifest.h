/* manifest - the list of a base's parts, which is the body of its manifest.
 *
 * The list has the format of sha256sum(1). The writer stores the manifest after all parts. */
#ifndef MOAT_BACKUP_FORMAT_MANIFEST_H
#define MOAT_BACKUP_FORMAT_MANIFEST_H

#include "backup/format/object.h"

#define BACKUP_PART_SIZE (16u << 20) /* bytes of each part but the last */
#define BACKUP_PARTS_MAX 1000000u

/* {0} is empty. To write a base, set header.name and the other fields except header.base.size and
 * header.base.part_size, and add the parts in order. */
struct backup_manifest {
    struct backup_header header;
    struct buf digests; /* the SHA-256 of each part */
};

void backup_manifest_fini(struct backup_manifest *m);
uint32_t backup_manifest_parts(const struct backup_manifest *m);
size_t backup_manifest_part_size(const struct backup_manifest *m, uint32_t part);
/* Write the name of a part, and return out. */
const char *backup_manifest_part_name(const struct backup_manifest *m, uint32_t part,
                                      char out[BACKUP_NAME_MAX]);

/* Record the next part. No part is empty, and only the last may be smaller than the first. */
void backup_manifest_add(struct backup_manifest *m, struct slice part);
/* Append the complete object to out. */
void backup_manifest_sign(const struct backup_manifest *m, const struct backup_keys *keys,
                          struct buf *out);

/* Make a manifest from an object that backup_object_open has verified. Returns RC_CORRUPT if the
 * list does not match the header. */
MUST_USE enum rc backup_manifest_parse(const struct backup_header *h, struct slice body,
                                       struct backup_manifest *out, struct err *err);
/* Returns RC_CORRUPT, with the part's name and the cause, unless these are the part's bytes. */
MUST_USE enum rc backup_manifest_check_part(const struct backup_manifest *m, uint32_t part,
                                            struct slice bytes, struct err *err);

#endif
