# "make help" lists the targets. All build output goes to build/.

# Where "make setup" builds the libraries that the system lacks.
export PKG_CONFIG_PATH := $(CURDIR)/build/libraries/lib/pkgconfig:$(PKG_CONFIG_PATH)

# Where ccache is there: what was compiled in another clone is good here, too.
export CCACHE_NOHASHDIR := 1
# A cache miss then costs no extra run of the preprocessor.
export CCACHE_DEPEND := 1

program := src/cmd/moat
packages := run
last_release := 5865cc1e
# CI lints the files that have changed since this commit, and runs their tests without a sample.
# docs/internals/hacking.md says when to update it.
last_checked := 66211f835
needs := build/test-needs.txt
TIER := test
$(if $(filter test ci soak,$(TIER)),,$(error Unknown TIER "$(TIER)"; use test, ci or soak))

# Of what meson says, only what is wrong.
configure = mkdir -p build; test -e build/build.ninja || echo "Configuring the build ..." >&2; \
	if test -e build/build.ninja; then ninja -C build build.ninja; \
	else rm -rf build/meson-private && meson setup build $(MESON_OPTIONS); fi \
	>build/setup.log 2>&1 || { grep ERROR build/setup.log || cat build/setup.log; exit 1; }

# ninja 1.10 lacks this option.
quiet = $$(test ! -t 1 && ninja --quiet --version >/dev/null 2>&1 && echo --quiet)

# Say nothing when nothing is to be done, and show progress only to a terminal.
# The arguments are the targets, and optionally a description of them.
ninja = ninja -C build -n $(1) | grep -q 'no work to do' || \
	{ echo "Compiling $(or $(2),$(1)) ..." >&2; ninja -C build $(quiet) $(1); }

.PHONY: build run quick test test-clients test-deb test-bare bench check fuzz proofs soak install uninstall \
	deb dist test-dist test-kubernetes setup unsetup format clean help

build: setup ## install missing build dependencies and build build/moat
	@$(configure)
	@$(call ninja,$(program))
	@ln -sf $(program) build/moat

run: build ## build, then run a server in this directory: make run ARGS='--name one'
	@exec build/moat server $(ARGS)

quick: packages := test
quick: setup ## build, then check the layers and run the unit tests with a few simulation seeds
	@$(configure)
	@$(call ninja,all)
	@tools/check layers
	@MOAT_SIM_SEEDS=$${MOAT_SIM_SEEDS:-5} MOAT_CLUSTER_SEEDS=$${MOAT_CLUSTER_SEEDS:-5} tests/run unit

