# shellcheck shell=bash disable=SC2154
# Wi-Fi on two simulated radios in the guest. The second radio, in the network namespace "peer",
# first plays a venue's router and then a viewer's phone.

peer() { guest ip netns exec peer "$@"; }
wifi_is() { api shoal/appliance/board/network | jq -e ".wifiState == \"$1\""; }

test_wifi() {
	provisioned
	card_write shoal-setup.yaml <<-END
		wifi_name: Café hall
		wifi_password: 00123456
		wifi_country: FR
		address: 192.168.77.10/24
	END
	power_on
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
		ip netns exec peer /usr/lib/klibc/bin/ipconfig -t 60 -c dhcp wlan1
		ip netns exec peer curl -fs --max-time 30 http://10.42.0.1/readyz && touch /run/phone.ok
		echo "$device" >"$driver/bind"
		touch /run/phone.done
	END
	guest systemd-run --quiet --on-active=2 -p KillMode=process bash /run/phone.sh
	patience=600 eventually guest test -e /run/phone.done
	guest test -e /run/phone.ok || fail "the phone did not reach the node through the access point"

	step "keep the access point on for viewers, and answer to hall.local"
	api shoal/appliance/board/network -X PUT --json '{"name": "hall", "accessPointMode": "always"}' >/dev/null
	eventually resolves_by_mdns
	wifi_is accessPoint >/dev/null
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
