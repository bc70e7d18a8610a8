package provision

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"shoal/firmware/helper"
	"shoal/internal/testkit/assert"
)

var (
	unplugged = Interface{Name: "eth0"}
	wired     = Interface{Name: "eth0", Connected: true, Addresses: []string{"192.168.1.5/24"}}
	linkLocal = Interface{Name: "eth0", Connected: true, Addresses: []string{"169.254.3.4/16", "fe80::1/64"}}
	wlan      = Interface{Name: "wlan0", Wireless: true}
	wlanUp    = Interface{Name: "wlan0", Wireless: true, Connected: true, Addresses: []string{"192.168.1.6/24"}}
	wlanAP    = Interface{Name: "wlan0", Wireless: true, Connected: true, Addresses: []string{accessPointAddress + "/24"}}

	hall = Network{WiFi: WiFi{Name: "Hall", Password: "wifi-secret"}}
)

// runningBoard is a board whose Service runs on the fake clock of synctest.
type runningBoard struct {
	*board
	service *Service
}

func withService(t *testing.T, n Network, interfaces []Interface, f func(runningBoard)) {
	synctest.Test(t, func(t *testing.T) {
		b := newBoard(t)
		assert.NoError(b.t, b.saveState(state{Network: n}))
		b.boot()
		b.interfaces = interfaces
		s := NewService(b.System, DefaultTiming())
		s.awaitsSetupUntil = time.Now().AddDate(1, 0, 0)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go func() { _ = s.Run(ctx) }()
		f(runningBoard{b, s})
	})
}

func (b runningBoard) plug(interfaces ...Interface) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.interfaces = interfaces
}

func (b runningBoard) answer(prefix, out string, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.respond = func(command string) (string, error) {
		if strings.HasPrefix(command, prefix) {
			return out, err
		}
		return "", nil
	}
}

func (b runningBoard) set(c NetworkChange) (status NetworkStatus, err error) {
	b.service.calls <- func() { status, err = b.service.setNetwork(c) }
	synctest.Wait()
	return status, err
}

// after waits for d, then checks the state and the commands that must have run meanwhile, in order.
func (b runningBoard) after(d time.Duration, want WiFiState, commands ...string) string {
	b.t.Helper()
	time.Sleep(d)
	got := make(chan WiFiState)
	b.service.calls <- func() { got <- b.service.wifiState }
	if state := <-got; state != want {
		b.t.Fatalf("state is %s, want %s", state, want)
	}
	ran := b.takeCommands()
	rest := ran
	for _, command := range commands {
		var found bool
		if _, rest, found = strings.Cut(rest, command); !found {
			b.t.Fatalf("%q is missing or out of order:\n%s", command, ran)
		}
	}
	return ran
}

func (b runningBoard) staysQuiet(want WiFiState) {
	b.t.Helper()
	if ran := b.after(time.Hour, want); ran != "" {
		b.t.Fatalf("unexpected commands:\n%s", ran)
	}
}

func TestAccessPointWithoutNetwork(t *testing.T) {
	withService(t, Network{}, []Interface{linkLocal}, func(b runningBoard) {
		b.staysQuiet(WiFiAbsent)
		b.plug(linkLocal, wlan, Interface{Name: "wlan1", Wireless: true})
		b.after(40*time.Second, WiFiIdle)
		b.after(15*time.Second, WiFiAccessPoint, "networkctl reload", "systemctl restart "+hostapdUnit)
		b.wantFile(hostapdFile, "interface=wlan0\n")
		b.wantFile(wirelessNetworkFile, "DHCPServer=yes")
		b.plug(linkLocal, wlanAP)
		b.staysQuiet(WiFiAccessPoint)

		b.answer("iw dev wlan0 station dump", "Station 02:00:00:00:01:00 (on wlan0)\n", nil)
		b.plug(wired, wlanAP)
		b.after(10*time.Minute, WiFiAccessPoint)
		b.answer("iw", "", nil)
		b.after(time.Minute, WiFiIdle, "systemctl stop "+supplicantUnit+" "+hostapdUnit)
		b.wantMissing(wirelessNetworkFile)
		b.plug(wired, wlan)
		b.staysQuiet(WiFiIdle)
	})
}

