#!/usr/bin/env bash
# Installs the prerequisites for building, testing or benchmarking Shoal on Debian and its derivatives.
# It reports each installation, skips anything already installed, and works offline if nothing is missing.
#
#   deps.sh go | npm | test | linters | ci | release | site | test-packages | image | qemu | bench | soak
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

say() { printf 'deps: %s\n' "$*"; }
fail() {
	printf 'deps: %s\n' "$*" >&2
	exit 1
}

# current_ffmpeg provides an ffmpeg that supports Enhanced RTMP v2, which Debian's does not.
current_ffmpeg() {
	if [[ -x build/tools/ffmpeg-current/bin/ffmpeg ]]; then return; fi
	if command -v micromamba >/dev/null; then
		micromamba create -y -q -p "$(realpath build/tools)/ffmpeg-current" -c conda-forge 'ffmpeg>=8'
	else
		say "micromamba is not installed: set TEST_FFMPEG to ffmpeg 8 or later for the Enhanced RTMP tests"
	fi
}

mediamtx_server() {
	if command -v mediamtx >/dev/null || [[ -x build/tools/mediamtx/bin/mediamtx ]]; then return; fi
	if command -v micromamba >/dev/null; then
		micromamba create -y -q -p "$(realpath build/tools)/mediamtx" -c conda-forge mediamtx
	else
		say "micromamba is not installed: put mediamtx in PATH for the tests and benchmarks that use it"
	fi
}

need_go() {
	command -v go >/dev/null || fail "Go is not installed: install the version in go.mod or later"
	go mod download
}

# link_cache points build/tools at a cache that all clones share. There is one cache per Go version,
# because staticcheck must be built with the toolchain that compiles the code it checks.
link_cache() {
	cache=${XDG_CACHE_HOME:-$HOME/.cache}/shoal/tools-$(go env GOVERSION)-$(go env GOHOSTARCH)
	mkdir -p build "$cache"
	[ ! build/tools -ef "$cache" ] || return 0
	rm -rf build/tools
	ln -s "$cache" build/tools
}

