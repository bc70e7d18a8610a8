#!/usr/bin/env bash
# Tests this machine's .deb under systemd in a clean Debian root, and the container image under
# Podman. Neither is connected to a network. Run it as root, after "make packages".
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
source deploy/test/lib.sh
arch=$(dpkg --print-architecture)

work=$(mktemp -d)
chmod 755 "$work"
machine=
podman() {
	command podman --root "$work/storage" --runroot "$work/run" --tmpdir "$work/tmp" \
		--runtime runc --storage-driver vfs --cgroup-manager cgroupfs --events-backend none "$@"
}
cleanup() {
	[ -z "$machine" ] || { kill "$machine" && wait "$machine"; } || true
	[ ! -d "$work/storage" ] || podman rm --all --force >/dev/null
	rm -rf --one-file-system "$work"
}
trap cleanup EXIT

unpack_debian() {
	local base=${XDG_CACHE_HOME:-$HOME/.cache}/shoal/trixie-$arch.tar root=$1
	if [ ! -e "$base" ]; then
		step "bootstrap Debian"
		mmdebstrap --quiet --variant=apt --include=systemd-sysv,dbus,passwd,ca-certificates,curl,jq,ffmpeg \
			trixie "$work/base.tar" ${MIRROR:+"$MIRROR"}
		install -D -m 644 "$work/base.tar" "$base"
	fi
	mkdir -p "$root/srv"
	tar -C "$root" -xf "$base"
}

test_apt() {
	unpack_debian "$work/apt"
	unshare --net deploy/test/apt.sh "build/shoal-linux-$arch" "$work/apt"
}

test_deb() {
	local root=$work/root
	unpack_debian "$root"
	cp build/release/shoal_*_"$arch.deb" "$root/srv/shoal.deb"
	COMPRESSION=none deploy/deb/build.sh "build/shoal-linux-$arch" "$arch" 9999.0 "$root/srv"
	cp -r --parents deploy internal/tools/install.sh "$root/srv"
	systemd-nspawn --quiet --boot --private-network --register=no --keep-unit --link-journal=no \
		--console=read-only --directory "$root" systemd.firstboot=off >/dev/null &
	machine=$!
	inside() { nsenter --all --target "$(pgrep --parent "$machine" --exact systemd)" env -i PATH=/usr/sbin:/usr/bin "$@"; }
	eventually inside systemctl is-active multi-user.target
	# A link that leads nowhere, for the floating IP.
	printf '%s\n' "link add lan up type veth peer name far" "link set far up" "address add 10.98.0.1/24 dev lan" |
		nsenter --net --target "$(pgrep --parent "$machine" --exact systemd)" ip -batch -
	inside /srv/deploy/test/deb.sh
}

test_container() {
	step "run the container with the restrictions of compose.yaml"
	podman load --quiet --input build/release/shoal-container.tar
	podman run --detach --name shoal --network none --read-only --cap-drop all \
		--ulimit nofile=4096 --ulimit nproc=1024 \
		--security-opt no-new-privileges --env "SHOAL_ROOT_PASSWORD=$password" localhost/shoal:latest
	local pid
	pid=$(podman inspect --format '{{.State.Pid}}' shoal)
	[ "$(ps -o uid= -p "$pid")" -ne 0 ] || fail "the node runs as root"
	nsenter --net --target "$pid" bash -euo pipefail -c 'source deploy/test/lib.sh; log_in; broadcast; upload'
	podman exec shoal shoal doctor
	podman stop shoal
	[ "$(podman inspect --format '{{.State.ExitCode}}' shoal)" = 0 ] || fail "the node did not stop cleanly"
}

for name in ${1:-apt deb container}; do "test_$name"; done
echo PASS