func TestAccessPointNeedsPasswordAfterSetup(t *testing.T) {
	for _, mode := range []string{AccessPointAuto, AccessPointAlways} {
		withService(t, Network{AccessPoint: AccessPoint{Mode: mode}}, []Interface{linkLocal}, func(b runningBoard) {
			b.service.calls <- func() { _, _ = b.service.renewSetupPermission(struct{}{}) }
			b.after(time.Minute, WiFiAbsent) // the node stops renewing
			b.plug(linkLocal, wlan)
			b.after(time.Hour, WiFiIdle)
			b.wantFile(cardDir+"/"+logFile, "access_point_password")

			_, err := b.set(NetworkChange{Network: Network{AccessPoint: AccessPoint{Mode: AccessPointAlways, Password: "hall-secret"}}})
			assert.NoError(t, err)
			b.after(time.Minute, WiFiAccessPoint)
			b.wantFile(hostapdFile, "wpa_psk=")

			b.plug(wired, wlan)
			_, err = b.set(NetworkChange{Network: Network{AccessPoint: AccessPoint{Mode: mode}}})
			assert.NoError(t, err)
			b.after(time.Minute, WiFiIdle)
		})
	}
}

func TestAccessPointStaysOpenDuringSetup(t *testing.T) {
	withService(t, Network{}, []Interface{linkLocal, wlan}, func(b runningBoard) {
		b.after(time.Minute, WiFiAccessPoint)
		b.service.calls <- func() { b.service.awaitsSetupUntil = time.Time{} }
		b.staysQuiet(WiFiAccessPoint)
		b.plug(wired, wlanAP)
		b.after(time.Minute, WiFiIdle)
		b.plug(linkLocal, wlan)
		b.after(time.Hour, WiFiIdle)
	})
}

type closerFunc func() error

func (f closerFunc) Close() error { return f() }

func TestDNSFollowsAccessPoint(t *testing.T) {
	always := Network{AccessPoint: AccessPoint{Mode: AccessPointAlways}}
	withService(t, Network{}, []Interface{wired, wlan}, func(b runningBoard) {
		b.service.calls <- func() {
			b.StartDNS = func(ctx context.Context, iface, name string) (io.Closer, error) {
				_, err := b.run(ctx, "start-dns", iface, name)
				return closerFunc(func() error { _, err := b.run(ctx, "stop-dns"); return err }), err
			}
		}
		change := func(n Network) {
			_, err := b.set(NetworkChange{Network: n})
			assert.NoError(b.t, err)
		}
		b.after(time.Minute, WiFiIdle)
		b.staysQuiet(WiFiIdle)
		b.answer("start-dns", "", errors.New("no such device"))
		change(always)
		b.after(10*time.Second, WiFiAccessPoint, "start-dns wlan0 shoal", "start-dns wlan0 shoal")
		b.answer("start-dns", "", nil)
		b.after(10*time.Second, WiFiAccessPoint, "start-dns wlan0 shoal")
		b.staysQuiet(WiFiAccessPoint)
		always.Name = "hall"
		change(always)
		b.after(10*time.Second, WiFiAccessPoint, "stop-dns", "start-dns wlan0 hall")
		change(Network{})
		b.after(10*time.Second, WiFiIdle, "stop-dns")
		b.staysQuiet(WiFiIdle)
	})
}

