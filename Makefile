# "make run" and "make test" install their own prerequisites. "make help" lists the other targets.

SHELL := bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help
MAKEFLAGS += --no-print-directory

# With -trimpath, all clones share the build cache.
export GOFLAGS := $(filter-out -trimpath,$(GOFLAGS)) -trimpath
export CGO_ENABLED := 0

# The soak and bench suites install MediaMTX here unless it is in PATH.
soak soak-% bench-%: export PATH := $(PATH):$(CURDIR)/build/tools/mediamtx/bin

# deps.sh installs these. build/tools is a link to a cache outside the clone.
STATICCHECK := build/tools/staticcheck@v0.8.2
GOFUMPT := build/tools/gofumpt@v0.12.0
BIOME := internal/tools/biome/node_modules/.bin/biome

BUILD := internal/tools/build.sh
DEPS := internal/tools/deps.sh
PROGRESS := internal/tools/progress.sh
RESUME := internal/tools/sections.sh
GOFILES := find . \( -name node_modules -o -path ./build \) -prune -o -name '*.go' -print
CORES = $(shell getconf _NPROCESSORS_ONLN)

# docs/releasing.md describes the build settings.
VERSION ?= $(shell cat VERSION)
ifdef URL
export DOWNLOAD_URL ?= $(URL:%/=%)/download
export UPDATE_URL ?= $(DOWNLOAD_URL:%/=%)/shoal-{board}.raucb
endif
SOURCE_ARCHIVE = shoal-$(VERSION)-source.tar.gz
SOURCE_URL ?= $(if $(DOWNLOAD_URL),$(DOWNLOAD_URL:%/=%)/$(SOURCE_ARCHIVE))
export SOURCE_URL

PROGRAM := build/shoal
PKG := ./...
FUZZTIME := 10s

.PHONY: help
help: ## list these targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  make %-16s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

# stage-TARGET makes TARGET and prints its duration. The caller has made its prerequisites.
stage-%:
	@TIMEFORMAT='==> $* took %0R s (CPU: %0U s user, %0S s system)'; \
		time $(MAKE) -o deps -o test-binaries $*

# Building

.PHONY: run build install
run: build ## build and run temporary servers with a small live event (ARGS="--nodes 1" adds flags)
	exec build/shoal demo $(ARGS)

build: ## build build/shoal for this machine
	@[ -e build/shoal ] || echo "The first build takes several minutes. Later ones take seconds."
	@$(PROGRESS) $(DEPS) go
	@$(PROGRESS) $(BUILD) here build/shoal

install: ## install the built binary as a systemd service, as root (PROGRAM, PREFIX, DESTDIR)
	PREFIX=$(PREFIX) DESTDIR=$(DESTDIR) internal/tools/install.sh $(PROGRAM)

CROSS := cross-amd64 cross-arm64 cross-armv7 cross-armv6

.PHONY: cross $(CROSS)
cross: $(CROSS) ## build build/shoal-linux-* for amd64, arm64, armv7 and armv6

$(CROSS): cross-%:
	$(BUILD) $* build/shoal-linux-$*

PLATFORMS := amd64 arm64 armv7
DEBS := deb-amd64 deb-arm64 deb-armv6

.PHONY: packages container $(DEBS) test-packages
packages: $(DEBS) container ## build the .deb packages and the container image in build/release, as root

# The armhf package holds the ARMv6 binary, which also runs on the oldest Raspberry Pis.
$(DEBS): deb-%: cross-%
	@rm -f build/release/shoal_*_$(*:armv6=armhf).deb
	deploy/deb/build.sh build/shoal-linux-$* $(*:armv6=armhf) $(VERSION) build/release

container: deps-release $(PLATFORMS:%=cross-%)
	deploy/container/build.sh build/release/shoal-container.tar $(VERSION) $(PLATFORMS)

test-packages: packages deps-site deps-test-packages ## install and run the .deb and the container image, as root
	deploy/test/run.sh

BOARD := pi

.PHONY: image image-run image-binaries test-image
image: ## build the appliance in build/image, as root (BOARD=pi, pi5 or arm64)
	@$(PROGRESS) $(MAKE) image-binaries
	@$(PROGRESS) firmware/image/build.sh $(BOARD) $(VERSION) build/image

image-run: image-binaries deps-qemu ## boot a new arm64 appliance in QEMU and print its URL, as root
	RAW=1 firmware/image/build.sh arm64 $(VERSION) build/image-run
	firmware/image/run.sh build/image-run/shoal-arm64-$(VERSION).img

