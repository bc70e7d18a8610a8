#!/usr/bin/env bash
# Completes a release whose programs and images are in DIRECTORY: adds the licenses, the OS list
# and the update manifest, and signs the checksums of all files with UPDATE_KEY.
set -euo pipefail
[ $# -eq 2 ] || {
	echo "usage: finish.sh VERSION DIRECTORY" >&2
	exit 2
}
version=$1 out=$2
top=$(dirname "${BASH_SOURCE[0]}")/../..
umask 022

cp "$top"/{LICENSE,THIRD_PARTY_NOTICES.md} "$out"
cp "$top/internal/web/ui/style/icon.svg" "$out/shoal.svg"
openssl x509 -in "$UPDATE_CERT" -out "$out/update.crt" # the file may hold the key too
"$top/deploy/release/os-list.sh" "$version" "$out" >"$out/os_list.json"
"$top/deploy/release/manifest.sh" "$version" "$out"
# A URL that outlives this release needs file names without a version.
if [ -n "${UPDATE_URL:-}" ]; then
	for board in pi pi5; do ln -f "$out/shoal-$board-$version.raucb" "$out/shoal-$board.raucb"; done
fi

rm -f "$out"/{*.sha256,SHA256SUMS,SHA256SUMS.sig}
sums=$(cd "$out" && sha256sum -- *)
echo "$sums" >"$out/SHA256SUMS"
openssl dgst -sha256 -sign "$UPDATE_KEY" -out "$out/SHA256SUMS.sig" "$out/SHA256SUMS"
du -h --count-links "$out"/*