func TestWrongWiFiPassword(t *testing.T) {
	withService(t, hall, []Interface{unplugged, wlan}, func(b runningBoard) {
		b.after(40*time.Second, WiFiConnecting, "systemctl restart "+supplicantUnit)
		b.after(10*time.Second, WiFiAccessPoint, "systemctl stop "+supplicantUnit, "restart "+hostapdUnit)
		b.after(3*time.Minute, WiFiConnecting, "iw dev", "systemctl stop "+hostapdUnit, "systemctl start "+supplicantUnit)
		b.after(time.Minute, WiFiAccessPoint)
		if log := b.read(logPath); strings.Count(log, `Could not join the Wi-Fi network "Hall"`) != 1 {
			t.Errorf("the log should report the failure once:\n%s", log)
		}

		b.answer("iw", "Station 02:00:00:00:01:00 (on wlan0)\n", nil)
		if ran := b.after(time.Hour, WiFiAccessPoint); strings.Contains(ran, "systemctl") {
			t.Fatalf("the access point was interrupted while in use:\n%s", ran)
		}
		corrected := hall
		corrected.WiFi.Password = "the right one"
		_, err := b.set(NetworkChange{Network: corrected})
		assert.NoError(b.t, err)
		b.after(time.Second, WiFiAccessPoint) // the reply is still on its way
		b.after(2*time.Second, WiFiConnecting, "systemctl restart "+supplicantUnit)
		b.wantFile(supplicantFile, preSharedKey("Hall", "the right one"))
		b.plug(unplugged, wlanUp)
		b.staysQuiet(WiFiConnected)

		b.plug(unplugged, wlan) // the router is switched off
		b.after(40*time.Second, WiFiConnecting)
		b.after(10*time.Second, WiFiAccessPoint)
	})
}

func TestJoinFailureMentionsWPA3(t *testing.T) {
	for mode, want := range map[string]WiFiState{AccessPointAuto: WiFiAccessPoint, AccessPointOff: WiFiConnecting} {
		n := hall
		n.AccessPoint.Mode = mode
		withService(t, n, []Interface{wlan}, func(b runningBoard) {
			b.after(2*time.Minute, want)
			log := b.read(logPath)
			if strings.Count(log, "WPA3-only") != 1 || strings.Contains(log, "opened the access point") != (want == WiFiAccessPoint) {
				t.Errorf("log with access point mode %s:\n%s", mode, log)
			}
		})
	}
}

func TestAccessPointModes(t *testing.T) {
	always := hall
	always.AccessPoint.Mode, always.Address = AccessPointAlways, "192.168.1.10/24"
	withService(t, always, []Interface{wired, wlan}, func(b runningBoard) {
		b.after(time.Second, WiFiAccessPoint, hostapdUnit)
		b.staysQuiet(WiFiAccessPoint)
		b.wantFile(wiredNetworkFile, "Address=192.168.1.10/24")
		for file := range phoneNetworks {
			b.wantFile(file, "UseDNS=true\nRouteMetric=700")
		}
	})
	off := hall
	off.AccessPoint.Mode = AccessPointOff
	withService(t, off, []Interface{wlan}, func(b runningBoard) {
		b.after(time.Second, WiFiConnecting)
		b.staysQuiet(WiFiConnecting)
	})
}

func TestChangeThatLocksOutIsReverted(t *testing.T) {
	withService(t, hall, []Interface{wlanUp}, func(b runningBoard) {
		b.after(time.Minute, WiFiConnected)
		_, err := b.set(NetworkChange{Network: Network{WiFi: WiFi{Name: "Hall", Password: "mistyped"}, AccessPoint: AccessPoint{Mode: AccessPointOff}}})
		assert.NoError(b.t, err)
		b.after(applyDelay+time.Second, WiFiConnected, "restart "+supplicantUnit)
		b.plug(wlan)
		b.after(time.Minute, WiFiConnecting, "restart "+supplicantUnit)
		b.wantFile(supplicantFile, preSharedKey("Hall", "wifi-secret"))
		b.wantFile(stateFile, "wifi-secret")
		b.wantFile(logPath, "previous ones were restored")
	})
}

