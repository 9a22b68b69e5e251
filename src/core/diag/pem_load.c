#include "core/diag/pem_load.h"

#include "core/diag/pem_rules.h"

#include <errno.h>

/* Set `err` from the one problem that is recorded in `r`, and free `r`. */
static enum rc report_finding(struct rule_report *r, const char *note, struct err *err)
{
    const struct rule_finding *found = &r->v[0];
    enum rc rc = err_set(err, RC_INVALID, "cannot use %s: %s%s. Fix: %s", found->where,
                         found->cause, note, found->fix);
    rule_report_fini(r);
    return rc;
}

static enum rc require(const struct pem_file *f, const struct pem_file *other, struct err *err)
{
    struct rule_report r = {0};
    char why[128];
    if (f->error) /* use Go's wording, as etcd does */
        return err_set(err, RC_NOT_FOUND, "open %s: %s", f->path,
                       f->error == ENOENT ? "no such file or directory"
                                          : strerror_r(f->error, why, sizeof(why)));
    if (pem_rules_check_format(&(struct file_subject){.file = f, .other = other}, &r))
        return RC_OK;
    return report_finding(&r, "", err);
}

enum rc pem_load_check_file(const struct pem_file *f, struct err *err)
{
    return require(f, NULL, err);
}

enum rc pem_load_check_pair(const struct pem_file *cert, const struct pem_file *key,
                            struct err *err)
{
    struct rule_report r = {0};
    enum rc rc = require(cert, key, err);
    if (rc == RC_OK)
        rc = require(key, NULL, err);
    if (rc != RC_OK || pem_rules_check_pair(&(struct file_subject){.file = cert, .other = key}, &r))
        return rc;
    return report_finding(&r, " (tls: private key does not match public key)", err);
}
