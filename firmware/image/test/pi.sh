# shellcheck shell=bash disable=SC2154
# Emulated Raspberry Pis. QEMU's Pi 4 has no network and its Pi 3 loses the USB adapter at random,
# so these tests run curl and ffmpeg in the guest. Commands go through an unused part of the card,
# because QEMU's serial input can stall, and replies come back through a serial port.

# use_pi MACHINE TREE makes the other test functions control an emulated Pi. Call it in a subshell.
use_pi() {
	board=pi machine=$1 tree=$2 url=http://127.0.0.1 patience=1200 interval=5
	replies=$work/linux.log
	trap '[ $? -eq 0 ] || { tail -n 30 "$replies"; diagnose; }; power_off' EXIT

	power_on() { power_on_pi; }
	guest() { agent_call "$*"; }
	curl() { agent_call "curl ${*@Q}"; }
	ffmpeg() { agent_call "ffmpeg ${*@Q}"; }
	ffprobe() { agent_call "ffprobe ${*@Q}"; }
	send() { send_through_slot "$1"; }
}

# QEMU does not run the Pi's firmware, so it loads U-Boot and the device tree from the card itself.
power_on_pi() {
	local card=(-drive "file=$disk,format=raw,if=sd") dtb=$work/pi.dtb node
	card_read u-boot.bin >"$work/u-boot-pi.bin"
	card_read "$tree.dtb" >"$dtb"
	fdtput -r "$dtb" /soc/serial@7e201000/bluetooth
	if [ "$machine" = raspi4b ]; then
		# A real board has the card on EMMC2, where U-Boot calls it "mmc 1".
		card=(-drive "file=$disk,format=raw,if=none,id=sd" -device "sd-card,drive=sd,bus=/generic-sdhci/sd-bus")
		# QEMU lacks the display hardware, the temperature sensor and the card's power switch.
		fdtput -d "$dtb" /emmc2bus/mmc@7e340000 vmmc-supply vqmmc-supply
		for node in $(fdtget -l "$dtb" /soc | grep -E '@7ef0|^(pixelvalve|hvs|txp|vec|avs-monitor)@'); do
			fdtput -t s "$dtb" "/soc/$node" status disabled
		done
		for node in /gpu /scb/gpu@7ec00000; do fdtput -t s "$dtb" $node status disabled; done
	fi
	# U-Boot's console receives spaces and Ctrl-C, either of which stops an unchanged U-Boot.
	printf ' \003%.0s' {1..1000} >"$work/noise"
	: >"$console"
	: >"$replies"
	# Unused cores spin. With a thread each, they would take three quarters of the time.
	build/tools/qemu-pi -machine "$machine" -accel tcg,thread=single -kernel "$work/u-boot-pi.bin" -dtb "$dtb" "${card[@]}" \
		-serial "file:$replies" -chardev "file,id=loader,path=$console,input-path=$work/noise" -serial chardev:loader \
		-display none -monitor none 2>"$work/qemu.log" &
	qemu=$!
}

# adapt_root FILE_SYSTEM prepares a slot for QEMU, which resets as soon as the watchdog starts and
# emulates these boards slowly.
adapt_root() {
	add_kernel_arguments "$1" console=ttyAMA0,115200 maxcpus=1 systemd.watchdog_sec=off systemd.default_timeout_start_sec=600 \
		systemd.wants=agent.service systemd.mask=serial-getty@ttyAMA0.service
}

