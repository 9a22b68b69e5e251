/* proof - the vocabulary of a proof. docs/internals/proofs.md explains how to write one.
 *
 * A proof is a function prove_NAME(void) that calls moat's code with arbitrary arguments. */
#ifndef PROOFS_LIB_PROOF_H
#define PROOFS_LIB_PROOF_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

/* The assumption of all proofs: no object is larger than a process's address space on x86-64. */
#define OBJECT_MAX ((size_t)1 << 47)

/* ---- Directives ---- */

/* prove.py reads these. Inside a proof they apply to that proof, and elsewhere to the file. */
#ifndef READING_DIRECTIVES
/* Calls of each function F go to stub_F, which must not be static. */
#    define STUBS(...) _Static_assert(1, "")
/* These functions are assumed to change nothing that the proof uses, and may return anything. */
#    define IGNORES(...) _Static_assert(1, "")
/* Unroll the function's loops n - 1 times. The proof fails if a loop can run more often. */
#    define UNWIND(function, n) _Static_assert(1, "")
/* Also prove that no unsigned arithmetic wraps around, except in these functions. */
#    define NO_WRAP_EXCEPT(...) _Static_assert(1, "")
/* Use the solver CaDiCaL, which starts slowly, but is faster at long chains of arithmetic. */
#    define CADICAL() _Static_assert(1, "")
/* The proof must fail if this text of a file in src/ is replaced. */
#    define PLANTED(file, correct, wrong) _Static_assert(1, "")
#endif

/* ---- Statements ---- */

#define ASSUME(condition) __CPROVER_assume(condition)

/* Prove the condition. Later steps may use it, which saves the solver from deriving it again. */
#define CHECK(condition)                                                                           \
    ({                                                                                             \
        bool holds = (condition);                                                                  \
        __CPROVER_assert(holds, #condition);                                                       \
        ASSUME(holds);                                                                             \
    })

/* Require that some input gets here with a true condition. This exposes contradictory assumptions,
 * under which every other check would pass. */
#ifdef WITH_PLANTED_BUG
#    define REACH(condition) ((void)(condition))
#else
#    define REACH(condition) __CPROVER_assert(!(condition), "reach: " #    condition)
#endif

/* instrument.py wraps the index of each struct member in this. A pointer needs no further check. */
#define INDEX(member, i)                                                                           \
    __builtin_choose_expr(                                                                         \
        __builtin_types_compatible_p(__typeof__(member), __typeof__(&*(member))), (i), ({          \
            size_t index_used = (i);                                                               \
            CHECK(index_used < sizeof(member) / sizeof(*(member)));                                \
            index_used;                                                                            \
        }))

/* ---- Arbitrary values ---- */

#define ANY(type)                                                                                  \
    ({                                                                                             \
        type arbitrary;                                                                            \
        arbitrary;                                                                                 \
    })

/* Give a variable, which may be a struct, an arbitrary value. Its pointers become invalid. */
#define HAVOC(variable) ((variable) = ANY(__typeof__(variable)))
#define HAVOC_ARRAY(array)                                                                         \
    __CPROVER_array_replace((array), (ANY(struct { __typeof__(array) a; })).a)

_Bool nondet_bool(void);

/* CBMC lets a variable of type bool hold any byte, so ANY(bool) would be too general. */
static bool any_bool(void)
{
    return nondet_bool() ? true : false;
}

static size_t any_up_to(size_t max)
{
    size_t n = ANY(size_t);
    ASSUME(n <= max);
    return n;
}

/* Return a new object of exactly n arbitrary bytes. */
static uint8_t *any_bytes(size_t n)
{
    ASSUME(n <= OBJECT_MAX);
    return __CPROVER_allocate(n * sizeof(uint8_t), false);
}

static bool can_read(const void *p, size_t n)
{
    return n == 0 || (n <= OBJECT_MAX && __CPROVER_r_ok(p, n));
}

static bool can_write(void *p, size_t n)
{
    return n == 0 || (n <= OBJECT_MAX && __CPROVER_w_ok(p, n));
}

/* ---- Loops ---- */

/* To prove the Nth loop of function F for any number of iterations, define LOOP_F_N as one of the
 * two macros below. The last arguments give an arbitrary value to everything that the loop changes;
 * frames.py checks that nothing is missing.
 *
 * The invariant must hold when the loop begins. One iteration then runs from any state in which the
 * invariant holds, and the invariant must hold again afterwards. */
#define INDUCTION(invariant, ...) LOOP_HEAD(false, 0, invariant, __VA_ARGS__)

/* Like INDUCTION, and each iteration must also decrease an unsigned value. The loop therefore ends,
 * and the value never exceeds the one that it began with. */
#define DECREASING(value, invariant, ...) LOOP_HEAD(true, value, invariant, __VA_ARGS__)

struct loop_state {
    bool repeats;
    bool ended;
    uint64_t value;
};

enum { HAVOC_BEGINS = 1, BODY_BEGINS, BODY_ENDS };

/* frames.py looks for these assignments. */
#define LOOP_EVENT(event) ({ int loop_event = 4 * __LINE__ + (event); })

#define INDUCTIVE                                                                                  \
    for (struct loop_state loop_state = {0}; !loop_state.ended;                                    \
         loop_state.ended = true, LOOP_EVENT(BODY_ENDS))

#define LOOP_HEAD(decreases, measure, invariant, ...)                                              \
    ({                                                                                             \
        if (loop_state.repeats) {                                                                  \
            LOOP_EVENT(BODY_ENDS);                                                                 \
            REACH("the loop repeats");                                                             \
        } else {                                                                                   \
            LOOP_EVENT(HAVOC_BEGINS);                                                              \
        }                                                                                          \
        __CPROVER_assert(invariant, "loop invariant: " #invariant);                                \
        if (decreases && loop_state.repeats)                                                       \
            __CPROVER_assert((measure) < loop_state.value, "the loop decreases " #measure);        \
        loop_state.value = (measure);                                                              \
        __VA_ARGS__; /* also after the iteration, because these functions check the old values */  \
        if (loop_state.repeats)                                                                    \
            ASSUME(false);                                                                         \
        ASSUME(invariant);                                                                         \
        ASSUME((measure) <= loop_state.value);                                                     \
        loop_state.value = (measure);                                                              \
        loop_state.repeats = true;                                                                 \
        LOOP_EVENT(BODY_BEGINS);                                                                   \
    })

/* ---- The entry point ---- */

#ifdef PROOF
void PROOF(void);

void run_proof(void)
{
    PROOF();
#    ifndef WITH_PLANTED_BUG
    __CPROVER_assert(false, "the end"); /* frames.py reads the steps that lead here */
#    endif
}
#endif

#endif
