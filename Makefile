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
STATICCHECK := build/tools/staticcheck@v0.7.0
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
SOURCE_ARCHIVE = shoal-$(VERSION)-source.tar.gz
SOURCE_URL ?= $(if $(DOWNLOAD_URL),$(DOWNLOAD_URL:%/=%)/$(SOURCE_ARCHIVE))
export SOURCE_URL

PROGRAM := build/shoal
PKG := ./...
FUZZTIME := 10s

.PHONY: help
help: ## list these targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  make %-16s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

# stage-TARGET makes TARGET and prints its duration. An earlier stage has made its prerequisites.
stage-%:
	@TIMEFORMAT='==> $* took %0R s (CPU: %0U s user, %0S s system)'; \
		time $(MAKE) $(addprefix -o ,$(filter-out $*,deps test-binaries test-arm64)) $*

# Building

.PHONY: run build install
run: build ## build and run a temporary server with a demo stream (ARGS="--http :9000" adds flags)
	exec build/shoal demo $(ARGS)

build: deps-go ## build build/shoal for this machine
	$(BUILD) here build/shoal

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

test-packages: packages deps-test-packages ## install and run the .deb and the container image, as root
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

.PHONY: release check-release
release: check-release ## build and sign everything that users download, as root (see docs/releasing.md)
	rm -rf build/release
	mkdir -p build/release
	git ls-files -z | tar --null --files-from=- --owner=0 --group=0 --transform='s,^,shoal-$(VERSION)/,S' \
		-czf build/release/$(SOURCE_ARCHIVE)
	$(MAKE) -j1 cross packages image-binaries
	for arch in $(CROSS:cross-%=%); do cp build/shoal-linux-$$arch build/release/shoal-$(VERSION)-linux-$$arch; done
	for board in pi pi5; do $(PROGRESS) firmware/image/build.sh $$board $(VERSION) build/release; done
	deploy/release/finish.sh $(VERSION) build/release

check-release:
	@deploy/release/check.sh

# Testing

# make test compiles Shoal five times, and omits inlining and debug information to save time.
# It still inlines the packages in which tests and linters spend their time, and m3u8, whose tests
# count allocations. The soak and bench suites compile as a release does.
INLINED := std modernc.org/... golang.org/x/crypto/... golang.org/x/image/... golang.org/x/tools/... \
	honnef.co/... shoal/internal/live/m3u8
NO_INLINING := '-gcflags=all=-dwarf=false -l'
QUICK_COMPILE := $(NO_INLINING) $(foreach p,$(INLINED),-gcflags=$p=-dwarf=false)
test test-go test-sequential test-browser test-acceptance test-boards test-arm64: GOFLAGS += $(QUICK_COMPILE)
lint lint-go lint-web: GOFLAGS += $(QUICK_COMPILE)
# The ARMv6 binary runs only briefly, so no package is worth inlining.
test-armv6: GOFLAGS += $(NO_INLINING)

# The compiler and the linters are faster when they collect garbage less often. Tests must not
# inherit this setting.
LAZY_GC := GOGC=1000 GOMEMLIMIT=3GiB

# -count=1 bypasses the test cache. Linking is faster without debug information.
GOTEST := TEST_BINARY="$(CURDIR)/build/test/shoal" go test -count=1 -vet=off -ldflags='-s -w' \
	-toolexec="env $(LAZY_GC) '$(CURDIR)/internal/tools/linkcache.sh'"

# This lets Linux fire the timers of a recipe's processes up to 1 ms late, and so together. Idle
# nodes then wake up less often. Benchmarks must not use it.
COARSE_TIMERS := { echo 1000000 >/proc/self/timerslack_ns; } 2>/dev/null || :;

# The race detector would slow these packages down several times and find nothing in them. SQLite
# is C translated to Go, and locks a mutex for each allocation. A mutex (internal/sync) still reports
# its locks and unlocks to the detector. Keep raceFlags in internal/testkit/node in step.
UNINSTRUMENTED := modernc.org/sqlite/lib modernc.org/libc/... modernc.org/memory internal/sync \
	golang.org/x/crypto/argon2 $(addprefix crypto/internal/fips140/,bigmod edwards25519/... mlkem nistec/...) \
	image/... golang.org/x/image/...
RACE := -race $(UNINSTRUMENTED:%=-gcflags=%=-race=false)

