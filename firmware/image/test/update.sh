# shellcheck shell=bash disable=SC2154
# Updates, rollbacks and power cuts.

updates=shoal/appliance/updates

# bundle NAME makes $work/$board-NAME.raucb, once.
bundle() {
	local root=$work/$1.root file=$work/$board-$1.raucb compatible=$board key=$UPDATE_KEY certificate=$UPDATE_CERT
	local units=/usr/lib/systemd/system release
	[ ! -e "$file" ] || return 0
	case $1 in
	foreign)
		head -c 1M /dev/urandom >"$root"
		key=$work/foreign.key certificate=$work/foreign.crt
		firmware/image/key.sh "$key" "$certificate"
		;;
	pi5)
		head -c 1M /dev/urandom >"$root"
		compatible=pi5
		;;
	unbootable) # a kernel without a system
		rm -rf "$work/boot-only" "$root"
		mkdir "$work/boot-only"
		debugfs -R "rdump /boot $work/boot-only" "$work/shoal-$board-1.0.root" 2>/dev/null
		mke2fs -q -t ext4 -d "$work/boot-only" "$root" 100M >/dev/null
		;;
	good | 2.0 | unhealthy | helperless)
		cp "$work/shoal-$board-1.0.root" "$root"
		release=$(root_read "$root" /usr/lib/os-release)
		root_write "$root" /usr/lib/os-release <<<"${release/IMAGE_VERSION=1.0/IMAGE_VERSION=$1}"
		;;&
	good | 2.0)
		root_append "$root" $units/shoal-helper.service '[Service]' Environment=SHOAL_TRIAL_SETTLE=10s
		# An emulated Pi has no network.
		[ "$board" != pi ] || root_append "$root" $units/shoal-helper.service Environment=SHOAL_TRIAL_OFFLINE=1
		;;
	unhealthy)
		root_write "$root" /usr/bin/shoal <<<"not a program"
		root_append "$root" $units/shoal-helper.service '[Service]' Environment=SHOAL_TRIAL_{SETTLE=10s,TIMEOUT=30s}
		;;
	helperless)
		root_write "$root" /usr/sbin/shoal-helper <<<"not a program"
		root_append "$root" $units/shoal-trial.timer '[Timer]' OnBootSec=90s
		;;
	esac
	if [ "$board" = pi ]; then
		adapt_root "$root"
		[ "$1" = unbootable ] || add_agent "$root"
	fi
	firmware/image/bundle.sh "$compatible" "$1" "$root" "$key" "$certificate" "$file"
	rm "$root"
}

# node_has FILTER succeeds if the node's update status satisfies a jq filter.
node_has() { api $updates --max-time 20 | jq -e ".nodes[0] | $1" >/dev/null; }
expect_node() { node_has "$1" || fail "want $1 in $(api $updates)"; }
helper_ready() { eventually node_has '.status == "ready"'; }

send() { api $updates/bundle -T "$work/$board-$1.raucb"; }
install_bundle() {
	helper_ready
	local sum
	sum=$(send "$1" | jq -er .sha256)
	api $updates/rollout --json "{\"sha256\": \"$sum\", \"reinstall\": true}" >/dev/null
}

# after_update COMMAND... waits for COMMAND across an installation and its reboots. It polls slowly,
# because each poll takes time from the emulated CPU.
after_update() { patience=$((3 * ${patience:-300})) interval=$((${interval:-1} * 6)) eventually "$@"; }

# outcome STATE waits for an update to end.
outcome() {
	after_update node_has '.last.state | IN("committed", "rolled_back", "interrupted", "failed")'
	expect_node ".last.state == \"$1\" and (.trial | not)"
}

test_update() {
	local name
	for name in good foreign pi5; do bundle $name; done
	head -c 5M "$work/arm64-good.raucb" >"$work/arm64-truncated.raucb"
	provisioned
	power_on
	helper_ready
	for name in truncated:truncated foreign:bad_signature pi5:wrong_board; do
		step "refuse the bundle ${name%:*}"
		equal "error" "$(send "${name%:*}" 2>/dev/null | jq -r .code)" "update_${name#*:}"
	done

	step "install a good update"
	install_bundle good
	outcome committed
	expect_node '.slot == "B" and .version == "good"'
	check_data

	step "power cuts while booting do not undo it"
	for _ in 1 2 3; do
		power_off
		power_on
		eventually console_shows 'Starting kernel'
	done
	helper_ready
	expect_node '.slot == "B" and (.trial | not)'

	step "the next update goes to the first slot, although the helper restarts during it"
	install_bundle good
	eventually node_has '.last | .state == "installing" and .percent > 55'
	guest systemctl restart shoal-helper
	after_update node_has '.slot == "A"'
	outcome committed
	check_data
}

# rolls_back NAME CODE [SLOT VERSION] installs a bad bundle and expects the old slot to return with that error.
rolls_back() {
	step "the $1 update rolls back"
	bundle "$1"
	ready
	save_title "before $1"
	install_bundle "$1"
	after_update node_has ".last | .version == \"$1\" and .state == \"rolled_back\""
	expect_node ".slot == \"${3:-A}\" and .version == \"${4:-1.0}\" and .last.error.code == \"$2\""
	check_data
}

test_rollback() {
	provisioned
	power_on
	rolls_back unbootable update_boot_failed
	rolls_back unhealthy update_unhealthy
}

test_backstop() {
	provisioned
	power_on
	rolls_back helperless update_boot_failed
}

# cut_when NAME COMMAND... cuts the power once COMMAND succeeds, and powers the board on again.
cut_when() {
	patience=900 eventually "${@:2}"
	step "power cut $1"
	power_off
	power_on
}

# survived SLOT checks the board after a power cut, and makes a change for the next check.
survived() {
	check_data
	helper_ready
	expect_node ".slot == \"$1\""
	save_title "saved at $SECONDS s"
}

test_powercut() {
	local percent
	bundle good
	provisioned
	power_on
	survived A

	send good >/dev/null 2>&1 &
	cut_when "1: receiving" node_has '.transfer.received > 1e7'
	survived A
	send good >/dev/null 2>&1 &
	cut_when "2: at the end of receiving" node_has '.bundle or .transfer.received > .transfer.size * 0.95'
	survived A

	for percent in 3:0 4:55 5:80; do
		install_bundle good
		cut_when "${percent%:*}: installing, after ${percent#*:}%" node_has ".last | .state == \"installing\" and .percent >= ${percent#*:}"
		survived A
		outcome interrupted
	done

	# Each cut on trial uses one of the slot's two attempts.
	install_bundle good
	cut_when "6: starting the new kernel" console_shows 'slot B shoal.trial'
	cut_when "7: on trial" node_has '.trial'
	survived A
	outcome rolled_back

	# RAUC takes the slot out of the boot order when it starts, and puts it first when it has finished.
	install_bundle good
	eventually node_has '.last | .state == "installing" and .percent > 55'
	cut_when "8: installed, before the reboot" slot_b_is_primary
	eventually node_has '.trial'
	save_title "saved on trial"
	cut_when "9: as the slot is marked good" slot_b_is_good
	survived B
	outcome committed
	cut_when "10: after the update" true
	survived B
}

boot_state() { dd if="$disk" bs=512 skip=2048 count=1 status=none | tail -c +5 | tr '\0' '\n'; }
slot_b_is_primary() { boot_state | grep -cx 'BOOT_ORDER=B A'; }
slot_b_is_good() { boot_state | grep -cx 'BOOT_B_LEFT=9'; }