image-binaries: deps-image cross-arm64
	COMMAND=shoal-helper $(BUILD) arm64 build/shoal-helper-linux-arm64

test-image: image-binaries deps-qemu ## boot, provision and update the appliance in QEMU, as root (ARGS="boot wifi")
	firmware/image/test/run.sh $(ARGS)

.PHONY: release site check-release
release: check-release ## build and sign everything that users download, as root (see docs/releasing.md)
	rm -rf build/release
	mkdir -p build/release
	git ls-files -z | tar --null --files-from=- --owner=0 --group=0 --transform='s,^,shoal-$(VERSION)/,S' \
		-czf build/release/$(SOURCE_ARCHIVE)
	$(MAKE) -j1 cross packages image-binaries
	for arch in $(CROSS:cross-%=%); do cp build/shoal-linux-$$arch build/release/shoal-$(VERSION)-linux-$$arch; done
	for board in pi pi5; do $(PROGRESS) firmware/image/build.sh $$board $(VERSION) build/release; done
	deploy/release/finish.sh $(VERSION) build/release

site: deps-site ## turn build/release into a static site in build/site (URL=https://example.org/shoal)
	rm -rf build/site
	deploy/site/build.sh $(VERSION) build/release build/site

check-release:
	@deploy/release/check.sh

# Testing

# The compiler and the linters are faster when they collect garbage less often. Tests must not
# inherit this setting.
LAZY_GC := GOGC=400

# $(call gotest,MARKS,PACKAGES) runs the tests with those marks, which CONTRIBUTING.md describes.
# Flags for go test may follow.
gotest = TEST_BINARY="$(CURDIR)/build/test/shoal" build/test/testrun $(if $(IN_CI),-rerun) -marks '$1' $2 -- \
	$(UNCACHED) -vet=off -ldflags='-s -w' -toolexec='env $(LAZY_GC)'

IN_CI := $(filter true,$(CI))

# Each of these flags bypasses Go's test cache.
UNCACHED := -count=1
SHUFFLED := -shuffle=on

# A test that needs more than Go runs again when this checksum changes.
TEST_MACHINE ?= $(shell { id; uname -r; IFS=:; \
	find -L $$PATH build/tools /var/lib/dpkg/status -maxdepth 1 -type f -printf '%p %s %T@\n' | sort; } 2>/dev/null | cksum)

# Many tests mostly wait, so more packages run at once than there are cores. The timeout is only for
# hangs. It applies to a whole package, and internal/app takes most of test-race's time.
PACKAGE_FLAGS = $(SHUFFLED) -p $$(($(CORES) + 2)) -timeout 45m

# This lets Linux fire the timers of a recipe's processes up to 1 ms late, and so together. Idle
# nodes then wake up less often. Benchmarks must not use it.
COARSE_TIMERS := { echo 1000000 >/proc/self/timerslack_ns; } 2>/dev/null || :;

# The race detector would slow these packages down several times and find nothing in them. SQLite
# is C translated to Go, and locks a mutex for each allocation. A mutex (internal/sync) still reports
# its locks and unlocks to the detector.
UNINSTRUMENTED := modernc.org/sqlite/lib modernc.org/libc/... modernc.org/memory internal/sync \
	golang.org/x/crypto/argon2 $(addprefix crypto/internal/fips140/,bigmod edwards25519/... mlkem nistec/...) \
	image/... golang.org/x/image/...
export TEST_RACE_FLAGS := -race $(UNINSTRUMENTED:%=-gcflags=%=-race=false)
# Without instrumentation, the compiler calls allocators that do not tell the detector about reused
# memory, which then reports false races. This turns those allocators off.
export TEST_RACE_ENV := CGO_ENABLED=1 GOEXPERIMENT=nosizespecializedmalloc

.PHONY: test test-binaries test-go test-web test-race test-browser test-acceptance test-alone test-boards
test: ## install the prerequisites, then run test-go and test-web (.ci/run checks everything)
	@$(MAKE) --keep-going test-go test-web

