#!/usr/bin/env bash
# Checks what QEMU cannot show: that the kernel in ROOT fits in memory on every card, and that each
# board finds its Wi-Fi firmware. LOADER is a directory made by kernel.sh.
set -euo pipefail
[ $# -eq 3 ] || {
	echo "usage: check.sh BOARD ROOT LOADER" >&2
	exit 2
}
board=$1 root=$2 loader=$3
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

requested=$(modinfo -F firmware "$(find "$root/usr/lib/modules" -name 'brcmfmac.ko*')")
while read -r image tree firmware; do
	[ "$image" = "$board" ] || continue
	model=$(fdtget "$loader/dtb/$tree.dtb" / compatible)
	model=${model%% *}
	grep -qxF "brcm/$firmware.bin" <<<"$requested" || problem "$model: the Wi-Fi driver does not request $firmware"
	# The driver tries the board's own file first. It also needs the settings in a .txt file.
	for suffix in bin clm_blob txt; do
		[ -s "$root/usr/lib/firmware/brcm/$firmware.$model.$suffix" ] || [ -s "$root/usr/lib/firmware/brcm/$firmware.$suffix" ] ||
			problem "$model: the Wi-Fi firmware $firmware.$suffix is missing"
	done
done <"$(dirname "${BASH_SOURCE[0]}")/boards.txt"
exit $status
