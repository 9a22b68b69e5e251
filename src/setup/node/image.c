#include "setup/node/image.h"

#include "core/base/mem.h"
#include "core/cli/environment.h"
#include "setup/profile/places.h"

#include <errno.h>
#include <glob.h>
#include <string.h>
#include <unistd.h>

/* etcd's default is NAME.etcd in the working directory, which differs between its images.
 * Every container has /var/lib/moat, so "." matches that directory only if it is accessible. */
#define USUAL_DIRS "/{{*etcd*,data,{var,var/lib,bitnami}/etcd}{,/*},var/lib/moat/{.,*.etcd,data}}"
#define REFUSAL    "refusing to start an empty store in place of etcd: "

/* The chart chooses the data directory itself, so its users cannot follow the other advice. */
static const char *chart_advice(void)
{
    return environment_get("KUBERNETES_SERVICE_HOST")
               ? ". With moat's Helm chart, follow \"Move from another chart\" in "
                 "docs/howto/kubernetes.md instead"
               : "";
}

static enum rc check_dir(const char *dir, bool is_own, struct err *err)
{
    AUTO(mem_free_at) char *store = mem_printf("%s/member/snap", dir);
    bool has_data = access(store, F_OK) == 0;
    if (!has_data && errno == EACCES && !strstr(dir, "/lost+found"))
        return err_set(
            err, RC_PERMISSION,
            REFUSAL
            "%s may have etcd's data, and user %u has no permission to read it. "
            "Run the container as the owner of the files (--user), or set MOAT_IGNORE_ETCD=1%s",
            dir, geteuid(), chart_advice());
    if (!has_data || is_own)
        return RC_OK;
    return err_set(err, RC_EXISTS,
                   REFUSAL "%s has data, but is not the data directory. Start the server with that "
                           "path in ETCD_DATA_DIR or --data-dir. To start without that data, set "
                           "MOAT_IGNORE_ETCD=1%s",
                   dir, chart_advice());
}

enum rc image_check_volumes(const char *data_dir, bool is_new, struct err *err)
{
    const char *ignore = environment_get("MOAT_IGNORE_ETCD");
    glob_t dirs = {0};
    if (!environment_get("MOAT_IMAGE") || (ignore && strcmp(ignore, "1") == 0))
        return RC_OK;
    /* Any other path is the operator's choice, and means the same as in etcd's image. */
    if (is_new && (*data_dir != '/' || strstr(data_dir, PLACES_SYSTEM_DATA) == data_dir))
        (void)glob(USUAL_DIRS, GLOB_BRACE, NULL, &dirs); /* NOLINT(concurrency-mt-unsafe): no ~ */
    enum rc rc = check_dir(data_dir, true, err);
    for (size_t i = 0; i < dirs.gl_pathc && rc == RC_OK; i++)
        rc = check_dir(dirs.gl_pathv[i], false, err);
    globfree(&dirs);
    return rc;
}

const char *image_advice(const struct err *err)
{
    const char *image = environment_get("MOAT_IMAGE");
    if (!image || strcmp(image, "moat") != 0 || !strstr(err->text, "conflicting environment"))
        return "";
    return "This image sets ETCD_* variables. In place of etcd's image, use the image moat/etcd.\n";
}
