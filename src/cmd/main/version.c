/* version - `moat version`. */
#include "cmd/common/cmd.h"
#include "core/os/process.h"

#include <crypt.h>
#include <expat.h>
#include <gnu/libc-version.h>
#include <jansson.h>
#include <lmdb.h>
#include <nghttp2/nghttp2.h>
#include <openssl/crypto.h>
#include <raft.h>
#include <stdio.h>
#include <uv.h>
#include <yaml.h>
#include <zlib.h>
#include <zstd.h>

static void print_libraries(void)
{
    XML_Expat_Version expat = XML_ExpatVersionInfo();
    int lmdb[3];
    mdb_version(&lmdb[0], &lmdb[1], &lmdb[2]);
    printf("linking %s\n", process_is_static() ? "static" : "dynamic");
    printf("expat %d.%d.%d\n", expat.major, expat.minor, expat.micro);
    printf("glibc %s\n", gnu_get_libc_version());
    printf("jansson %s\n", jansson_version_str());
    printf("libuv %s\n", uv_version_string());
    printf("libxcrypt %s\n", XCRYPT_VERSION_STR); /* libxcrypt has no version function */
    printf("libyaml %s\n", yaml_get_version_string());
    printf("lmdb %d.%d.%d\n", lmdb[0], lmdb[1], lmdb[2]);
    printf("nghttp2 %s\n", nghttp2_version(0)->version_str);
    printf("openssl %s\n", OpenSSL_version(OPENSSL_VERSION_STRING));
    printf("raft %d.%d.%d\n", RAFT_VERSION_MAJOR, RAFT_VERSION_MINOR, RAFT_VERSION_RELEASE);
    printf("zlib %s\n", zlibVersion());
    printf("zstd %s\n", ZSTD_versionString());
}

int moat_version(struct cli *cli)
{
    printf("moat %s\n", MOAT_VERSION);
    /* cli->command is NULL for `moat --version`. */
    if (cli->command && flag_bool(&cli->flags, "libraries"))
        print_libraries();
    return 0;
}
