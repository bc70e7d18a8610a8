#!/usr/bin/env bash
# Signs the file system of a slot as a RAUC update bundle.
set -euo pipefail
[ $# -eq 6 ] || {
	echo "usage: bundle.sh BOARD VERSION ROOT_FILE KEY CERTIFICATE FILE" >&2
	exit 2
}
board=$1 version=$2 rootfs=$3 key=$4 certificate=$5 bundle=$6
work=$(mktemp -d "$bundle.XXXXXX")
trap 'rm -rf "$work"' EXIT

cp --sparse=always "$rootfs" "$work/root.img"
cat >"$work/manifest.raucm" <<END
[update]
compatible=shoal-$board
version=$version

[bundle]
format=verity

[image.rootfs]
filename=root.img
END
rm -f "$bundle"
log=$(rauc bundle --key "$key" --cert "$certificate" --mksquashfs-args='-comp zstd -Xcompression-level 5' "$work" "$bundle" 2>&1) || {
	echo "$log" >&2
	exit 1
}
