package provision

import (
	"errors"
	"net"
	"testing"
	"time"
)

func TestSharedMACIsReplaced(t *testing.T) {
	for name, failure := range map[string]error{"accepted": nil, "refused": errors.New("busy")} {
		t.Run(name, func(t *testing.T) {
			withService(t, hall, []Interface{unplugged}, func(b runningBoard) {
				b.write(identityFiles[0], "1a2b3c4d5e6f7081\x00")
				b.answer("ip link", "", failure)
				// The address must never change, because routers reserve IP addresses for it.
				b.plug(unplugged, Interface{Name: "wlan0", Wireless: true, MAC: sharedMAC})
				b.after(10*time.Second, WiFiConnecting, "ip link set dev wlan0 address 5a:b5:55:44:b1:52", "start "+supplicantUnit)
			})
		})
	}
}

func TestOwnMACIsKept(t *testing.T) {
	b := newBoard(t)
	b.write(identityFiles[0], "1a2b3c4d5e6f7081\x00")
	b.replaceSharedMAC(t.Context(), Interface{Name: "wlan0", MAC: "b8:27:eb:00:00:01"})
	if ran := b.takeCommands(); ran != "" {
		t.Errorf("ran %s", ran)
	}
}

func TestBoardMAC(t *testing.T) {
	macOf := func(serial, machineID string) net.HardwareAddr {
		b := newBoard(t)
		b.write(identityFiles[0], serial+"\x00")
		b.write(identityFiles[1], machineID+"\n")
		mac, err := b.boardMAC()
		if err != nil || len(mac) != 6 || mac[0]&3 != 2 {
			t.Fatalf("got %v, %v; want a locally administered unicast address", mac, err)
		}
		return mac
	}
	for _, tt := range []struct {
		name          string
		first, second net.HardwareAddr
		same          bool
	}{
		{"another card in one board", macOf("1a", "aa"), macOf("1a", "bb"), true},
		{"a copied card in two boards", macOf("1a", "aa"), macOf("2b", "aa"), false},
		{"boards without serial numbers", macOf("0000", "aa"), macOf("0000", "bb"), false},
	} {
		if same := tt.first.String() == tt.second.String(); same != tt.same {
			t.Errorf("%s: %v and %v", tt.name, tt.first, tt.second)
		}
	}
}