# go build touches a binary that is up to date, which would invalidate the cached test results.
test-binaries: deps-go
	@[ -e build/test/shoal ] || echo "Compiling Shoal. The first build takes several minutes."
	@$(LAZY_GC) $(PROGRESS) go build -buildvcs=false -ldflags='-s -w' -o build/test/latest/ ./cmd/shoal ./internal/tools/testrun
	@install -C build/test/latest/* build/test

ifndef IN_CI
test-go: UNCACHED :=
test-go: SHUFFLED :=
endif

RACED := (ci || concurrent) && !norace

# .ci/run sets SKIP_RACED, to run exactly the package tests that test-race will not.
# The tests of whole nodes mostly wait, so more of them run at once than there are cores.
test-go: deps-test test-binaries ## run the package tests and one end-to-end test for each kind of user (PKG, ARGS)
	@$(COARSE_TIMERS) TEST_MACHINE='$(TEST_MACHINE)' \
		$(call gotest,quick || !(e2e || pages || boards || $(if $(SKIP_RACED),$(RACED),ci)),$(PKG)) $(PACKAGE_FLAGS) \
		-parallel $$(($(CORES) + 2)) $(ARGS)

test-web: deps-npm ## run the web UI's unit tests
	@mkdir -p build/test
	@cd internal/web && npm test >../../build/test/web.log 2>&1 || { cat ../../build/test/web.log; exit 1; }
	@awk '/files were cached$$/ { cached = $$0 } NF == 3 && $$2 == "pass" { print "UI unit tests: " $$3 " passed; " cached }' build/test/web.log

RACE_MARKS := $(RACED) && !(e2e || pages || boards)

# The compile-* targets let .ci/run finish compiling before the tests that depend on time start.
.PHONY: compile-race compile-releases compile-boards
compile-race: deps test-binaries
	@packages=$$(build/test/testrun -list -marks '$(RACE_MARKS)' $(PKG) | cut -d ' ' -f 1 | uniq); \
		$(TEST_RACE_ENV) $(LAZY_GC) $(PROGRESS) go list -export -test -f '{{""}}' $(TEST_RACE_FLAGS) $$packages

# This fills the cache from which the upgrade tests take the last release.
compile-releases: deps-go
	@$(LAZY_GC) $(PROGRESS) internal/tools/baseline.sh --quick build/test/shoal-released || \
		{ [ $$? -eq 3 ] && echo "WARNING: the tests that run the last release will be skipped"; }

compile-boards: deps-go
	@for board in arm64 armv6; do \
		$(LAZY_GC) VERSION=v0-test $(PROGRESS) $(BUILD) $$board build/test/shoal-linux-$$board; done

# By default, the race detector sleeps for a second when a process exits.
test-race: deps test-binaries ## run the tests of concurrent packages with the race detector (PKG, ARGS)
	@$(COARSE_TIMERS) $(TEST_RACE_ENV) GORACE=atexit_sleep_ms=0 \
		$(call gotest,$(RACE_MARKS),$(PKG)) $(TEST_RACE_FLAGS) $(PACKAGE_FLAGS) $(ARGS)

test-browser: deps test-binaries ## run the web UI's tests in Chromium (ARGS)
	@$(COARSE_TIMERS) $(call gotest,pages && !quick,$(PKG)) $(SHUFFLED) -timeout 30m $(ARGS)

test-acceptance: deps test-binaries compile-releases ## run the other end-to-end tests, including the upgrade (ARGS)
	@$(COARSE_TIMERS) $(call gotest,e2e && !(quick || alone),$(PKG)) -timeout 60m $(ARGS)

test-alone: deps test-binaries ## run the end-to-end tests that need the whole machine, one at a time (ARGS)
	@$(COARSE_TIMERS) $(call gotest,alone,$(PKG)) -p 1 -timeout 30m $(ARGS)

test-boards: deps test-binaries compile-boards ## build the ARM binaries and run them in QEMU
	@TEST_CROSS_DIR="$(CURDIR)/build/test" $(call gotest,boards,$(PKG)) -timeout 30m $(ARGS)

# CONTRIBUTING.md describes the sections of the soak and bench suites.
SOAK_SECTIONS := idle packages pages scenarios playback studio
soaktest = TEST_SUITE=soak $(call gotest,$1,$(PKG)) -timeout 90m
# These sections mostly wait, so they run beside the others.
SOAK_LIGHT := soak-idle soak-pages

# $(call sections,SUITE,ALL) gives the targets of the sections that SECTIONS chooses.
sections = $(if $(filter-out $2,$(SECTIONS)),$(error Unknown section "$(filter-out $2,$(SECTIONS))"; use $2),$(addprefix $1-,$(or $(SECTIONS),$2)))
SOAK_TARGETS = $(call sections,soak,$(SOAK_SECTIONS))

.PHONY: soak soak-sections $(SOAK_SECTIONS:%=soak-%) fuzz
soak: deps deps-soak test-binaries ## run the long form of every test, or resume (SECTIONS, or PKG and ARGS="-run NAME")
ifeq ($(PKG)$(ARGS),./...)
	@printf '%s\n' '$(filter $(SOAK_LIGHT),$(SOAK_TARGETS))' '$(filter-out $(SOAK_LIGHT),$(SOAK_TARGETS))' | xargs -L1 -P2 $(RESUME)
else
	$(call soaktest,) -p 1 $(ARGS)
endif

soak-sections:
	@printf '%s\n' $(SOAK_SECTIONS)

soak-idle:
	$(call soaktest,idle)

soak-packages:
	$(call soaktest,!(e2e || pages)) -p $$(($(CORES) + 1))

soak-pages:
	$(call soaktest,pages)

soak-scenarios:
	$(call soaktest,e2e && !(idle || playback || studio))

soak-playback:
	$(call soaktest,playback && !idle)

soak-studio:
	$(call soaktest,studio && !idle)

fuzz: deps-go ## run each fuzz target in turn (FUZZTIME=10s, PKG)
	@internal/tools/fuzz.sh $(FUZZTIME) $(PKG)

# Benchmarks

BENCH_SECTIONS := compare limits acceptance delivery go figures

.PHONY: bench $(BENCH_SECTIONS:%=bench-%)
bench: deps test-binaries ## run the bench-* targets, or resume; needs an idle machine (SECTIONS="compare go")
	@$(RESUME) $(call sections,bench,$(BENCH_SECTIONS))

bench-compare: deps-bench ## compare this tree with the last release (BASELINE=revision, ROUNDS=5)
	go run ./internal/bench -compare $(BASELINE:%=-baseline %) $(ROUNDS:%=-rounds %)

benchtest = TEST_SUITE=bench $(call gotest,$1,$(PKG)) -p 1 -timeout 2h

bench-limits: deps test-binaries ## run the package tests serially and enforce their time limits (PKG)
	$(call benchtest,!e2e && !delivery) -parallel 1

bench-acceptance: deps test-binaries ## run the end-to-end tests serially and enforce their time limits
	$(call benchtest,e2e && !delivery) -parallel 1

# These tests report figures, which go test prints only with -v.
bench-delivery: deps deps-bench test-binaries ## measure WHEP, WebTransport, WebSocket, radio and the mesh (ARGS="-run NAME")
	$(call benchtest,delivery) -v $(ARGS)

bench-go: deps-go ## run the Go benchmarks (PKG)
	go test -vet=off -p 1 -run '^$$' -bench . -benchmem $(PKG)

bench-figures: deps-bench ## measure the published figures (ARGS="-sections cost")
	go run ./internal/bench $(ARGS)

# Linting and maintenance

.PHONY: lint lint-format lint-go lint-web vulncheck fmt
lint: lint-format lint-web lint-go ## run all linters, and check the web UI's bundle

lint-format: deps-linters deps-npm
	@status=0; $(BIOME) check --error-on-warnings || status=1; \
		unformatted=$$($(GOFILES) | xargs $(GOFUMPT) -l); \
		[ -z "$$unformatted" ] || { printf 'Run "make fmt" to format these files:\n%s\n' "$$unformatted"; status=1; }; \
		exit $$status

lint-go: deps-linters
	@status=0; for linter in 'go vet' $(STATICCHECK); do $(LAZY_GC) $(PROGRESS) $$linter $(PKG) || status=1; done; exit $$status

lint-web: api-types
	cd internal/web && npm run check

vulncheck: deps-go ## look for known vulnerabilities in the Go code that ships; needs the network
	go run golang.org/x/vuln/cmd/govulncheck@v1.11.0 ./cmd/...

fmt: deps-linters deps-npm ## format Go, TypeScript and JavaScript files
	@$(GOFILES) | xargs $(GOFUMPT) -w
	@$(BIOME) check --write --linter-enabled=false

.PHONY: deps web api-types notices screenshots clean
deps: deps-test deps-linters deps-ci ## install the missing prerequisites of .ci/run

deps-%:
	@$(LAZY_GC) $(DEPS) $*

web: deps-npm ## rebuild the web UI bundle after a change in internal/web/ui
	cd internal/web && npm run build

api-types: deps-npm test-binaries ## generate the web UI's API types from the OpenAPI document
	node internal/web/apitypes.mjs build/test/shoal

notices: ## regenerate THIRD_PARTY_NOTICES.md after a dependency change
	@mkdir -p build
	go run ./internal/tools/notices > build/notices.md
	mv build/notices.md THIRD_PARTY_NOTICES.md

screenshots: deps test-binaries ## follow the manual's step-by-step pages in Chromium and regenerate docs/images
	$(call gotest,,./internal/tools/screenshots) -out "$(CURDIR)/docs/images" $(ARGS)

clean: ## remove build/ (the tools stay cached in ~/.cache/shoal)
	rm -rf build