func TestSetNetwork(t *testing.T) {
	withService(t, hall, []Interface{wired, wlanUp}, func(b runningBoard) {
		b.after(time.Minute, WiFiConnected)
		_, err := b.set(NetworkChange{Network: Network{Name: "a\nb", Gateway: "10.0.0.1\n[Route]"}})
		if e, ok := errors.AsType[*helper.Error](err); !ok || e.Code != CodeInvalid || !strings.Contains(e.Message, "gateway") {
			t.Errorf("invalid settings: got %v", err)
		}
		b.staysQuiet(WiFiConnected)

		status, err := b.set(NetworkChange{Network: Network{Name: "studio", WiFi: WiFi{Name: "Hall"}, DNS: []string{"192.168.1.2"}}, KeepWiFiPassword: true})
		assert.NoError(b.t, err)
		if strings.Contains(fmt.Sprint(status), "secret") || !status.HasWiFiPassword || status.Network.AccessPoint.Mode != AccessPointAuto ||
			!slices.EqualFunc(status.Interfaces, []string{"eth0", "wlan0"}, func(i Interface, name string) bool { return i.Name == name }) {
			t.Errorf("status: %+v", status)
		}
		if ran := b.after(time.Minute, WiFiConnected, "networkctl reload"); strings.Contains(ran, "restart") {
			t.Errorf("Wi-Fi was restarted for an unrelated change:\n%s", ran)
		}
		b.wantFile("/proc/sys/kernel/hostname", "studio")
		b.wantFile(wiredNetworkFile, "DNS=192.168.1.2")
		b.wantFile(wirelessNetworkFile, "DNS=192.168.1.2")
		b.wantFile(stateFile, "studio", "wifi-secret")
	})
}

func TestRadioRecovers(t *testing.T) {
	withService(t, hall, []Interface{wired}, func(b runningBoard) {
		b.answer("networkctl", "", errors.New("networkd is starting"))
		b.plug(wired, wlan)
		b.after(10*time.Second, WiFiConnecting)
		b.answer("networkctl", "", nil)
		b.after(5*time.Second, WiFiConnecting, "restart "+supplicantUnit)
		b.plug(wired)
		b.after(5*time.Second, WiFiAbsent, "systemctl stop "+supplicantUnit)
		b.plug(wired, Interface{Name: "wlan1", Wireless: true})
		b.after(5*time.Second, WiFiConnecting, "restart "+supplicantUnit)
		b.wantFile(supplicantEnvFile, "INTERFACE=wlan1")
	})
}

func TestWrongStaticAddress(t *testing.T) {
	static := Network{Address: wired.Addresses[0], Gateway: "192.168.1.1"}
	for name, tc := range map[string]struct {
		before       Network
		neighbor     string
		kept, logged bool
	}{
		"right":             {neighbor: "192.168.1.1 lladdr 02:00:00:00:00:01 REACHABLE", kept: true},
		"wrong":             {neighbor: "192.168.1.1 FAILED", logged: true},
		"cannot be tested":  {kept: true},
		"unchanged address": {before: static, neighbor: "192.168.1.1 INCOMPLETE", kept: true, logged: true},
	} {
		withService(t, tc.before, []Interface{wired}, func(b runningBoard) {
			b.answer("ip neighbor show 192.168.1.1 dev eth0", tc.neighbor, nil)
			next := static
			next.Name = "studio"
			_, err := b.set(NetworkChange{Network: next})
			assert.NoError(b.t, err)
			b.after(time.Minute, WiFiAbsent, "ip neighbor replace 192.168.1.1")
			kept := strings.Contains(b.read(stateFile), "studio")
			logged := strings.Contains(b.read(logPath), "gateway 192.168.1.1 did not answer")
			if kept != tc.kept || logged != tc.logged {
				b.t.Errorf("%s: kept %v, logged %v", name, kept, logged)
			}
			b.staysQuiet(WiFiAbsent)
		})
	}
}
