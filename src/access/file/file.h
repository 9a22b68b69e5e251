/* file - reads an access file (moat-access.yaml(5)).
 *
 * The reader accepts the whole file or nothing. It reads no other file, so the paths of SSH keys
 * are not resolved. */
#ifndef MOAT_ACCESS_FILE_FILE_H
#define MOAT_ACCESS_FILE_FILE_H

#include "access/rights/question.h"
#include "core/text/yaml.h"

#define ACCESS_FILE_BYTES_MAX (64 << 20)
#define ACCESS_FILE_DEPTH_MAX 16      /* nesting of YAML lists and mappings */
#define ACCESS_FILE_NODES_MAX 4000000 /* YAML nodes, with an alias counted as its contents */
#define ACCESS_FILE_TESTS_MAX 1000000 /* one for each user and question */

/* {0} is valid for access_file_fini. The struct may be moved. */
struct access_file {
    const char *path; /* as given, or "standard input" for "-" */
    const char *dir;  /* the directory that relative paths in the file start from */
    struct access_model model;
    const struct access_test *tests; /* in the order of the file */
    size_t tests_n;
    /* The mapping under `hub:`, or NULL. It has no cycles and no duplicate keys, and merge keys are
     * resolved. Its contents are not checked. */
    const struct yml_node *hub;
    /* Likely mistakes that do not make the file invalid, each as "PATH:LINE: warning: ...". */
    const char *const *warnings;
    size_t warnings_n;
    struct arena arena;
    struct arena nodes; /* the YAML tree, to which the fields above refer */
};

/* Read a file, or standard input if path is "-". Error messages start with PATH:LINE:COLUMN. */
MUST_USE enum rc access_file_read(const char *path, struct access_file *out, struct err *err);
/* The result does not refer to text. */
MUST_USE enum rc access_file_parse(const char *path, struct slice text, struct access_file *out,
                                   struct err *err);
void access_file_fini(struct access_file *f);

#endif
