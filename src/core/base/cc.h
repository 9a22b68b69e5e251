/* cc - short names for the compiler extensions that moat uses beyond standard C. */
#ifndef MOAT_CORE_BASE_CC_H
#define MOAT_CORE_BASE_CC_H

#define MUST_USE         __attribute__((warn_unused_result))
#define PRINTF(fmt, arg) __attribute__((format(printf, fmt, arg)))
#define NORETURN         __attribute__((noreturn))
#define NOINLINE         __attribute__((noinline))

/* The compiler zeroes local variables. This exempts a large buffer on a hot path. */
#if __has_attribute(uninitialized)
#    define NOT_ZEROED __attribute__((uninitialized))
#else
#    define NOT_ZEROED
#endif

/* Call fini(&x) when the variable x goes out of scope. Use it in short functions; long functions
 * clean up with goto. */
#define AUTO(fini) __attribute__((cleanup(fini)))

#define ARRAY_LEN(a) (sizeof(a) / sizeof((a)[0]))

/* Return the struct of the given type whose member `field` is at ptr. */
#define CONTAINER_OF(ptr, type, field) ((type *)(void *)((char *)(ptr)-offsetof(type, field)))

/* The bit for an enum value in a bit set, as used in tables of allowed state transitions. */
#define TO(state) (1u << (state))

#endif