# add_agent FILE_SYSTEM installs the service that answers agent_call, and a clip to publish.
add_agent() {
	root_write "$1" /usr/lib/shoal/agent <<-'END'
		dmesg -n 1
		exec >/dev/ttyAMA0
		stty -F /dev/ttyAMA0 raw
		# The ioctl, BLKFLSBUF, drops the cached sector. A request from before this boot is ignored.
		perl -e '
			$| = 1;
			open my $disk, "<", "/dev/shoal-disk" or die $!;
			for (my $last; ; select undef, undef, undef, 0.5) {
				ioctl $disk, 0x1261, 0;
				sysseek $disk, 2 << 20, 0;
				sysread $disk, my $sector, 4096;
				my ($line) = $sector =~ /^([^\n\0]*)/;
				print defined $last ? "$line\n" : "started\n" if !defined $last || $line ne $last;
				$last = $line;
			}' | while read -r id command; do
			[ "$id" != started ] || { echo "agent started" && continue; }
			(eval "$command") >/run/agent.out 2>/run/agent.err </dev/null
			printf '\nreply %s %s %s %s.\n' "$id" $? "$(base64 -w 0 /run/agent.out)" "$([ ! -s /run/agent.err ] || base64 -w 0 /run/agent.err)"
		done
	END
	printf '%s\n' '[Unit]' After=multi-user.target '[Service]' 'ExecStart=bash /usr/lib/shoal/agent' |
		root_write "$1" /usr/lib/systemd/system/agent.service
	command ffmpeg -v error -f lavfi -i testsrc=s=160x90 -f lavfi -i sine -t 4 -pix_fmt yuv420p -c:v libx264 -g 25 -c:a aac -f flv - |
		root_write "$1" /usr/lib/shoal/clip.flv
}

# agent_call COMMAND runs one line in the guest. It fails if the guest starts or restarts meanwhile.
agent_call() {
	local id=$SRANDOM deadline=$((SECONDS + patience)) start reply
	start=$(($(stat -c %s "$replies") + 1))
	echo "$id $1" | dd of="$disk" bs=4096 seek=512 iflag=fullblock conv=notrunc,sync status=none
	until reply=$(tail -c +$start "$replies" | grep -a "^reply $id .*\.$"); do
		if [ $SECONDS -ge $deadline ]; then
			echo "no reply from the guest after $patience s" >&2
			return 255
		fi
		if tail -c +$start "$replies" | grep -ac 'agent started' >/dev/null; then
			echo "the guest restarted before it replied" >&2
			return 255
		fi
		sleep 0.5
	done
	cut -d ' ' -f 4 <<<"$reply" | base64 -d
	cut -d ' ' -f 5 <<<"${reply%.}" | base64 -d >&2
	return "$(cut -d ' ' -f 3 <<<"$reply")"
}

# send_through_slot NAME uploads a bundle from the guest. It gets there in the slot that is not running.
send_through_slot() {
	local file=$work/pi-$1.raucb partition=3 size
	# QEMU's card moves less than 1 MB for each second of CPU time, and the bundle crosses it twice.
	local patience=$((3 * patience))
	size=$(stat -c %s "$file")
	node_has '.slot == "A"' || partition=2
	dd if="$file" of="$disk" bs=1M seek="$(offset $partition)" oflag=seek_bytes conv=notrunc status=none
	guest "head -c $size /dev/disk/by-partuuid/5348414c-0$partition | curl -sS --fail-with-body -T - -H Transfer-Encoding:" \
		"-H 'Content-Length: $size' -H 'Authorization: Bearer $token' $url/api/v1/$updates/bundle"
}

# first_boot VERSION starts a new card and logs in.
first_boot() {
	flash pi 4G "$1"
	write_setup_file
	adapt_root "$(slot_a)"
	add_agent "$(slot_a)"
	power_on
	eventually log_in
	log_in
	equal "host name" "$(guest hostname)" hall
}

# stream_in_guest publishes and plays a stream, and leaves its replay for check_data.
stream_in_guest() {
	step "stream"
	replay=$(api videos/live -F "channelId=$channel" -F name=Stream -F privacy=1 -F saveReplay=true | jq -er .video.uuid)
	guest systemd-run --quiet --unit=encoder ffmpeg -v error -re -stream_loop -1 -i /usr/lib/shoal/clip.flv -c copy -f flv \
		"rtmp://127.0.0.1/live/$(api "videos/live/$replay" | jq -er .streamKey)"
	eventually has_parts "$replay"
	guest systemctl stop encoder
	eventually plays "$replay"
	original=$(replay_checksum) saved=Stream
}

update_pi() {
	step "update to slot B"
	bundle good
	install_bundle good
	outcome committed
	expect_node '.slot == "B" and .version == "good"'
	check_data
}

