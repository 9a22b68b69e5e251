/* fuzz: pki/doctor */
/* Any bytes as a file of certificates and keys: they are taken apart and judged, in each role, and
 * every finding can be printed. */
#include "pki/doctor/report.h"
#include "pki/doctor/tls.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const enum file_role roles[] = {ROLE_CERT, ROLE_KEY, ROLE_CACERT, ROLE_CRL};
    struct pem_file files[ARRAY_LEN(roles)];
    struct rule_report r = {0};
    struct buf out = {0};
    for (size_t i = 0; i < ARRAY_LEN(roles); i++) {
        files[i] = (struct pem_file){.path = "file", .role = roles[i]};
        pem_file_parse(&files[i], slice_of(data, size));
    }
    struct doctor_case c = {.cert = &files[0],
                            .key = &files[1],
                            .cacert = &files[2],
                            .crl = &files[3],
                            .host = "a.example",
                            .now_s = 1000000000};
    for (int server = 0; server < 2; server++) {
        c.server = server;
        doctor_examine_tls(&c, &r);
    }
    doctor_print(&r, &out);
    doctor_print_json(&r, &out);
    buf_fini(&out);
    rule_report_fini(&r);
    for (size_t i = 0; i < ARRAY_LEN(roles); i++)
        pem_file_fini(&files[i]);
    return 0;
}
