#!/usr/bin/env bash
# Packs a binary as DIRECTORY/shoal_VERSION_ARCH.deb. It needs no privileges.
set -euo pipefail
[ $# -eq 4 ] || {
	echo "usage: build.sh PROGRAM amd64|arm64|armhf VERSION DIRECTORY" >&2
	exit 2
}
program=$1 arch=$2 out=$4
top=$(dirname "${BASH_SOURCE[0]}")/../..
umask 022
export SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git -C "$top" log -1 --format=%ct 2>/dev/null || date +%s)}

# dpkg must order versions as Git does: 1.2.0~rc1 < 1.2.0 < 1.2.0+5.gabc. A bare commit hash has no
# order, so it follows the commit time.
if [[ $3 =~ ^v?[0-9]+\. ]]; then
	version=$(sed -E 's/^v//; s/-(alpha|beta|rc)/~\1/; s/-/+/; s/-/./g' <<<"$3")
else
	version=0~$(date -u -d "@$SOURCE_DATE_EPOCH" +%Y%m%d%H%M%S).${3//-/.}
fi

root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT
chmod 755 "$root"
PREFIX=/usr DESTDIR=$root "$top/internal/tools/install.sh" "$program"
# The configuration is not a conffile: dpkg would replace an unedited one on upgrade, and so open
# any port that a later release enables for new installations.
install -D -m 644 -t "$root/usr/share/shoal" "$root/etc/shoal/shoal.yaml" \
	"$top"/deploy/monitoring/{alerts.yaml,dashboard.json}
rm -r "${root:?}/etc"
install -D -m 644 "$top/deploy/sysctl.conf" "$root/usr/lib/sysctl.d/30-shoal.conf"
# A downgrade removes this file, so the watchdog never kills a release that does not ping it.
watchdog=usr/lib/systemd/system/shoal.service.d/watchdog.conf
install -D -m 644 "$top/firmware/image/rootfs/$watchdog" "$root/${watchdog%/*}/10-watchdog.conf"
install -D -m 644 "$top/LICENSE" "$root/usr/share/doc/shoal/copyright"
cp -r --no-preserve=mode "$top"/{README,CHANGELOG,SECURITY,THIRD_PARTY_NOTICES}.md "$top/docs" "$root/usr/share/doc/shoal"
install -D -m 755 -t "$root/DEBIAN" "$top"/deploy/deb/{postinst,prerm,postrm}
cat >"$root/DEBIAN/control" <<EOF
Package: shoal
Version: $version
Architecture: $arch
Maintainer: ${MAINTAINER:-Shoal maintainers}
Installed-Size: $(du -sk --apparent-size "$root/usr" | cut -f 1)
Depends: ca-certificates, passwd
Recommends: ffmpeg
Section: video
Priority: optional
Description: live-streaming server for small machines
 Shoal receives a stream from an encoder such as OBS, plays it in browsers
 with low latency, records it, and federates with PeerTube.
EOF
mkdir -p "$out"
dpkg-deb --root-owner-group -Z "${COMPRESSION:-xz}" --build "$root" "$out"
