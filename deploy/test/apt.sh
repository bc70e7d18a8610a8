#!/usr/bin/env bash
# Serves the site with nginx, and installs PROGRAM from it with APT in the disposable Debian ROOT.
# Run it under "unshare --net". The card images and bundles are placeholders.
set -euo pipefail
root=${2:?usage: apt.sh PROGRAM ROOT}
program=$1
source deploy/test/lib.sh
work=$root/srv/apt-test
export URL=http://127.0.0.1/site DOWNLOAD_URL=http://127.0.0.1/site/download
export APT_KEY=$work/apt.key UPDATE_KEY=$work/update.key UPDATE_CERT=$work/update.crt
export CONTACT=source@example.org
deploy/release/keys.sh "$work"

publish() {
	rm -rf "$work"/{release,www/site}
	COMPRESSION=none deploy/deb/build.sh "$program" "$(dpkg --print-architecture)" "$1" "$work/release"
	touch "$work"/release/shoal-{pi,pi5}-"$1".{img,raucb}
	xz "$work"/release/*.img
	deploy/release/finish.sh "$1" "$work/release" >/dev/null
	deploy/site/build.sh "$1" "$work/release" "$work/www/site"
}
inside() { chroot "$root" env -i PATH=/usr/sbin:/usr/bin "$@"; }
installed() { [ "$(inside dpkg-query --show shoal | cut -f 2)" = "$1" ] || fail "version $1 is not installed"; }

ip link set lo up
mkdir "$work/www"
echo 'daemon off; user root; pid pid; events {} http { access_log off; server { listen 127.0.0.1; root www; } }' >"$work/nginx.conf"
nginx -e stderr -p "$work" -c nginx.conf &
server=$!
trap 'kill $server' EXIT

step "install with APT"
publish 1.0
rm -f "$root"/etc/apt/{sources.list,sources.list.d/*}
patience=10 eventually curl -f --noproxy '*' $URL/apt/shoal.sources -o "$root/etc/apt/sources.list.d/shoal.sources"
inside apt-get update --error-on=any
inside apt-get install -y shoal
installed 1.0

step "refuse a tampered package"
publish 1.1
inside apt-get update --error-on=any
printf tampered | dd of="$(echo "$work"/www/site/apt/*.deb)" bs=1 seek=100000 conv=notrunc status=none
! inside apt-get upgrade -y >"$work/log" 2>&1 || fail "APT accepted a tampered package"
grep 'Hash Sum mismatch' "$work/log"
installed 1.0

step "upgrade with APT"
cp "$work"/release/*.deb "$work/www/site/apt"
inside apt-get upgrade -y
installed 1.1
inside shoal version