test: packages := test
test: setup ## build and run every suite; ONLY=lease builds and runs a selection, by word or suite; TIER=ci or soak adds slow tests and etcd 3.7
	@$(configure)
	@MOAT_TIER=$(TIER) tests/run --needs $(ONLY) >$(needs)
	@if targets=$$(grep -v ^tools/ $(needs)); then $(call ninja,$$targets,the tests' programs); fi
	@ln -sf $(program) build/moat
	@! grep -qx tools/peers $(needs) || MOAT_TIER=$(TIER) tools/peers $(if $(filter test,$(TIER)),--debian)
	@! grep -qx tools/previous-release $(needs) || \
		tools/previous-release $(if $(filter test,$(TIER)),$(last_release))
	@MOAT_TIER=$(TIER) tests/run $(ONLY)

test-clients: packages := test
test-clients: build ## test with real clients (etcdctl, Patroni, Kubernetes and others); TIER=soak adds the test suites of etcd and Kubernetes
	@tools/peers
	@MOAT_TIER=$(TIER) tools/clients
	@MOAT_TIER=$(TIER) tests/clients/run

bench: build ## run the benchmarks (bench/run)
	@if test -x bench/run; then exec bench/run; else echo "bench/run does not exist."; fi

check: packages := check
check: build ## run format, lint, compiler, sanitizer and short fuzzing checks: make check ONLY='format asan'
	@tools/check $(ONLY)

fuzz: packages := check
fuzz: setup ## fuzz each target for FUZZ_SECONDS (60)
	@FUZZ_SECONDS=$${FUZZ_SECONDS:-60} tools/fuzz $(ONLY)

proofs: packages := proofs
proofs: setup ## prove with CBMC that the parsers are memory-safe; requires root: make proofs ONLY='scan rd'
	@tests/proofs/run $(ONLY)

soak: packages := check
soak: setup ## run or continue the long tests, about ten hours on two cores; ONLY=sim selects parts; ARGS=--list, --table or --again; MOAT_SOAK_FACTOR=2 doubles the seeds
	@exec tools/soak $(ARGS) $(ONLY)

.PHONY: site
site: packages := site
site: setup ## write the manual to build/site as HTML, with a search that works offline
	@tools/site/build

install: packages := install
install: build ## install the program, man pages and shell completions: make install PREFIX=/usr DESTDIR=/tmp/x SERVICES=yes
	@$(call ninja,$(program) $(if $(wildcard man/*.md),man))
	@tools/install

uninstall: ## remove the installed files; use the same PREFIX and DESTDIR
	@tools/install --remove

deb: packages := deb
deb: setup ## build Debian packages: moat (program and services), moat-etcd and moat-cfssl (command names)
	@tools/deb

test-deb: packages := test-deb
test-deb: setup ## test the Debian packages on minimal Debian machines under systemd; requires root
	@tools/deb
	@tests/deb/run

# These two call tools/setup themselves, because make runs the target "setup" for only one set of packages.
dist: ## write the release files for amd64 and arm64 to build/dist: tarballs, packages, images and the chart
	@tools/setup dist
	@tools/dist/build

test-dist: ## test the release files; requires root: make test-dist ONLY='image packages'
	@test "$$(id -u)" -eq 0 || { echo "These tests require root. Run: sudo make test-dist"; exit 1; }
	@tools/setup test-dist
	@$(MAKE) --no-print-directory build dist
	@$(call ninja,all)
	@MOAT_TIER=$(TIER) tools/peers $(if $(filter test,$(TIER)),--debian)
	@tools/previous-release $(if $(filter test,$(TIER)),$(last_release))
	@MOAT_TIER=$(TIER) tests/dist/run $(ONLY)

test-kubernetes: ## test the Helm chart on a real kubelet; requires root and micromamba: make test-kubernetes ONLY=Pending
	@test "$$(id -u)" -eq 0 || { echo "These tests require root. Run: sudo make test-kubernetes"; exit 1; }
	@tools/setup test-kubernetes
	@$(MAKE) --no-print-directory build
	@$(call ninja,$(program)-static)
	@tools/previous-release $(last_release) 7746ec72
	@tests/kubernetes/run $(ONLY)

test-bare: packages := test-deb
test-bare: setup ## try make run and make test on a minimal Debian; requires root: make test-bare ARGS='--release trixie --user'
	@tests/deb/bare $(ARGS)

.PHONY: check-tag publish outdated
check-tag: ## check a release's tag against meson.build and the changelog: make check-tag TAG=v1.2.3
	@tools/dist/check-tag >/dev/null

publish outdated: packages := publish
publish: setup ## sign and upload build/dist; tools/dist/publish lists the required variables
	@tools/dist/publish

outdated: setup ## list the libraries of the latest release, or of SBOM=FILE, that Debian has updated
	@tools/dist/outdated $(SBOM)

setup: ## list and install missing packages
	@tools/setup $(packages)

unsetup: ## undo the changes that make setup made to this system
	@tools/setup --undo

format: packages := check
format: setup ## format the C code according to .clang-format
	@command -v clang-format-14 >/dev/null || { \
		echo "Formatting requires clang-format-14, which only Debian 12 provides."; exit 1; }
	@find . -path ./build -prune -o -name '*.[ch]' -exec clang-format-14 -i {} +

clean: ## remove build/
	@rm -rf build

help: ## list these targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "make %-15s %s\n", $$1, $$2 }' Makefile
