/* The sanitizers' options for the program that the integration tests run.
 *
 * The options are linked in, because tests, sshd and service managers replace the environment.
 * sanitizer.py reads the reports. Leak detection is left to the unit tests: it must trace the
 * process, which the programs that hold private keys do not allow. */

#define REPORTS "log_path=/tmp/moat-sanitizer-reports/report"

const char *__asan_default_options(void);
const char *__ubsan_default_options(void);

const char *__asan_default_options(void)
{
    return REPORTS ":detect_leaks=0";
}

const char *__ubsan_default_options(void)
{
    return REPORTS ":print_stacktrace=1";
}
