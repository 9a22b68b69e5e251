/* lab - a command of cfssl's as if it had been called, and JSON texts as if they were files. */
#ifndef MOAT_TESTS_CFSSL_LAB_H
#define MOAT_TESTS_CFSSL_LAB_H

#include "core/base/mem.h"
#include "pki/cfssl/cfssl.h"
#include "pki/cfssl/doc.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>
#include <unistd.h>

#define LAB_NOW 1766448031 /* 31 s into a minute */

struct lab {
    struct cli cli;
    struct cfssl c;
    char path[32]; /* of the last file */
};

#define LAB_OPEN(lab, ...)                                                                         \
    do {                                                                                           \
        const char *words[] = {__VA_ARGS__};                                                       \
        lab_open(lab, (int)ARRAY_LEN(words), (char **)(uintptr_t)words);                           \
    } while (0)

static inline void lab_open(struct lab *lab, int argc, char **argv)
{
    int status;
    *lab = (struct lab){.cli = {.program = &cfssl_program, .name = "cfssl"}};
    assert_true(cli_open(&lab->cli, argc, argv, &status));
    lab->c = (struct cfssl){
        .cli = &lab->cli, .flags = &lab->cli.flags, .now_s = LAB_NOW, .level = CFSSL_ERROR + 1};
}

static inline void lab_close(struct lab *lab)
{
    assert_int_equal(cli_close(&lab->cli, 0), 0);
}

/* The path of a new file with the text, which the caller unlinks. */
static inline const char *lab_file(struct lab *lab, const char *text)
{
    strcpy(lab->path, "/tmp/moat-cfssl-XXXXXX");
    int fd = mkstemp(lab->path);
    assert_true(fd >= 0);
    assert_int_equal(write(fd, text, strlen(text)), strlen(text));
    close(fd);
    return lab->path;
}

static inline void lab_says(struct lab *lab, enum cfssl_code code, const char *text,
                            const char *help)
{
    assert_int_equal(lab->c.code, code);
    if (!strstr(lab->c.text.text, text))
        fail_msg("%s is not in: %s", text, lab->c.text.text);
    if (!strstr(lab->c.help.text, help))
        fail_msg("%s is not in: %s", help, lab->c.help.text);
    lab->c.text = lab->c.help = (struct err){0};
}

#endif
