#!/usr/bin/env bash
# Builds a multi-architecture container image as an OCI archive, without a daemon or an emulator.
# Each PLATFORM is amd64, arm64 or armv7, and needs build/shoal-linux-PLATFORM. Run it as root.
set -euo pipefail
[ $# -ge 3 ] || {
	echo "usage: build.sh ARCHIVE VERSION PLATFORM..." >&2
	exit 2
}
archive=$(realpath -m "$1") version=$2
shift 2
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
umask 022
uid=10001
PACKAGE_FORMAT=$(deploy/release/offer.sh --format)
export PACKAGE_FORMAT
mkdir -p "$(dirname "$archive")"

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
chmod 755 "$work"
buildah() { command buildah --root "$work/storage" --runroot "$work/run" --storage-driver vfs "$@"; }

# base ROOT DEBIAN_ARCH unpacks ffmpeg and its libraries. No maintainer script runs, so this does
# the two things that Shoal needs from them.
base() {
	local root=$1 library
	mmdebstrap --quiet --variant=extract --skip=check/qemu --arch="$2" \
		--include=base-files,ca-certificates,dash,ffmpeg \
		--extract-hook='find "$1/var/cache/apt/archives" -name "*.deb" \
			-exec dpkg-deb -W --showformat "$PACKAGE_FORMAT" {} \; | sort >"$1/packages.txt"' \
		trixie "$root" ${MIRROR:+"$MIRROR"}
	cat "$root"/usr/share/ca-certificates/mozilla/*.crt >"$root/etc/ssl/certs/ca-certificates.crt"
	for library in "$root"/usr/lib/*/{blas/libblas,lapack/liblapack}.so.3; do
		ln -sr "$library" "$(dirname "$library")/.."
	done
	# ffmpeg loads GPU drivers only on request. The other files describe the build machine.
	rm -rf "$root"/usr/lib/*/{libLLVM*,libgallium*,libz3*,dri} "$root"/usr/share/{man,info,locale} \
		"$root"/etc/{apt,hostname,resolv.conf} "$root"/var/{cache,log,lib/apt} "${root:?}"/dev/*
	find "$root/usr/share/doc" -type f ! -name copyright -delete
}

for platform; do
	case $platform in
	amd64 | arm64) debian=$platform flags=(--arch "$platform") ;;
	armv7) debian=armhf flags=(--arch arm --variant v7) ;;
	*)
		echo "build.sh: unknown platform $platform; use amd64, arm64 or armv7" >&2
		exit 2
		;;
	esac
	echo "container: building $platform"
	root=$work/$platform
	base "$root" "$debian"
	PREFIX=/usr DESTDIR=$root internal/tools/install.sh "build/shoal-linux-$platform"
	chmod 644 "$root/etc/shoal/shoal.yaml"
	install -D -m 644 -t "$root/usr/share/doc/shoal" LICENSE THIRD_PARTY_NOTICES.md
	deploy/release/offer.sh "shoal-container-$version-$platform" <"$root/packages.txt" >"$root/usr/share/doc/shoal/sources.txt"
	cp "$root/usr/share/doc/shoal/sources.txt" "${archive%.tar}-$platform.sources.txt"
	install -d -o $uid -g $uid -m 700 "$root/var/lib/shoal"
	echo "shoal:x:$uid:$uid::/var/lib/shoal:/bin/sh" >"$root/etc/passwd"
	echo "shoal:x:$uid:" >"$root/etc/group"

	container=$(buildah from scratch)
	mv "$root"/* "$(buildah mount "$container")"
	buildah config "${flags[@]}" --user $uid:$uid --cmd serve --entrypoint '["/usr/bin/shoal"]' \
		--env PATH=/usr/bin --env SHOAL_CONFIG=/etc/shoal/shoal.yaml --env SHOAL_DATA=/var/lib/shoal \
		--volume /var/lib/shoal --label "org.opencontainers.image.version=$version" \
		--label org.opencontainers.image.licenses=AGPL-3.0-or-later "$container"
	buildah commit --quiet --rm --manifest shoal "$container" >/dev/null
done
rm -f "$archive"
buildah manifest push --quiet --all shoal "oci-archive:$archive:localhost/shoal:latest"
