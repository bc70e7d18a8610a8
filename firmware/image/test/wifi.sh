# shellcheck shell=bash disable=SC2154
# Wi-Fi on two simulated radios in the guest. The second radio, in the network namespace "peer",
# first plays a venue's router and then a viewer's phone.

peer() { guest ip netns exec peer "$@"; }

# wifi_is asks the helper, because a new board has no password for the API.
wifi_is() {
	guest curl -fs --unix-socket /run/shoal-helper/helper.sock -d null http://helper/network/get | jq -e ".wifiState == \"$1\""
}

# phone runs the script on its standard input with the DNS server from the DHCP lease. The mount is
# private to "ip netns exec", and hides the file that /etc/resolv.conf links to.
phone() {
	{
		cat <<-'END'
			. /run/net-wlan1.conf
			mount -nt tmpfs none /run/systemd/resolve
			echo "nameserver $IPV4DNS0" >/run/systemd/resolve/stub-resolv.conf
		END
		cat
	} | peer bash -e
}

# probes_reach URL succeeds if the connectivity probes of Android, Apple, Windows and Firefox end there.
probes_reach() {
	local pages
	pages=$(
		phone <<-'END'
			for probe in connectivitycheck.gstatic.com/generate_204 captive.apple.com/hotspot-detect.html \
				www.msftconnecttest.com/{connecttest.txt,redirect} detectportal.firefox.com/canonical.html; do
				curl -fsSL --max-time 60 -o /dev/null -w '%{url_effective}\n' "http://$probe"
			done
		END
	) || return
	echo "the probes reached: $(xargs <<<"$pages")"
	[ "$(sort -u <<<"$pages")" = "$1" ]
}

# await_probes is like "eventually probes_reach", but shows what went wrong.
await_probes() {
	(patience=120 eventually probes_reach "$1") || probes_reach "$1" || fail "the probes did not reach $1"
}

test_wifi() {
	flash arm64 3700M
	card_write shoal-setup.yaml <<-END
		name: hall
		ssh_key: $(cat "$work/ssh.pub")
		wifi_name: Café hall
		wifi_password: 00123456
		wifi_country: FR
		address: 192.168.77.10/24
	END
	power_on
	ready
	eventually guest true

	step "join a WPA2 network with a static address"
	guest bash -e <<-'END'
		modprobe mac80211_hwsim radios=2
		ip netns add peer
		iw phy phy1 set netns name peer
		ip -n peer address add 192.168.77.1/24 dev wlan1
		printf '%s\n' interface=wlan1 'ssid=Café hall' channel=1 wpa=2 wpa_passphrase=00123456 rsn_pairwise=CCMP >/run/router.conf
		ip netns exec peer hostapd -B -P /run/router.pid /run/router.conf >/dev/null
	END
	eventually peer curl -f --max-time 10 http://192.168.77.10/readyz
	eventually wifi_is connected

	step "open the access point when the router and the cable are gone"
	# The commands run by themselves, because SSH uses the cable.
	guest 'cat >/run/phone.sh' <<-'END'
		kill "$(cat /run/router.pid)"
		ip -n peer address flush dev wlan1
		driver=$(readlink -f /sys/class/net/eth0/device/driver) device=$(basename "$(readlink -f /sys/class/net/eth0/device)")
		echo "$device" >"$driver/unbind"
		printf '%s\n' 'network={' 'ssid="hall"' key_mgmt=NONE '}' >/run/phone.conf
		sleep 5
		ip netns exec peer wpa_supplicant -B -i wlan1 -c /run/phone.conf
		for _ in $(seq 100); do
			ip netns exec peer iw wlan1 link | grep -q Connected && break
			sleep 3
		done
		ip netns exec peer /usr/lib/klibc/bin/ipconfig -t 120 -c dhcp wlan1
		ip netns exec peer curl -fs --max-time 30 --retry 3 --retry-all-errors http://10.42.0.1/readyz && touch /run/phone.ok
		echo "$device" >"$driver/bind"
		touch /run/phone.done
	END
	guest systemd-run --quiet --on-active=2 --timer-property=AccuracySec=1 -p KillMode=process bash /run/phone.sh
	patience=600 eventually guest test -e /run/phone.done
	guest test -e /run/phone.ok || fail "the phone did not reach the node through the access point"

	check_portal
}

# The access point stays open although the cable is back, because the phone is connected to it.
check_portal() {
	step "the probes lead to the setup page, which works from the phone"
	equal "router and DNS server" "$(phone <<<'echo "$IPV4GATEWAY $IPV4DNS0"')" "10.42.0.1 10.42.0.1"
	await_probes http://10.42.0.1/welcome
	phone <<-END || fail "the phone could not choose the password at hall.local"
		curl -fsS --max-time 120 -H 'Origin: http://hall.local' --json '{"password": "$password"}' \\
			http://hall.local/api/v1/shoal/appliance/claim
	END
	log_in
	equal "a probe on the cable" "$(curl -s -o /dev/null -w '%{http_code}' -H 'Host: captive.apple.com' "$url/hotspot-detect.html")" 404

	step "keep the access point on for viewers; the probes lead to the watch page"
	api shoal/appliance/board/network -X PUT --json '{"name": "hall", "accessPointMode": "always"}' >/dev/null
	local live key encoder
	live=$(api videos/live -F "channelId=$channel" -F name=Live -F privacy=1 | jq -er .video.uuid)
	key=$(api "videos/live/$live" | jq -er .streamKey)
	ffmpeg -nostdin -v error -re -f lavfi -i testsrc=s=160x90 -f lavfi -i sine -t 300 -pix_fmt yuv420p -c:v libx264 -preset ultrafast \
		-g 25 -c:a aac -f flv "rtmp://127.0.0.1:1935/live/$key" &
	encoder=$!
	await_probes "http://10.42.0.1/w/$live"
	kill $encoder || true
	wait $encoder || true
	wifi_is accessPoint >/dev/null || fail "the access point has closed"

	step "answer to hall.local by mDNS"
	patience=90 eventually resolves_by_mdns
}

# resolves_by_mdns sends a one-shot query for hall.local (RFC 6762, 6.7) and expects 10.42.0.1.
resolves_by_mdns() {
	peer ip route replace 224.0.0.0/4 dev wlan1 && peer perl <<-'END'
		use Socket;
		socket(my $s, AF_INET, SOCK_DGRAM, 0) or die $!;
		my $query = pack("n6 (C/a)3 n2", 1, 0, 1, 0, 0, 0, "hall", "local", "", 1, 1);
		send($s, $query, 0, pack_sockaddr_in(5353, inet_aton("224.0.0.251"))) or die $!;
		alarm 5;
		recv($s, my $reply, 512, 0);
		exit(index($reply, pack("n/a", inet_aton("10.42.0.1"))) < 0);
	END
}
