#!/usr/bin/env bash
# Adds a Raspberry Pi's firmware, U-Boot and device trees to the directory CARD. LOADER is a
# directory made by kernel.sh.
set -euo pipefail
shopt -s inherit_errexit
[ $# -eq 3 ] || {
	echo "usage: pi.sh BOARD LOADER CARD" >&2
	exit 2
}
board=$1 loader=$2 card=$3
cd "$(dirname "${BASH_SOURCE[0]}")"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# u_boot prints U-Boot with boot/pi.env applied to its built-in environment. An environment file
# would be read only from "mmc 0", which is not the card on every board.
u_boot() {
	perl -0777 - "$loader/usr/lib/u-boot/rpi_arm64/u-boot.bin" boot/pi.env <<-'END'
		my ($program, $changes) = (scalar <>, scalar <>);
		my @found = $program =~ /(?<=\0)(bootcmd=(?:[^\0]+\0)+)\0/g;
		@found == 1 or die "image: cannot find U-Boot's built-in environment\n";
		my %env = map { split /=/, $_, 2 } split(/\0/, $found[0]), grep { /^\w+=/ } split /\n/, $changes;
		my $new = join "", map { "$_=$env{$_}\0" } grep { length $env{$_} } sort keys %env;
		my $room = length $found[0];
		length $new <= $room or die "image: pi.env does not fit in U-Boot's built-in environment\n";
		substr($program, index($program, $found[0]), $room) = pack "a$room", $new;
		print $program;
	END
}

# properties TREE prints the path, name and value of every property, in order, except the names of
# the board. Linux gives the D0 its own, which neither U-Boot nor the Wi-Fi settings know.
properties() {
	dtc -q -O dts "$1" | awk '
		/ \{$/ { parent[++depth] = path; path = $1 == "/" ? "" : path "/" $1; next }
		/^\t*\};$/ { path = parent[depth--]; next }
		depth == 1 && ($1 == "compatible" || $1 == "model") { next }
		depth && NF { $1 = $1; sub(/;$/, ""); print (path ? path : "/"), $0 }' | LC_ALL=C sort
}

# overlay FROM TO FILE writes an overlay that turns one device tree into the other, but keeps its names.
overlay() {
	local path name fragment count=0
	echo '/dts-v1/; / {};' | dtc -q -O dtb -o "$3"
	while read -r path name _; do
		fragment=/fragment@$((count++))
		fdtput -p -t s "$3" "$fragment" target-path "$path"
		# shellcheck disable=SC2046 # one word for each byte
		fdtput -p -t bx "$3" "$fragment/__overlay__" "$name" $(fdtget -t bx "$2" "$path" "$name")
	done < <(LC_ALL=C comm -13 <(properties "$1") <(properties "$2"))
	fdtoverlay -i "$1" -o "$work/applied.dtb" "$3"
	diff <(properties "$work/applied.dtb") <(properties "$2") >&2 || {
		echo "image: an overlay cannot turn ${1##*/} into ${2##*/}" >&2
		return 1
	}
}

# disable_eee TREE turns off Energy-Efficient Ethernet, with which a Pi 5 loses packets or its link
# on some routers and switches.
disable_eee() {
	local phy
	phy=$(properties "$1" | awk '$1 ~ /\/ethernet-phy@[0-9a-f]+$/ && $2 == "reg" { print $1 }')
	[ -n "$phy" ] || {
		echo "image: ${1##*/} has no Ethernet PHY" >&2
		return 1
	}
	fdtput "$1" "$phy" eee-broken-100tx
	fdtput "$1" "$phy" eee-broken-1000t
}

# add_wifi_address TREE adds the alias and the property through which the firmware gives a Pi 5's
# radio its hardware address. The radio has none of its own, and would use the same on every board.
add_wifi_address() {
	local radio
	radio=$(properties "$1" | awk '$2 == "compatible" && /"brcm,bcm4329-fmac"/ { print $1 }')
	[ -n "$radio" ] || {
		echo "image: ${1##*/} has no Wi-Fi radio" >&2
		return 1
	}
	fdtput -p -t s "$1" /aliases wifi0 "$radio"
	fdtput -t bx "$1" "$radio" local-mac-address 0 0 0 0 0 0
}

cp boot/config.txt "$card"
cp "$loader/usr/share/doc/raspi-firmware/copyright" "$card/firmware-license.txt"
u_boot >"$card/u-boot.bin"
if [ "$board" = pi ]; then
	cp "$loader"/usr/lib/raspi-firmware/{bootcode.bin,start{,4}.elf,fixup{,4}.dat} "$loader"/dtb/bcm{2711,2837}-* "$card"
	exit
fi

# The firmware loads the same tree for both steppings of the Pi 5's chip, and applies the overlay
# bcm2712d0 on a D0. Older firmware loads a separate tree instead.
mkdir "$card/overlays"
overlay "$loader"/dtb/bcm2712{,-d}-rpi-5-b.dtb "$card/overlays/bcm2712d0.dtbo"
dtc -q -O dtb -o "$work/thermal.dtbo" boot/pi5-thermal.dts
fdtoverlay -i "$loader/dtb/bcm2712-rpi-5-b.dtb" -o "$card/bcm2712-rpi-5-b.dtb" "$work/thermal.dtbo"
disable_eee "$card/bcm2712-rpi-5-b.dtb"
add_wifi_address "$card/bcm2712-rpi-5-b.dtb"
fdtoverlay -i "$card/bcm2712-rpi-5-b.dtb" -o "$card/bcm2712d0-rpi-5-b.dtb" "$card/overlays/bcm2712d0.dtbo"
