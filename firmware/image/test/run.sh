#!/usr/bin/env bash
# Builds the images and tests them in QEMU. "make test-image" runs it as root. The arguments choose
# among the sections, which --list prints; the default is all of them. The argument "published" instead
# boots the images in build/release. KEEP=DIRECTORY keeps the disks and console logs.
set -euo pipefail
shopt -s inherit_errexit
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
sections=(boot recovery usbdisk wifi capture playback update site rollback backstop powercut cluster loader pi pi4 previous oldcard pi5 boottime idle)
previous=ca85ccd6a # the last release
oldcard=9f09750f  # the first release with an image; its cards keep their boot script
[ $# -gt 0 ] || set -- "${sections[@]}"
if [ "$1" = --list ]; then
	printf '%s\n' "${sections[@]}"
	exit
fi
source deploy/test/lib.sh

# image_for SECTION prints the images that a section needs.
image_for() {
	case $1 in
	loader | pi | pi4) echo pi ;;
	previous | oldcard) printf '%s\n' pi "$1" ;;
	pi5) printf '%s\n' arm64 pi5 ;;
	published) printf '%s\n' arm64 published ;; # arm64 provides the boot loader for the pi5 image
	*) echo arm64 ;;
	esac
}

# build_release COMMIT builds an earlier release's card with that release's own scripts.
build_release() {
	rm -rf "$work/previous"
	mkdir "$work/previous"
	git archive "$1" | tar -x -C "$work/previous"
	RAW=1 make -C "$work/previous" image BOARD=pi VERSION="$1"
	mv "$work/previous/build/image/shoal-pi-$1.img" "$work"
}

# unpack_published unpacks the release's card images, with "published" as their version.
unpack_published() {
	local board
	for board in pi pi5; do
		xz --decompress --stdout build/release/shoal-$board-*.img.xz >"$work/shoal-$board-published.img"
	done
}

# A network namespace of its own leaves the tests every port.
if [ -z "${ISOLATED:-}" ]; then
	for section; do [[ " ${sections[*]} published " == *" $section "* ]] || fail "unknown section $section; use ${sections[*]}"; done
	work=$(realpath -m "${KEEP:-$(mktemp -d)}")
	[ -n "${KEEP:-}" ] || trap 'rm -rf "$work"' EXIT
	mkdir -p "$work"
	export UPDATE_KEY=$work/update.key UPDATE_CERT=$work/update.crt work
	firmware/image/key.sh "$UPDATE_KEY" "$UPDATE_CERT"
	rm -f "$work"/*.raucb
	for image in $(for section; do image_for "$section"; done | sort -u); do
		case $image in
		previous) build_release $previous ;;
		oldcard) build_release $oldcard ;;
		published) unpack_published ;;
		*) RAW=1 firmware/image/build.sh "$image" 1.0 "$work" ;;
		esac
	done
	ISOLATED=1 unshare --net firmware/image/test/run.sh "$@"
	exit
fi
ip link set lo up

for file in machine boot wifi capture playback update site cluster pi figures; do source "firmware/image/test/$file.sh"; done
step() { printf '==> [%4d s] %s\n' $SECONDS "$*"; }
trap '[ $? -eq 0 ] || diagnose; power_off' EXIT

rm -f "$work"/{provisioned.img,ssh,ssh.pub}
ssh-keygen -q -t ed25519 -N '' -C '' -f "$work/ssh"
for section; do
	step "section $section"
	"test_$section"
	power_off
done
[ ${#missed[@]} -eq 0 ] || fail "missed: ${missed[*]}"
echo PASS
