package provision

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
)

const fullFile = `name: studio
wifi_name: Hall
wifi_password: wifi-secret
wifi_country: uk
address: 192.168.1.10/24
gateway: 192.168.1.1
dns: 192.168.1.2
access_point: off
access_point_name: Viewers
access_point_password: point-secret
admin_password: admin-secret
join_token: ` + testToken + `
join_address: 192.168.1.11, [fd00::1]:5000
ssh_key: ` + testKey + ` me@laptop
usb_disk: format
factory_reset: no
`

func TestBootWithoutSettings(t *testing.T) {
	example, err := os.ReadFile("../image/card/shoal-setup.yaml")
	assert.NoError(t, err)
	for _, key := range slices.Sorted(maps.Keys(setupKeys)) {
		if !strings.Contains(string(example), "\n"+key+":") {
			t.Errorf("the example lacks %s", key)
		}
	}
	for _, file := range []string{"", string(example)} {
		b := newBoard(t)
		if file != "" {
			b.write(setupPath, file)
		}
		b.boot()
		b.wantFile(wiredNetworkFile, "DHCP=yes")
		b.wantFile("/proc/sys/kernel/hostname", "shoal")
		b.wantFile(nodeEnvFile, "GOMEMLIMIT=230MiB\n")
		b.wantMissing(stateFile, errorsPath, logPath, authorizedKeysFile, diskRequestFile)
		if commands := b.takeCommands(); commands != "" || b.read(setupPath) != file {
			t.Errorf("the boot changed the card or ran commands: %s", commands)
		}
	}
}

func TestBootAppliesFileOnce(t *testing.T) {
	b := newBoard(t)
	const path = cardDir + "/SHOAL-SETUP.YAML.txt"
	b.write(setupPath, "name:\n")
	b.write(cardDir+"/._shoal-setup.yaml", "macOS metadata")
	b.write(path, fullFile)
	before, err := os.Stat(b.path(path))
	assert.NoError(b.t, err)
	want := state{
		Network: Network{
			Name: "studio", WiFi: WiFi{"Hall", "wifi-secret", "GB"}, Address: "192.168.1.10/24", Gateway: "192.168.1.1",
			DNS: []string{"192.168.1.2"}, AccessPoint: AccessPoint{"off", "Viewers", "point-secret"},
		},
		SSHKeys: []string{testKey}, USBDisk: true, DiskMarked: true,
		Tasks: Tasks{AdminPassword: "admin-secret", JoinToken: testToken, JoinAddresses: []string{"192.168.1.11:4433", "[fd00::1]:5000"}},
	}
	if got := b.boot(); !reflect.DeepEqual(got, want) {
		t.Fatalf("got %+v, want %+v\n%s", got, want, b.read(errorsPath))
	}
	b.wantFile(authorizedKeysFile, testKey+"\n")
	b.wantFile(diskRequestFile, diskFormat)
	b.wantFile("/proc/sys/kernel/hostname", "studio")
	b.wantFile(logPath, "name: studio", "admin_password;")
	if card := b.read(path) + b.read(logPath); strings.Contains(card, "secret") || strings.Contains(card, "SHOAL1") {
		t.Errorf("secrets remain on the card:\n%s", card)
	}
	if after, err := os.Stat(b.path(path)); err != nil || !os.SameFile(before, after) {
		t.Error("the file was replaced instead of overwritten")
	}

	want.Network.Name = "changed-in-admin"
	assert.NoError(b.t, b.saveState(want))
	if got := b.boot(); !reflect.DeepEqual(got, want) {
		t.Errorf("second boot: got %+v, want %+v", got, want)
	}
	b.wantFile(diskRequestFile, diskUse)

	b.write(path, "address: DHCP\nwifi_name: Open\nssh_key: none\nusb_disk: none\njoin_token: none")
	got := b.boot()
	want.Network.Address, want.Network.Gateway, want.Network.WiFi = "", "", WiFi{"Open", "", "GB"}
	if !reflect.DeepEqual(got, state{Network: want.Network, Tasks: Tasks{AdminPassword: "admin-secret"}}) {
		t.Errorf("after removing settings: got %+v", got)
	}
	b.wantMissing(authorizedKeysFile, diskRequestFile)
}

func TestBootWithMistake(t *testing.T) {
	b := newBoard(t)
	b.write(setupPath, "wifi_name: Hall\nwifi_pasword: wifi-secret\nadmin_password: admin-secret\nusb_disk: format\n")
	want := state{Tasks: Tasks{AdminPassword: "admin-secret"}, HeldSecrets: map[string]string{"wifi_password": "wifi-secret"}}
	for range 2 {
		if got := b.boot(); !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, want only the admin password", got)
		}
		b.wantFile(errorsPath, "shoal-setup.yaml, line 2: unknown setting wifi_pasword; did you mean wifi_password?\r\n")
		b.wantFile(setupPath, "Hall", "wifi_pasword: ***********\n", "admin_password:  ")
		b.wantFile(wiredNetworkFile, "DHCP=yes")
		b.wantMissing(diskRequestFile)
	}
	b.write(setupPath, strings.Replace(b.read(setupPath), "pasword", "password", 1))
	if got := b.boot(); got.Network.WiFi.Password != "wifi-secret" {
		t.Errorf("after the correction: got %+v", got)
	}
	b.wantMissing(errorsPath)
}

