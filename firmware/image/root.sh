#!/usr/bin/env bash
# Adds Shoal to a Debian root and packs it as the file system of a slot.
set -euo pipefail
[ $# -eq 5 ] || {
	echo "usage: root.sh ROOT BOARD VERSION CERTIFICATE FILE" >&2
	exit 2
}
root=$1 board=$2 version=$3 certificate=$4 file=$5
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

# The root's files are hard links into the cache, so replace them and never write to them.
put() { install -D -m 644 /dev/stdin "$root/$1"; }

PREFIX=/usr DESTDIR=$root internal/tools/install.sh build/shoal-linux-arm64
install -m 755 build/shoal-helper-linux-arm64 "$root/usr/sbin/shoal-helper"
sed 's/^http: ":8080"/http: ":80"  /' "$root/etc/shoal/shoal.yaml" | put usr/share/shoal/shoal.yaml
rm -r "$root/etc/shoal"
ln -s /data/config "$root/etc/shoal"
install -D -m 644 -t "$root/usr/share/doc/shoal" LICENSE THIRD_PARTY_NOTICES.md
deploy/release/offer.sh "shoal-$board-$version" <"$root/usr/share/shoal/packages.txt" | put usr/share/doc/shoal/sources.txt
put usr/lib/sysctl.d/60-shoal.conf <deploy/sysctl.conf

tar -C firmware/image/rootfs --owner=0 --group=0 --mode=go-w,go+rX -c . | tar -C "$root" --keep-directory-symlink -x
sed -i "s/@BOARD@/$board/" "$root/etc/rauc/system.conf"
sed -n '/BEGIN CERTIFICATE/,/END CERTIFICATE/p' "$certificate" | put etc/rauc/keyring.pem # the file may hold the key too
printf 'IMAGE_ID=shoal-%s\nIMAGE_VERSION=%s\n' "$board" "$version" | cat "$root/usr/lib/os-release" - >"$root/os-release"
mv "$root/os-release" "$root/usr/lib"
echo shoal | put etc/hostname
put etc/machine-id </dev/null
put usr/lib/clock-epoch </dev/null # the clock never starts earlier than this file's time
ln -sf /run/systemd/resolve/stub-resolv.conf "$root/etc/resolv.conf"
mkdir -p "$root/data" "$root/boot/firmware"

# The kernel finds the serial console in the device tree. Noise on it could pass for a SysRq
# command. Any failure to boot ends in a reboot.
echo "slotargs=ro rootfstype=ext4 rootwait quiet panic=5 oops=panic fsck.repair=yes net.ifnames=0" \
	"sysctl.kernel.sysrq=0 systemd.condition_needs_update=0 systemd.crash_action=reboot" | put boot/slot.env

units=$(cd "$root/usr/lib/systemd/system" && grep -lx '\[Install\]' shoal.service shoal-*.{service,timer,path,socket} 2>/dev/null || true)
# shellcheck disable=SC2086 # one word for each unit
systemctl --quiet --root "$root" enable systemd-{networkd,resolved,timesyncd}.service $units
# These have no use on a read-only appliance and would slow down its boot.
systemctl --quiet --root "$root" mask {wpa_supplicant,hostapd,e2scrub_reap,modprobe@{configfs,drm,efi_pstore,fuse}}.service \
	systemd-{networkd-wait-online,network-generator,udev-load-credentials,journal-flush,random-seed,remount-fs,pstore,machine-id-commit}.service \
	{e2scrub_all,dpkg-db-backup}.timer {dev-{hugepages,mqueue},sys-kernel-{config,debug,tracing},sys-fs-fuse-connections}.mount
rm "$root"/usr/lib/systemd/system-generators/systemd-{gpt-auto,hibernate-resume,rc-local,run,ssh,system-update,sysv,tpm2}-generator

rm -f "$file"
mke2fs -q -t ext4 -b 4096 -O ^has_journal,^resize_inode -m 0 -N $(($(find "$root" | wc -l) + 500)) -L shoal-root \
	-d "$root" "$file" "$(($(du -sm "$root" | cut -f 1) + 24))M" >/dev/null