# The slowest packages start first, so that none of them runs alone at the end.
SLOWEST := ./federation/rest ./relay/hls ./cluster ./segmenter/recorder ./ingest/rtmp ./relay/vod

# This test checks the HLS checker. Other tests run the same server under the race detector.
HLS_MUTATIONS := '^TestHLSCheckFindsMutations$$'

# This test needs the ARM binaries, so it has a stage of its own.
BOARD_BINARY := '^TestBoardBinary$$'

# The tests of these packages share nothing between goroutines. The race detector would only slow
# them down, so it runs on them only if PKG names them. Remove a package that gains a concurrent test.
SEQUENTIAL := deploy firmware/board internal/app/doctor internal/config \
	$(addprefix cluster/,ca members state) \
	$(addprefix federation/,activitypub discussion feeds follows links moderation notices search/index site) \
	$(addprefix internal/catalog/,expiry offline plugins podcasts shortlinks subscriptions) \
	$(addprefix internal/live/,broadcast/register encoder/stamp m3u8) \
	$(addprefix internal/media/,amf0 captions codec mpegaudio ogg poster repack) \
	$(addprefix internal/testkit/,browser/paint golden judges) \
	relay/fanout $(addprefix relay/mesh/,scheduler tree wire) \
	ingest/flv ingest/normalize segmenter/cmaf segmenter/cutter tracker/swarm tracker/wire \
	internal/catalog/playlists internal/catalog/comments internal/archtest internal/tools/notices
NOT_RACED := internal/acceptance internal/web internal/tools/screenshots $(SEQUENTIAL)
PACKAGES = $(if $(filter ./...,$(PKG)),$$(go list $(SLOWEST) ./... | grep -vxF $(NOT_RACED:%=-e shoal/%)),$(PKG))

.PHONY: test test-stages test-setup test-others test-binaries test-arm64 test-armv6 test-baseline
.PHONY: test-web test-go test-sequential test-browser test-acceptance test-boards
test: stage-test-stages ## install the prerequisites, then run the linters and all tests

# Jobs on one line run together, so that one fills the core that another leaves idle.
test-stages:
	@$(MAKE) -j test-setup stage-test-arm64
	@$(MAKE) -j2 stage-lint-go test-others stage-test-web
	@$(MAKE) -j2 stage-test-browser stage-test-go
	@$(MAKE) -j3 stage-test-acceptance stage-test-sequential stage-test-boards

test-setup:
	@$(LAZY_GC) $(MAKE) stage-deps
	@$(MAKE) stage-test-binaries

# These reuse what test-binaries has compiled.
test-others:
	@$(MAKE) stage-lint-web
	@$(MAKE) stage-test-baseline

test-binaries:
	$(LAZY_GC) go build -ldflags='-s -w' -o build/test/shoal ./cmd/shoal

# This build uses the time in which deps downloads. It must have test-go's GOFLAGS, because
# TestKnownHashOnBoards compiles many of the same packages.
test-arm64:
	$(LAZY_GC) VERSION=v0-test $(BUILD) arm64 build/test/shoal-linux-arm64

# With a low priority, this build uses the time in which the acceptance tests wait.
test-armv6:
	$(LAZY_GC) VERSION=v0-test nice -n 5 $(BUILD) armv6 build/test/shoal-linux-armv6

# This fills the cache from which the upgrade tests take the last release.
test-baseline:
	@$(LAZY_GC) internal/tools/baseline.sh --quick build/test/shoal-released || \
		{ [ $$? -eq 3 ] && echo "WARNING: the tests that run the last release will be skipped"; }

test-web: deps ## run the web UI's unit tests
	cd internal/web && npm test

# Many tests mostly wait, so more packages run at once than there are cores. By default, the race
# detector sleeps for a second when a process exits.
test-go: deps test-binaries ## run the Go package tests with the race detector (PKG=./relay/...)
	$(COARSE_TIMERS) CGO_ENABLED=1 GORACE=atexit_sleep_ms=0 $(GOTEST) $(RACE) -shuffle=on -p $$(($(CORES) + 2)) \
		-timeout 15m $(if $(filter ./...,$(PKG)),-skip $(HLS_MUTATIONS)) $(PACKAGES)

