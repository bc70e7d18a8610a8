#!/usr/bin/env bash
# Compiles the Raspberry Pi's under-voltage sensor, which Debian's kernels leave out, as FILE.
# TOOLS holds the unpacked kernel headers, kernel source and compiler. Run it through emulate.sh.
set -euo pipefail
[ $# -eq 4 ] || {
	echo "usage: hwmon.sh BASE TOOLS RELEASE FILE" >&2
	exit 2
}
base=$1 tools=$2 release=$3 file=$4

cp -an "$base/." "$tools"
mkdir "$tools/hwmon"
tar -C "$tools/hwmon" -xf "$tools"/usr/src/linux-source-*.tar.xz --occurrence --strip-components=3 \
	--wildcards '*/drivers/hwmon/raspberrypi-hwmon.c'
echo 'obj-m := raspberrypi-hwmon.o' >"$tools/hwmon/Kbuild"
mount --rbind /dev "$tools/dev"
chroot "$tools" /usr/bin/env -i PATH=/usr/bin make --silent -C "/usr/src/linux-headers-$release" M=/hwmon \
	CONFIG_DEBUG_INFO_BTF_MODULES= modules
umount --lazy "$tools/dev"
install -D -m 644 "$tools/hwmon/raspberrypi-hwmon.ko" "$file"
