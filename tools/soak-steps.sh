#!/bin/bash
# The variables and functions that the commands in tools/soak-parts.txt can use.
# shellcheck disable=SC2034 # the table uses the variables

factor=$MOAT_SOAK_FACTOR
# The tier of the parts that repeat the integration tests under other conditions.
repeat_tier="test"
[ "$factor" -eq 1 ] || repeat_tier=ci

# build [TARGET...] - build the program, and these targets of ninja.
build()
{
    make --no-print-directory build
    [ $# -eq 0 ] || ninja -C build --quiet "$@"
}

# everything - build all tests, and get the reference programs and the earlier releases.
everything()
{
    build all src/cmd/moat-static
    tools/peers
    tools/clients --debian # for promtool
    tools/previous-release
}

# release_files - run "make dist", unless build/dist was made from this source.
release_files()
{
    local stamp=build/soak/dist.stamp
    tools/setup test-dist
    everything
    [ "$(cat $stamp 2>&1)" != "$MOAT_SOAK_SOURCE $(cksum build/dist/SHA256SUMS 2>&1)" ] || return 0
    make --no-print-directory dist
    echo "$MOAT_SOAK_SOURCE $(cksum build/dist/SHA256SUMS)" >$stamp
}

# soak_programs - get what only the integration tests of the soak tier use.
soak_programs()
{
    local version prefix=$PWD/build/peers/kubernetes
    tools/setup soak
    version=$(sed -n 's/^kubernetes_version=//p' tools/clients)
    [ -x "$prefix/bin/kubeadm" ] || CONDA_PKGS_DIRS=$PWD/build/conda micromamba create --yes --quiet --no-deps \
        --prefix "$prefix" --channel conda-forge "kubernetes-"{server,client,node}"=$version"
}

# etcd_suites - compile etcd's suites, and get the programs that they run.
etcd_suites()
{
    build
    tools/peers
    tools/previous-release 5865cc1e
    tests/etcd/build common e2e
    tools/clients --etcd-v2
}

kubernetes_programs()
{
    tools/setup test-kubernetes
    build src/cmd/moat-static
    tools/peers
    tools/previous-release 5865cc1e 7746ec72
}

# speed_builds COMMIT - build that release and this source in the same way, in build/soak/speed/old and new.
# The programs of tools/previous-release are not optimized, and build/ may have any options.
speed_builds()
{
    local side work=build/soak/speed
    rm -rf $work
    mkdir -p $work/old/tree $work/new
    git archive "$1" | tar -x -C $work/old/tree
    meson setup $work/old/build $work/old/tree -Dbuildtype=debugoptimized -Dtests=false
    meson setup $work/new/build . -Dbuildtype=debugoptimized -Dtests=false
    for side in old new; do
        ninja -C $work/$side/build --quiet src/cmd/moat
        mv $work/$side/build/src/cmd/moat $work/$side/moat
        rm -rf $work/$side/build $work/$side/tree
    done
}

# strictly COMMAND... - fail on a skip that CI would not accept either.
strictly()
{
    MOAT_EXPECTED_SKIPS=full "$@"
}

# share K N WORD... - print every Nth word, starting with the Kth. The N shares together have every word.
share()
{
    printf '%s\n' "${@:3}" | sed -n "$1~$2p"
}

# halves FUNCTION [ARGUMENT...] - call the function twice at once, with 1 and with 2 as its first argument.
halves()
{
    local half pids=() status=0 output=build/soak/halves.$$
    : >"$output"
    trap 'rm -f build/soak/halves.$$' EXIT
    for half in 1 2; do
        (trap - INT && "$1" $half "${@:2}" 2>&1 | tee -a "$output") &
        pids+=($!)
    done
    for half in "${pids[@]}"; do
        wait "$half" || status=1
    done
    tools/sum-closing-lines <"$output" || status=1
    return $status
}

# seeds SIMULATOR COUNT [OPTION...] - run so many seeds, times the factor, on two cores.
seeds()
{
    halves half_of_seeds "$@"
}

half_of_seeds()
{
    local count=$(($3 * factor / 2))
    "build/tests/sim/$2" --once --seed $((($1 - 1) * count + 1)) --seeds $count "${@:4}" |
        awk -v all="$count passed, 0 failed" '{ print; fflush() } END { exit $0 != all }'
}

half_of_planted()
{
    # shellcheck disable=SC2046 # one word a patch
    PLANTED_DIR=$PWD/build/planted-$1 tests/planted/run $(share "$1" 2 $(basename -s .patch tests/planted/*.patch))
}

# integration K N - run that share of the files of tests/integration. Its runner explains the variables.
integration()
{
    export MOAT_ACCESS_FILES=$((20 * factor)) MOAT_AUTH_STEPS=$((10000 * factor)) MOAT_CERTS=$((50 * factor))
    export MOAT_BACKUP_KILLS=$((10 * factor)) MOAT_RESTORES=$((50 * factor)) MOAT_KILLS=$((100 * factor))
    export MOAT_CLUSTER_SEEDS=$((3 * factor)) MOAT_CLUSTER_S=60 MOAT_DAMAGE_TRIALS=$((60 * factor))
    strictly tests/integration/run --share "$1/$2"
}

# kubernetes K N - run that share of the files of tests/kubernetes.
kubernetes()
{
    # shellcheck disable=SC2046 # one word a file
    tests/kubernetes/run $(share "$1" "$2" $(basename -s .py tests/kubernetes/test_*.py | sed 's/^test_//; s/$/:/'))
}