test_pi() (
	use_pi raspi3b bcm2837-rpi-3-b
	first_boot 1.0
	curl -f "$url/metrics" | grep -c '^shoal_board_undervoltage' >/dev/null || fail "no under-voltage sensor"
)

test_pi4() (
	use_pi raspi4b bcm2711-rpi-4-b
	first_boot 1.0
	console_shows 'mmc@7e340000: 1' || fail "the card is not mmc 1"
	stream_in_guest
	update_pi
	rolls_back unbootable update_boot_failed B good
)

# update_from COMMIT records a stream on an earlier release's card, and updates the card.
update_from() {
	use_pi raspi3b bcm2837-rpi-3-b
	first_boot "$1"
	stream_in_guest
	save_title "saved by $1"
	update_pi
}

test_previous() (
	update_from "$previous"
	log_in
	stream_in_guest
)

test_oldcard() (
	update_from "$oldcard"
	step "the old boot script can no longer fall back to the old release"
	equal "slot A" "$(root_read "$(slot_a)" /boot/slot.env)" ""
	log_in
	stream_in_guest
)

# test_loader stops each boot as the kernel starts.
test_loader() (
	use_pi raspi4b bcm2711-rpi-4-b
	flash pi 4G
	starts() {
		power_on
		eventually console_shows 'Starting kernel\|no slot can start'
		power_off
		console_shows "starting slot $1" && console_shows 'Starting kernel' || fail "slot $1 did not start"
	}
	write_state() { dd of="$disk" bs=512 seek=2048 count=1 iflag=fullblock conv=notrunc status=none; }
	patience=300 interval=0.5

	step "a kernel that needs 96 MiB starts from slot B"
	cp "$work/shoal-pi-1.0.root" "$work/large.root"
	root_read "$work/large.root" /boot/vmlinuz >"$work/vmlinuz"
	printf '\0\0\0\6' | dd of="$work/vmlinuz" bs=1 seek=16 conv=notrunc status=none
	root_write "$work/large.root" /boot/vmlinuz <"$work/vmlinuz"
	dd if="$work/large.root" of="$disk" bs=1M seek="$(offset 3)" oflag=seek_bytes conv=notrunc,sparse status=none
	rm "$work/large.root"
	printf '%s\n' 'BOOT_ORDER=B A' BOOT_A_LEFT=9 BOOT_B_LEFT=9 | mkenvimage -p 0 -s 512 -o - - | write_state
	starts B

	step "a damaged boot state is restored from its copy"
	write_state </dev/urandom
	starts B
	slot_b_is_primary >/dev/null || fail "the boot state was not restored"

	step "the build refuses that kernel, and missing Wi-Fi firmware"
	local root=$work/check report
	rm -rf "$root"
	mkdir -p "$root"/{boot,card,usr/lib}
	mv "$work/vmlinuz" "$root/boot"
	root_read "$(slot_a)" /boot/initrd.img >"$root/boot/initrd.img"
	debugfs -R "rdump /usr/lib/firmware /usr/lib/modules $root/usr/lib" "$(slot_a)" 2>/dev/null
	mcopy -i "$disk@@$(offset 1)" '::*.dtb' ::u-boot.bin "$root/card"
	rm "$root/usr/lib/firmware/brcm/brcmfmac43456-sdio.bin"
	if report=$(firmware/image/check.sh pi "$root" "$root/card" 2>&1); then fail "the check passed"; fi
	equal "report" "$report" "$(printf 'image: %s\n' "the kernel needs more than 94 MiB and would overlap the initramfs" \
		"bcm2711-rpi-400: the Wi-Fi firmware brcmfmac43456-sdio.bin is missing for raspberrypi,400")"
)

# QEMU has no Pi 5, but the generic machine can run its newer kernel.
test_pi5() {
	flash pi5 4G "${1:-1.0}"
	write_setup_file
	power_on
	eventually log_in
	(log_in && broadcast)
}

test_published() {
	(
		use_pi raspi4b bcm2711-rpi-4-b
		first_boot published
		stream_in_guest
	)
	test_pi5 published
}
