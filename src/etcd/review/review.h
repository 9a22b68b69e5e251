/* review - the rules about one server's settings and the files that they name.
 *
 * The server applies them when it starts and when it is asked (moatpb.Inspect/Diagnose), and
 * `moat doctor` applies them to the configurations that it finds. rules.c has the table. These
 * functions read files, so a running server calls them on a worker thread. */
#ifndef MOAT_ETCD_REVIEW_REVIEW_H
#define MOAT_ETCD_REVIEW_REVIEW_H

#include "core/diag/rule.h"
#include "core/env/env.h"
#include "etcd/conf/conf.h"
#include "etcd/review/origin.h"

#define REVIEW_SPACE_MIN (256ull << 20) /* less free space than this is reported */

/* What is known about the contents of the data directory (server/datadir/facts.h). */
struct review_data {
    bool exists;        /* it holds a database or a WAL */
    bool convertible;   /* it holds only etcd's data, which `moat import` can convert */
    struct err foreign; /* why moat cannot open it */
    bool alone;         /* it holds a cluster that has never had a second member */
    bool is_copy;       /* the cluster has stopped its server as a copy of a running member */
    const char *owner;  /* the other member of --initial-cluster that it belongs to, or NULL */
    char *home;         /* the directory below it that holds the data */
    char *db;
};

struct review {
    const struct conf *conf;
    const struct origin *origin;
    const struct review_data *data; /* NULL: the data directory is not examined */
    int64_t now_s;
    struct log *log; /* if not NULL, findings are also logged as start-up warnings */
};

/* Apply all rules, and add the findings and what was checked to out. */
void review_server(const struct review *r, struct rule_report *out);
/* Apply only the rules about TLS files, to a certificate, key, CA file and revocation list that
 * some other program uses. r->conf is not used. Each path may be NULL or empty. */
void review_tls_files(const struct review *r, const struct conf_tls *tls, bool server,
                      struct rule_report *out);
/* Report a configuration that the server refuses. where is the result of review_where. */
void review_refused(const char *where, const struct err *why, struct rule_report *out);

/* Log the start-up warnings of this process, which runs with conf. */
void review_log_own(const struct conf *conf, const struct env *env);

/* Return the source of a server's settings: a file, or "process 123 (etcd, member a)". config_file
 * may be "". The caller frees the result. */
char *review_where(const struct origin *o, const char *config_file);

#endif
