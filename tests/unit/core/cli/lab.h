/* lab - a program with a few commands of each kind. */
#ifndef MOAT_TEST_CLI_LAB_H
#define MOAT_TEST_CLI_LAB_H

#include "core/cli/command.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

struct lab_row {
    struct command is;
    int number; /* what a program has beside it */
};

enum { LAB_STORE, LAB_TELL, LAB_GROUPS };
static const char *const lab_groups[LAB_GROUPS] = {"Storing", "Telling"};
static const char *const lab_colours[] = {"red", "green", NULL};

static const struct flag lab_get_flags[] = {
    {"prefix", FLAG_BOOL, NULL, "all that begin so"},
    {"limit", FLAG_INT, NULL, "most lines"},
};
static const struct flag lab_node_flags[] = {{"cluster", FLAG_BOOL, NULL, "all nodes"}};
static const struct flag lab_clean_flags[] = {
    {"dir", FLAG_STRING, NULL, "where", .required = true}};
static const struct flag lab_common_flags[] = {
    {"hex", FLAG_BOOL, NULL, "in hexadecimal"},
    {"endpoints", FLAG_STRINGS, "one", "whom to ask"},
    {"write-out", FLAG_STRING, "simple", "the format", 'w'},
};

static const struct lab_row lab_rows[] = {
    {"get", "<key>", "prints a key", LAB_STORE, "Prints a key.\n\nOr many.",
     COMMAND_FLAGS(lab_get_flags), .number = 1},
    {"put", "<key> <value>", "writes a key", LAB_STORE, .number = 2},
    {"node", NULL, "asks nodes", LAB_TELL, COMMAND_FLAGS(lab_node_flags)},
    {"node list", NULL, "lists them", LAB_TELL, .number = 3},
    {"node status", NULL, "prints their status", LAB_TELL, .number = 4},
    {"clean", NULL, "cleans up", LAB_STORE, COMMAND_FLAGS(lab_clean_flags), .number = 5},
    {"paint", "[red|green]", "paints", LAB_TELL, .is.choices = lab_colours, .number = 6},
    {"pass", NULL, "passes on", LAB_TELL, COMMAND_FLAGS(lab_get_flags), .is.reads = READS_KNOWN,
     .number = 7},
    {"raw", NULL, "takes all", LAB_TELL, .is.reads = READS_NOTHING, .number = 8},
    {"gauge", NULL, "is new", LAB_TELL, .is.own = true},
};

static const struct program lab_program = {
    .about = "A program for tests.",
    .commands = &lab_rows[0].is,
    .commands_n = ARRAY_LEN(lab_rows),
    .row_size = sizeof(lab_rows[0]),
    .groups = lab_groups,
    .groups_n = LAB_GROUPS,
    .flags = lab_common_flags,
    .flags_n = ARRAY_LEN(lab_common_flags),
    .variables = "LAB_",
    .variables_read = (const char *const[]){"LAB_API", NULL},
    .etcds = true,
};

#endif
