#!/usr/bin/env bash
# Checks what QEMU cannot show: that the kernel in ROOT fits in memory on every card, that U-Boot
# knows each board's chip, and that each board finds its Wi-Fi firmware and address. CARD is a
# directory filled by pi.sh.
set -euo pipefail
[ $# -eq 3 ] || {
	echo "usage: check.sh BOARD ROOT CARD" >&2
	exit 2
}
board=$1 root=$2 card=$3
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
status=0
problem() {
	printf 'image: %s\n' "$*" >&2
	status=1
}

# boot.cmd places the initramfs after the kernel. But updates keep a card's boot script, and that of
# 9f09750f has fixed addresses: 94 MiB apart on a Pi, 60 MiB in a virtual machine. The limit on the
# initramfs keeps both layouts below 128 MiB, the lowest address at which a Pi's device tree is loaded.
kernel_limit=94 initramfs_limit=30
[ "$board" != arm64 ] || kernel_limit=60
header() { od -An -j "$1" -N 4 -t u4 "$root/boot/vmlinuz"; }
if [ $(($(header 56))) -ne $((0x644d5241)) ]; then
	problem "the kernel is not an uncompressed arm64 image"
elif [ $(($(header 16))) -gt $((kernel_limit << 20)) ]; then
	problem "the kernel needs more than $kernel_limit MiB and would overlap the initramfs"
fi
[ "$(stat -c %s "$root/boot/initrd.img")" -le $((initramfs_limit << 20)) ] ||
	problem "the initramfs is larger than $initramfs_limit MiB and could overlap the device tree"

# u_boot_knows NAME... succeeds if one of the names is a whole string in U-Boot. It chooses its memory
# map by an exact match, and otherwise uses the Pi 3's.
u_boot_knows() {
	local name
	for name; do
		if LC_ALL=C grep -qzxF "$name" "$card/u-boot.bin"; then return 0; fi
	done
	return 1
}

# has_room_for_wifi_address TREE succeeds if the firmware can find the radio and fill in its address.
has_room_for_wifi_address() {
	local radio
	radio=$(fdtget "$1" /aliases wifi0) &&
		[[ $(fdtget "$1" "$radio" compatible) == *brcm,bcm4329-fmac* ]] &&
		[ "$(fdtget -t bx "$1" "$radio" local-mac-address)" = "0 0 0 0 0 0" ]
}

requested=$(modinfo -F firmware "$(find "$root/usr/lib/modules" -name 'brcmfmac.ko*')")
while read -r image tree overlay firmware; do
	[ "$image" = "$board" ] || continue
	label=$tree finished=$card/$tree.dtb
	if [ "$overlay" != - ]; then
		label="$tree with $overlay" finished=$work/finished.dtb
		fdtoverlay -i "$card/$tree.dtb" -o "$finished" "$card/overlays/$overlay.dtbo"
	fi
	# The first name is the board's, and the others are its chip's.
	compatible=$(fdtget "$finished" / compatible)
	read -ra names <<<"$compatible"
	model=${names[0]} chips=("${names[@]:1}")
	u_boot_knows "${chips[@]}" || problem "$label: U-Boot does not know the chip ${chips[*]}"

	grep -qxF "brcm/$firmware.bin" <<<"$requested" || problem "$label: the Wi-Fi driver does not request $firmware"
	# The driver tries the board's own file first. It also needs the settings in a .txt file.
	for suffix in bin clm_blob txt; do
		[ -s "$root/usr/lib/firmware/brcm/$firmware.$model.$suffix" ] || [ -s "$root/usr/lib/firmware/brcm/$firmware.$suffix" ] ||
			problem "$label: the Wi-Fi firmware $firmware.$suffix is missing for $model"
	done
	# The radios of older models have their own address.
	[ "$board" != pi5 ] || has_room_for_wifi_address "$finished" 2>/dev/null ||
		problem "$label: every board would have the same Wi-Fi address"
done <"$(dirname "${BASH_SOURCE[0]}")/boards.txt"
exit $status