# tools MODULE... installs Go programs in build/tools. "go run" at a version would use the network
# each time.
tools() {
	local module name staging
	need_go
	link_cache
	for module; do
		name=${module##*/}
		[ ! -x "build/tools/$name" ] || continue
		say "installing $name"
		# The rename is atomic, so another clone never runs a partly written tool.
		staging=$(mktemp -d "$cache/staging.XXXXXX")
		GOBIN=$staging CGO_ENABLED=0 go install -trimpath -ldflags='-s -w' "$module"
		mv "$staging/${name%@*}" "$cache/$name"
		rmdir "$staging"
	done
}

# gotosocial builds GoToSocial, a third-party fediverse server. Its go.mod has replace directives,
# which "go install" rejects.
gotosocial() {
	local module=github.com/superseriousbusiness/gotosocial@v0.18.3
	local at=build/tools/${module##*/}
	[ ! -x "$at/gotosocial" ] || return 0
	say "building ${module##*/}: this takes a few minutes"
	rm -rf "$at"
	mkdir -p "$at/source"
	go mod download "$module"
	cp -r --no-preserve=mode "$(go env GOMODCACHE)/$module/." "$at/source"
	rm -rf "$at/source/vendor" # incomplete in the module download
	mv "$at/source/web" "$at/web"
	(cd "$at/source" && CGO_ENABLED=0 go build -trimpath -tags "netgo osusergo nometrics notracing nootel" -o ../gotosocial ./cmd/gotosocial)
	rm -rf "$at/source"
}

# peertube_clients installs two clients of PeerTube's API and a BitTorrent client.
peertube_clients() {
	need_node
	packages yt-dlp aria2
	if [ ! -x build/tools/peertube-cli/node_modules/.bin/peertube-cli ]; then
		say "installing peertube-cli"
		npm install --prefix "$cache/peertube-cli" --ignore-scripts --no-audit --no-fund --loglevel=error @peertube/peertube-cli@1.0.3
	fi
}

# caption_client installs a client of YouTube's caption protocol.
caption_client() {
	need_node
	[ ! -d build/tools/lcyt/node_modules/lcyt ] || return 0
	say "installing lcyt"
	npm install --prefix "$cache/lcyt" --ignore-scripts --no-audit --no-fund --loglevel=error lcyt@2.5.0
}

# promtool is unpacked from Debian's package, because installing that would enable a Prometheus server.
promtool() {
	[ ! -x build/tools/promtool ] || return 0
	local installed staging
	if installed=$(type -P promtool); then
		ln -sf "$installed" "$cache/promtool"
		return
	fi
	command -v apt-get >/dev/null || {
		say "not a Debian-based system; install promtool manually"
		return
	}
	say "installing promtool"
	[ "$(id -u)" -ne 0 ] || internal/tools/apt.sh update
	staging=$(mktemp -d "$cache/staging.XXXXXX")
	(cd "$staging" && { apt-get download -qq promtool 2>/dev/null || apt-get download -qq prometheus; })
	dpkg-deb --extract "$staging"/*.deb "$staging"
	mv "$staging/usr/bin/promtool" "$cache"
	rm -r "$staging"
}

# miniupnpd is unpacked too, because its package would set up a service that changes the firewall.
miniupnpd_daemon() {
	packages nftables dnsmasq-base
	[ ! -x build/tools/miniupnpd ] || return 0
	command -v apt-get >/dev/null || {
		say "not a Debian-based system; put miniupnpd with the nftables backend in build/tools"
		return
	}
	say "installing miniupnpd"
	local staging
	[ "$(id -u)" -ne 0 ] || internal/tools/apt.sh update
	staging=$(mktemp -d "$cache/staging.XXXXXX")
	(cd "$staging" && apt-get download -qq miniupnpd-nftables)
	dpkg-deb --extract "$staging"/*.deb "$staging"
	mv "$staging/usr/sbin/miniupnpd" "$cache"
	rm -r "$staging"
}

# pi_qemu provides a QEMU that emulates the Raspberry Pi 4. Debian 12's is too old, so its backport is
# unpacked without changing the machine's package sources.
pi_qemu() {
	[ ! -x build/tools/qemu-pi ] || return 0
	if qemu-system-aarch64 -machine help | grep -c '^raspi4b' >/dev/null; then
		ln -sf "$(type -P qemu-system-aarch64)" "$cache/qemu-pi"
		return
	fi
	say "installing QEMU from bookworm-backports"
	local staging apt
	staging=$(mktemp -d "$cache/staging.XXXXXX")
	mkdir -p "$staging/lists/partial"
	echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] ${MIRROR:-http://deb.debian.org/debian} bookworm-backports main" >"$staging/sources.list"
	apt=(apt-get -qq -o "Dir::Etc::SourceList=$staging/sources.list" -o Dir::Etc::SourceParts=- -o "Dir::State::Lists=$staging/lists"
		-o "Dir::Cache=$staging" -o APT::Sandbox::User=root)
	"${apt[@]}" update
	(cd "$staging" && "${apt[@]}" download qemu-system-arm/bookworm-backports)
	dpkg-deb --extract "$staging"/*.deb "$staging"
	mv "$staging/usr/bin/qemu-system-aarch64" "$cache/qemu-pi"
	rm -r "$staging"
}

need_node() {
	command -v npm >/dev/null || fail "Node.js is not installed: install version 26 or later, with npm"
	local major
	major=$(node -p 'process.versions.node.split(".")[0]')
	[ "$major" -ge 26 ] || fail "Node.js $major is too old: install version 26 or later"
}

# packages NAME... installs Debian packages without starting their services. Tests start their own.
# With optional=true, it is not an error if the user cannot become root.
packages() {
	local missing=() p
	command -v dpkg-query >/dev/null || {
		say "not a Debian-based system; install the equivalents of these packages manually: $*"
		return
	}
	for p in "$@"; do
		[ "$(dpkg-query -W -f '${db:Status-Status}' "$p" 2>/dev/null)" = installed ] || missing+=("$p")
	done
	[ ${#missing[@]} -gt 0 ] || return 0
	local root=()
	if [ "$(id -u)" -ne 0 ]; then
		say "root is needed for: apt-get install ${missing[*]}"
		if ! command -v sudo >/dev/null || ! sudo true; then
			[ "${optional:-}" = true ] || fail "run that command as root, and try again"
			say "continuing without them; the tests that need them will be skipped"
			return
		fi
		root=(sudo)
	fi
	say "installing ${missing[*]}"
	"${root[@]}" internal/tools/apt.sh update
	local policy=/usr/sbin/policy-rc.d
	if [ ! -e "$policy" ]; then
		printf '#!/bin/sh\nexit 101\n' | "${root[@]}" tee "$policy" >/dev/null
		"${root[@]}" chmod +x "$policy"
		# shellcheck disable=SC2064 # expand the variables now, not when the trap runs
		trap "${root[*]} rm -f $policy" EXIT
	fi
	"${root[@]}" internal/tools/apt.sh install -y --no-install-recommends "${missing[@]}"
}

# modules installs the pinned npm packages in every directory that has a package-lock.json.
modules() {
	local lock dir sum
	need_node
	while IFS= read -r lock; do
		dir=$(dirname "$lock")
		sum=$(sha256sum "$lock" | cut -d ' ' -f 1)
		[ "$(cat "$dir/node_modules/.installed" 2>/dev/null)" != "$sum" ] || continue
		say "installing the npm packages in ${dir#./}"
		(cd "$dir" && npm ci --prefer-offline --no-audit --no-fund --loglevel=error)
		printf '%s\n' "$sum" >"$dir/node_modules/.installed"
	done < <(find . \( -name node_modules -o -name .git -o -path ./build \) -prune -o -name package-lock.json -print | sort)
}

case "${1:-}" in
go)
	need_go
	;;
npm)
	modules
	;;
test)
	modules
	optional=true packages curl ffmpeg chromium chromium-headless-shell iproute2 nftables nginx-light rauc squashfs-tools openssl xz-utils \
		apache2-bin device-tree-compiler kmod binutils gpg gpg-agent gpgv dpkg-dev
	tools github.com/letsencrypt/pebble/v2/cmd/pebble@v2.10.0
	;;
linters)
	tools honnef.co/go/tools/cmd/staticcheck@v0.8.2 mvdan.cc/gofumpt@v0.12.0
	;;
ci)
	# The race detector is linked with cgo.
	packages gcc libc6-dev qemu-user-static gstreamer1.0-{tools,libav} gstreamer1.0-plugins-{base,good,bad,ugly}
	packages icecast2 libnginx-mod-rtmp mediainfo unzip libarchive-tools python3
	tools github.com/versity/versitygw/cmd/versitygw@v1.8.0
	promtool
	miniupnpd_daemon
	;;
release)
	packages mmdebstrap debian-archive-keyring buildah
	;;
site)
	modules
	packages gpg gpg-agent dpkg-dev openssl xz-utils
	;;
test-packages)
	packages systemd-container podman runc procps curl jq ffmpeg nginx-light iproute2
	;;
image)
	packages mmdebstrap debian-archive-keyring qemu-user-static kmod systemd \
		u-boot-tools device-tree-compiler fdisk dosfstools mtools e2fsprogs rauc squashfs-tools openssl xz-utils
	;;
qemu)
	packages qemu-system-arm curl jq ffmpeg openssh-client iproute2 nginx-light
	link_cache
	pi_qemu
	;;
bench)
	packages mediainfo gstreamer1.0-{tools,plugins-good}
	need_go
	packages ffmpeg nginx-light libnginx-mod-rtmp icecast2 liquidsoap mpv
	link_cache
	miniupnpd_daemon
	mediamtx_server
	;;
soak)
	need_go
	packages obs-studio xvfb xauth libgl1-mesa-dri
	packages vlc-bin vlc-plugin-base
	packages liquidsoap darkice mpv
	packages firefox-esr
	packages gir1.2-webkit2-4.1 python3-gi gstreamer1.0-libav gstreamer1.0-plugins-good gstreamer1.0-plugins-bad
	packages gstreamer1.0-rtsp
	packages python3-feedparser python3-podcastparser
	packages 7zip default-jdk-headless
	link_cache
	current_ffmpeg
	mediamtx_server
	gotosocial
	miniupnpd_daemon
	peertube_clients
	caption_client
	;;
*)
	fail "usage: deps.sh go | npm | test | linters | ci | release | site | test-packages | image | qemu | bench | soak"
	;;
esac
