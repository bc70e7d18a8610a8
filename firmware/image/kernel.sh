#!/usr/bin/env bash
# Adds a kernel from SUITE to a copy of the base system, in DIRECTORY/root, and unpacks the boot
# loaders in DIRECTORY/loader. Run it through emulate.sh.
set -euo pipefail
[ $# -eq 3 ] || {
	echo "usage: kernel.sh BASE SUITE DIRECTORY" >&2
	exit 2
}
base=$1 suite=$2 root=$3/root loader=$3/loader tools=$3/tools
cd "$(dirname "${BASH_SOURCE[0]}")"
mkdir -p "$3"
cp -a "$base" "$root"

# The packages are only unpacked, because their scripts would set up Debian's own boot process.
backports=()
[ "$suite" = trixie ] || backports=(--aptopt="APT::Default-Release \"$suite\""
	--setup-hook="sed -i '1{p;s/ trixie / $suite /}' \"\$1/etc/apt/sources.list\"")
unpack() {
	mmdebstrap --quiet --mode=root --variant=extract --skip=check/qemu --arch=arm64 --components=main,non-free-firmware \
		"${backports[@]}" "${@:2}" trixie "$1" ${MIRROR:+"$MIRROR"}
}
PACKAGE_FORMAT=$(../../deploy/release/offer.sh --format)
export PACKAGE_FORMAT
# shellcheck disable=SC2016 # mmdebstrap expands $1
unpack "$loader" --include=linux-image-arm64,u-boot-rpi,u-boot-qemu,raspi-firmware \
	--extract-hook='cd "$1/var/cache/apt/archives" && for deb in linux-image-[0-9]* u-boot-* raspi-*; do
		dpkg-deb -W --showformat "$PACKAGE_FORMAT" "$deb"
	done >"$1/packages.txt"'
unpack "$tools" --include=linux-headers-arm64,linux-source,make

release=$(basename "$loader"/usr/lib/modules/*)
modules=$root/usr/lib/modules/$release
mkdir -p "${modules%/*}" "$loader/dtb"
find "$loader/usr/lib" -name 'bcm2*-rpi-*.dtb' -exec cp -t "$loader/dtb" {} +
mv "$(find "$loader" -type f -name 'vmlinuz*' -print -quit)" "$root/boot/vmlinuz"
mv "$loader/usr/lib/modules/$release" "$modules"
cp "$loader/boot/config-$release" "$root/boot" 2>/dev/null || cp "$modules/config" "$root/boot/config-$release"
for package in "$loader"/usr/share/doc/{linux-*,u-boot-*,raspi-*}; do
	[ ! -e "$package/copyright" ] || install -D -m 644 -t "$root/usr/share/doc/${package##*/}" "$package/copyright"
done
# The Pi 400's Wi-Fi firmware is not in firmware-brcm80211.
cp "$loader"/usr/lib/firmware/brcm/brcmfmac43456-sdio.* "$root/usr/lib/firmware/brcm"
# Modules are already compressed, so these would add their whole size to the download.
rm -rf "$modules"/dtb* "$modules"/kernel/drivers/{gpu,iio,infiniband,comedi,media/{dvb-frontends,pci,tuners}} \
	"$modules"/kernel/fs/{bcachefs,ceph,gfs2,nfs,nfsd,ocfs2,smb,xfs}
./hwmon.sh "$base" "$tools" "$release" "$modules/extra/raspberrypi-hwmon.ko"
rm -rf --one-file-system "$tools"
depmod --basedir "$root" "$release"

cp -r boot/initramfs/. "$root/etc/initramfs-tools"
rm "$root"/usr/share/initramfs-tools/{hooks/{fsck,keymap,resume,thermal,udev},scripts/{init-top,init-bottom,local-premount}/*}
mount --rbind /dev "$root/dev"
mount --rbind /proc "$root/proc"
chroot "$root" /usr/bin/env -i PATH=/usr/sbin:/usr/bin mkinitramfs -o /boot/initrd.img "$release"
umount --lazy "$root/dev" "$root/proc"

# The ID owns the files on the data partition, so it must be the same in every release.
groupadd --prefix "$root" --system --gid 900 shoal
useradd --prefix "$root" --system --uid 900 --gid 900 --no-create-home --home-dir /var/lib/shoal --shell /usr/sbin/nologin shoal

mkdir -p "$root/usr/share/shoal"
dpkg-query --admindir "$root/var/lib/dpkg" -W --showformat "$PACKAGE_FORMAT" |
	sort - "$loader/packages.txt" >"$root/usr/share/shoal/packages.txt"
rm -rf "${root:?}"/{var,tmp,run}/* "$root"/etc/{apt,hostname,resolv.conf} "$root"/usr/lib/udev/hwdb.d
