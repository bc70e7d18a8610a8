#!/usr/bin/env bash
# Builds a board's card image, update bundle, package list, source offer and checksums in DIRECTORY.
# It needs root, and Shoal's arm64 binaries in build/. "make image" runs it.
set -euo pipefail
shopt -s inherit_errexit
[ $# -eq 3 ] || {
	echo "usage: build.sh BOARD VERSION DIRECTORY" >&2
	exit 2
}
board=$1 version=$2 out=$(realpath -m "$3")
step() { printf 'image: [%3d s] %s\n' $SECONDS "$*" >&2; }
fail() {
	printf 'image: %s\n' "$*" >&2
	exit 1
}

case $board in
pi | arm64) suite=trixie ;;
pi5) suite=trixie-backports ;; # Debian 13's own kernel lacks the Pi 5's Ethernet and USB
*) fail "unknown board \"$board\"; use pi (Raspberry Pi 3, 4 and 400), pi5 or arm64" ;;
esac
[[ $version =~ ^[A-Za-z0-9][A-Za-z0-9._+~-]*$ ]] || fail "version \"$version\" may have only letters, digits and . _ + ~ -"
[ "$(id -u)" -eq 0 ] || fail "run this as root"

keys=${XDG_CONFIG_HOME:-$HOME/.config}/shoal
key=$(realpath -m "${UPDATE_KEY:-$keys/update.key}") certificate=$(realpath -m "${UPDATE_CERT:-$keys/update.crt}")
cd "$(dirname "${BASH_SOURCE[0]}")"
umask 022
if [ -z "${UPDATE_KEY:-}${UPDATE_CERT:-}" ] && [ ! -e "$key" ]; then
	step "generating $key; back it up, because these boards will accept only updates that it signed"
	./key.sh "$key" "$certificate"
fi
public=$(openssl pkey -in "$key" -pubout) || fail "cannot read the key $key"
[ "$public" = "$(openssl x509 -in "$certificate" -pubkey -noout)" ] || fail "$certificate is not the certificate of $key"

cache=${XDG_CACHE_HOME:-$HOME/.cache}/shoal/image
mkdir -p "$cache" "$out"
exec 9>"$cache/lock"
flock 9
rm -rf --one-file-system "$cache/work"
[ -z "${REFRESH:-}" ] || rm -rf --one-file-system "$cache"/{base,kernel}-*
checksum() { { find "$@" -type f | LC_ALL=C sort | xargs cat && printf %s "${MIRROR:-}"; } | sha256sum | cut -c 1-12; }
base=$cache/base-$(checksum base.sh packages.txt exclude.dpkg)
system=$cache/kernel-$suite-${base##*-}-$(checksum kernel.sh hwmon.sh boot/initramfs)

if [ ! -d "$base" ]; then
	step "installing Debian; this takes about 10 minutes and is cached"
	./emulate.sh ./base.sh "$cache/work"
	mv "$cache/work" "$base"
fi
if [ ! -d "$system" ]; then
	step "adding the kernel from $suite; this is cached too"
	./emulate.sh ./kernel.sh "$base" $suite "$cache/work"
	mv "$cache/work" "$system"
fi

boot_files=$(mktemp -d)
trap 'rm -rf "$cache/work" "$boot_files"' EXIT
[ "$board" = arm64 ] || ./pi.sh "$board" "$system/loader" "$boot_files"
./check.sh "$board" "$system/root" "$boot_files"

name=shoal-$board-$version
step "adding Shoal"
cp -al "$system/root" "$cache/work"
./root.sh "$cache/work" "$board" "$version" "$certificate" "$out/$name.root"
cp "$cache/work/usr/share/shoal/packages.txt" "$out/$name.packages.txt"
cp "$cache/work/usr/share/doc/shoal/sources.txt" "$out/$name.sources.txt"
[ "$board" != arm64 ] || cp "$system/loader/usr/lib/u-boot/qemu_arm64/u-boot.bin" "$out/u-boot-qemu.bin"

step "partitioning"
./disk.sh "$boot_files" "$out/$name.root" "$out/$name.img"
# The tests and "make image-run" need only the uncompressed files.
[ -z "${RAW:-}" ] || exit 0

step "signing the update bundle"
./bundle.sh "$board" "$version" "$out/$name.root" "$key" "$certificate" "$out/$name.raucb"
rm "$out/$name.root"

step "compressing"
xz --force --threads=0 -2 "$out/$name.img"
cd "$out"
sha256sum "$name".{img.xz,raucb,packages.txt,sources.txt} >"$name.sha256"
step "finished, in $out:"
du -h "$name".*