func TestBootKeepsFileThatWasNotApplied(t *testing.T) {
	for want, prepare := range map[string]func(*board){
		"both shoal-setup.txt and shoal-setup.yaml": func(b *board) {
			b.write(setupPath, "usb_disk: format\naddress: 192.168.1.10/24")
			b.write(cardDir+"/shoal-setup.txt", "name: other")
		},
		"larger than 64 KiB":     func(b *board) { b.write(setupPath, fullFile+strings.Repeat("#", maxCardFileBytes)) },
		"was not applied: write": func(b *board) { assert.NoError(b.t, os.Mkdir(b.path(stateFile), 0o700)) },
		"line 2: name must":      func(b *board) { b.write(setupPath, "factory_reset: yes\nname: a b") },
	} {
		b := newBoard(t)
		b.write(nodeDataDir+"/video", "kept")
		b.write(setupPath, fullFile)
		prepare(b)
		file := b.read(setupPath)
		assert.NoError(b.t, b.Boot(t.Context()))
		b.wantFile(errorsPath, want)
		b.wantFile(setupPath, file)
		b.wantFile(nodeDataDir+"/video", "kept")
		b.wantFile(wiredNetworkFile, "DHCP=yes")
		b.wantMissing(diskRequestFile)
	}
}

func TestFactoryReset(t *testing.T) {
	const file = "factory_reset: yes\nname: fresh\n"
	sum := fmt.Sprintf("%x", sha256.Sum256([]byte(file)))
	fresh := Network{Name: "fresh"}
	for name, tc := range map[string]struct {
		stored state
		file   string
		erases bool
	}{
		"requested":                   {state{SSHKeys: []string{testKey}, Network: Network{WiFi: WiFi{Name: "Old"}}}, file, true},
		"power cut before clearing":   {state{Network: fresh, Resetting: true, Uncleared: sum}, file, true},
		"power cut while erasing":     {state{Network: fresh, Resetting: true}, "factory_reset:\n", true},
		"file could not be rewritten": {state{Network: fresh, Uncleared: sum}, file, false},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBoard(t)
			old := []string{nodeDataDir + "/cluster/state.db", systemDir + "/ssh_host_ed25519_key", configDir + "/key.pem"}
			for _, name := range append(old, configFile, systemDir+"/rauc/status", "/outside/file") {
				b.write(name, "old")
			}
			assert.NoError(b.t, os.Symlink(b.path("/outside"), b.path(nodeDataDir, "link")))
			assert.NoError(b.t, b.saveState(tc.stored))
			b.write(setupPath, tc.file)
			if got := b.boot(); !reflect.DeepEqual(got, state{Network: fresh}) {
				t.Errorf("got %+v, want only the new name", got)
			}
			if tc.erases {
				b.wantMissing(append(old, authorizedKeysFile)...)
				b.wantFile(configFile, `http: ":80"`)
			} else {
				b.wantFile(old[0], "old")
			}
			b.wantFile(systemDir+"/rauc/status", "old")
			b.wantFile("/outside/file", "old")

			b.write(old[0], "new")
			b.boot()
			b.wantFile(old[0], "new")

			b.write(setupPath, file)
			b.boot()
			b.wantMissing(old[0], errorsPath)
		})
	}
}

func TestNodeConfigFromCard(t *testing.T) {
	const path = cardDir + "/Shoal.yaml.txt"
	b := newBoard(t)
	b.respond = func(command string) (string, error) {
		if command == "shoal config check --config "+stagedConfig && strings.Contains(b.read(stagedConfig), "htpp") {
			return "", errors.New("shoal.yaml:1: unknown key htpp")
		}
		return "", nil
	}
	b.write(path, "htpp: x\r\n")
	b.boot()
	b.wantFile(errorsPath, "Shoal.yaml.txt was not applied: shoal.yaml:1: unknown key htpp")
	b.wantFile(path, "htpp")
	b.wantFile(configFile, `http: ":80"`)

	b.write(path, "\ufeffhttps:\u00a0“:443”\r\n")
	assert.NoError(b.t, os.Link(b.path(path), b.path("/clusters"))) // shows what remains on the card after the unlink
	b.boot()
	if got := b.read(configFile); got != "https: \":443\"\nhttp: \":80\"\n" || strings.Trim(b.read("/clusters"), "\x00") != "" {
		t.Errorf("installed %q, and left %q", got, b.read("/clusters"))
	}
	b.wantMissing(path, errorsPath, stagedConfig)

	b.write(path, b.read("/clusters")) // a power cut before the unlink
	b.boot()
	b.wantFile(configFile, "https")
	b.wantMissing(path)
}
