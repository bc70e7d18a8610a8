#!/usr/bin/env bash
# Writes the image of a card with ROOT_FILE in slot A. BOOT_FILES is a directory with the board's
# own files for the FAT partition, such as those from pi.sh.
set -euo pipefail
[ $# -eq 3 ] || {
	echo "usage: disk.sh BOOT_FILES ROOT_FILE FILE" >&2
	exit 2
}
boot_files=$1 rootfs=$2 disk=$3
cd "$(dirname "${BASH_SOURCE[0]}")"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# Offsets and sizes in MiB. Updates cannot change them. A Pi 3 reads only an MBR.
state=1 card=4 card_size=124 slot_size=1024 data_size=128
slot_a=$((card + card_size))
data=$((slot_a + 2 * slot_size))
[ "$(stat -c %s "$rootfs")" -le $((slot_size << 20)) ] || {
	echo "image: the root file system is larger than a slot of $slot_size MiB" >&2
	exit 1
}
write() { dd if="$1" of="$disk" bs=1M seek="$2" conv=notrunc,sparse status=none; }

rm -f "$disk"
truncate -s $((data + data_size))M "$disk"
sfdisk --quiet "$disk" <<END
label: dos
label-id: 0x5348414c
${card}M, ${card_size}M, 0c, *
${slot_a}M, ${slot_size}M, 83
$((slot_a + slot_size))M, ${slot_size}M, 83
${data}M, , 83
END

printf '%s\n' BOOT_ORDER=A BOOT_A_LEFT=9 BOOT_B_LEFT=0 | mkenvimage -p 0 -s 512 -o "$work/state" -
cat "$work/state"{,} >"$work/states" # boot.cmd keeps a copy in the next sector
write "$work/states" $state

cp -r card "$work/card"
mkimage -A arm64 -T script -C none -d boot/boot.cmd "$work/card/boot.scr" >/dev/null
cp -r "$boot_files/." "$work/card"
mkfs.vfat -F 32 -n SHOAL -C "$work/fat" $((card_size << 10)) >/dev/null
mcopy -s -i "$work/fat" "$work"/card/* ::
write "$work/fat" $card

write "$rootfs" $slot_a
# These are the parameters of a large file system, because this one grows on the first boot.
mke2fs -q -t ext4 -b 4096 -I 256 -i 65536 -J size=32 -m 1 -L shoal-data "$work/data" ${data_size}M >/dev/null
write "$work/data" $data
