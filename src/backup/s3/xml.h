/* xml - parses the XML documents of S3: errors, and the pages of a ListObjectsV2 listing. */
#ifndef MOAT_BACKUP_S3_XML_H
#define MOAT_BACKUP_S3_XML_H

#include "core/base/arena.h"
#include "core/base/buf.h"

#define S3_MESSAGE_SIZE 4096u

/* Receives each element when it ends. path is like "/Error/Code". Returns false to fail. */
typedef bool s3_element_fn(void *arg, struct slice path, struct slice text);
MUST_USE bool s3_xml_read(struct slice xml, s3_element_fn *fn, void *arg);

/* The elements of an <Error> document. Missing elements are "", and long ones are cut. */
struct s3_error {
    char code[64];
    char message[S3_MESSAGE_SIZE];
    char region[64];
    int64_t server_time_s; /* 0 if missing */
};

/* Returns false, and sets *out to {0}, unless xml is an <Error> document with a code. */
bool s3_error_parse(struct slice xml, struct s3_error *out);

struct s3_object {
    const char *key; /* decoded; not empty */
    uint64_t size;
    int64_t modified_s; /* 0 if unknown */
};

struct s3_page {
    struct s3_object *objects;
    size_t count;
    bool truncated;         /* another page follows */
    const char *next_token; /* NULL if the server sent none */
    struct arena texts;
};

/* Returns false unless xml is a complete <ListBucketResult>. Call s3_page_fini in either case. */
MUST_USE bool s3_page_parse(struct slice xml, struct s3_page *out);
void s3_page_fini(struct s3_page *page);

#endif