test-sequential: deps test-binaries ## run the Go package tests that need no race detector
	$(GOTEST) -shuffle=on -p 1 -skip $(BOARD_BINARY) $(SEQUENTIAL:%=./%)
	$(GOTEST) -run $(HLS_MUTATIONS) ./relay/hls

test-boards: deps test-arm64 test-armv6 ## run the ARM binaries in QEMU
	TEST_CROSS_DIR="$(CURDIR)/build/test" $(GOTEST) -run $(BOARD_BINARY) ./internal/archtest

# These tests exercise TypeScript, so they run without the race detector.
test-browser: deps test-binaries ## run the web UI's tests in Chromium
	$(COARSE_TIMERS) $(GOTEST) -shuffle=on -timeout 15m ./internal/web

test-acceptance: deps test-binaries ## run the end-to-end tests with real servers and clients
	$(COARSE_TIMERS) $(GOTEST) -timeout 30m ./internal/acceptance

# CONTRIBUTING.md describes the sections of the soak and bench suites.
SOAK_SECTIONS := idle packages pages scenarios playback studio
SOAK := TEST_SUITE=soak $(GOTEST) -timeout 90m
IDLE := ^Test(LongRun|Idle|IdleCluster|TakenOver)$$
PLAYBACK := ^Test(MoQ|WHEP|Mesh|Firefox|Viewer|Painted|FirstViewer|ReplaySharing|Quality|CodecsInBrowsers|Seeking|AudioPlays|Plays)
STUDIO := ^Test(Studio|Browser|GoLiveFromBrowser|Evening|Organizer|Upload|Playlist|OBS|FloatingIPWithOBS|FloatingIPPages|Files|Lives)
# These sections mostly wait, so they run beside the others.
SOAK_LIGHT := soak-idle soak-pages
SOAK_SLOWEST := ./internal/app ./cluster/session ./cluster ./cluster/fsm

# $(call sections,SUITE,ALL) gives the targets of the sections that SECTIONS chooses.
sections = $(if $(filter-out $2,$(SECTIONS)),$(error Unknown section "$(filter-out $2,$(SECTIONS))"; use $2),$(addprefix $1-,$(or $(SECTIONS),$2)))
SOAK_TARGETS = $(call sections,soak,$(SOAK_SECTIONS))

.PHONY: soak soak-sections $(SOAK_SECTIONS:%=soak-%) fuzz
soak: deps deps-soak test-binaries ## run the long form of every test, or resume (SECTIONS, or PKG and ARGS="-run NAME")
ifeq ($(PKG)$(ARGS),./...)
	@printf '%s\n' '$(filter $(SOAK_LIGHT),$(SOAK_TARGETS))' '$(filter-out $(SOAK_LIGHT),$(SOAK_TARGETS))' | xargs -L1 -P2 $(RESUME)
else
	$(SOAK) -p 1 $(PKG) $(ARGS)
endif

soak-sections:
	@printf '%s\n' $(SOAK_SECTIONS)

soak-idle:
	$(SOAK) ./internal/acceptance -run '$(IDLE)'

soak-packages:
	$(SOAK) -p $$(($(CORES) + 1)) $$(go list $(SOAK_SLOWEST) ./... | grep -vxF -e shoal/internal/acceptance -e shoal/internal/web)

soak-pages:
	$(SOAK) ./internal/web

soak-scenarios:
	$(SOAK) ./internal/acceptance -skip '$(IDLE)|$(PLAYBACK)|$(STUDIO)'

soak-playback:
	$(SOAK) ./internal/acceptance -run '$(PLAYBACK)'

soak-studio:
	$(SOAK) ./internal/acceptance -run '$(STUDIO)'

fuzz: deps-go ## run each fuzz target in turn (FUZZTIME=10s, PKG)
	@internal/tools/fuzz.sh $(FUZZTIME) $(PKG)

# Benchmarks

BENCH_SECTIONS := compare limits acceptance delivery go figures

.PHONY: bench $(BENCH_SECTIONS:%=bench-%)
bench: deps test-binaries ## run the bench-* targets, or resume; needs an idle machine (SECTIONS="compare go")
	@$(RESUME) $(call sections,bench,$(BENCH_SECTIONS))

bench-compare: deps-bench ## compare this tree with the last release (BASELINE=revision, ROUNDS=5)
	go run ./internal/bench -compare $(BASELINE:%=-baseline %) $(ROUNDS:%=-rounds %)

LIMITS = TEST_SUITE=bench $(GOTEST) -p 1 -parallel 1 -timeout 2h -skip '$(DELIVERY)'

bench-limits: deps test-binaries ## run the package tests serially and enforce their time limits (PKG)
	$(LIMITS) $(if $(filter ./...,$(PKG)),$$(go list ./... | grep -vxF shoal/internal/acceptance),$(PKG))

bench-acceptance: deps test-binaries ## run the end-to-end tests serially and enforce their time limits
	$(LIMITS) ./internal/acceptance

# These tests report figures, which go test prints only with -v.
DELIVERY := ^Test(WHEP(Painted|Cost)|MoQ(Painted|Fallback)|RadioCost|Station(HandOver|Memory)|Hall(EncodersTogether|Password|IdleConnections|StreamsMemory|Uplink)|MeshBrowsers.*|MeshRelay.*|Swarm|Simulation|SimulatedAudience|CorruptedParts|FloatingIP(PowerCut|PowerLoss|TwoNodes)|NewAddresses|LadderLatency|ViewerFailover.*|ViewerNetworkFaults|ViewersSpread|VenueSendsOneCopy|ThirtyRelays)$$

bench-delivery: deps deps-bench test-binaries ## measure WHEP, WebTransport, WebSocket, radio and the mesh (ARGS="-run NAME")
	TEST_SUITE=bench $(GOTEST) -p 1 -timeout 1h -v -run '$(DELIVERY)' ./relay/mesh/... ./internal/acceptance $(ARGS)

bench-go: deps-go ## run the Go benchmarks (PKG)
	go test -vet=off -p 1 -run '^$$' -bench . -benchmem $(PKG)

bench-figures: deps-bench ## measure the published figures (ARGS="-sections cost")
	go run ./internal/bench $(ARGS)

# Linting and maintenance

.PHONY: lint lint-go lint-web vulncheck fmt
lint: lint-go lint-web ## run all linters, and check the import rules and generated files
	$(GOTEST) -skip $(BOARD_BINARY) ./internal/archtest ./internal/tools/notices

# The analyzers need every package and test compiled, so they share test-go's settings and build.
ANALYZE = CGO_ENABLED=1 GOFLAGS="$$GOFLAGS $(RACE)" $(LAZY_GC)

lint-go: deps
	$(ANALYZE) go vet ./...
	$(ANALYZE) $(STATICCHECK) ./...
	@unformatted=$$($(GOFILES) | xargs $(GOFUMPT) -l); \
		[ -z "$$unformatted" ] || { printf 'Run "make fmt" to format these files:\n%s\n' "$$unformatted"; exit 1; }

lint-web: deps api-types
	$(BIOME) check --error-on-warnings
	cd internal/web && npm run check

vulncheck: deps-go ## look for known vulnerabilities in the Go code that ships; needs the network
	go run golang.org/x/vuln/cmd/govulncheck@v1.11.0 ./cmd/...

fmt: deps-tools deps-npm ## format Go, TypeScript and JavaScript files
	@$(GOFILES) | xargs $(GOFUMPT) -w
	@$(BIOME) check --write --linter-enabled=false

.PHONY: deps web api-types notices screenshots clean
deps: ## install the test prerequisites that are missing
	@$(MAKE) -j3 deps-apt deps-tools deps-npm
	@$(DEPS) promtool

deps-%:
	@$(DEPS) $*

web: deps-npm ## rebuild the web UI bundle after a change in internal/web/ui
	cd internal/web && npm run build

api-types: deps-go deps-npm ## generate the web UI's API types from the OpenAPI document
	go build -ldflags='-s -w' -o build/test/shoal ./cmd/shoal
	node internal/web/apitypes.mjs build/test/shoal

notices: ## regenerate THIRD_PARTY_NOTICES.md after a dependency change
	@mkdir -p build
	go run ./internal/tools/notices > build/notices.md
	mv build/notices.md THIRD_PARTY_NOTICES.md

screenshots: deps test-binaries ## follow the manual's step-by-step pages in Chromium and regenerate docs/images
	$(GOTEST) ./internal/tools/screenshots -out "$(CURDIR)/docs/images" $(ARGS)

clean: ## remove build/ (the tools stay cached in ~/.cache/shoal)
	rm -rf build
