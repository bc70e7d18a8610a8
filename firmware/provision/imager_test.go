package provision

import (
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
)

const (
	testPSK   = "f42c6fc52df0ebef9ebb4b90b38a5f902e83fe1b135a70e23aed762e9710a12e"
	secondKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAICECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8g"

	imagerCustom  = "   /usr/lib/raspberrypi-sys-mods/imager_custom "
	imagerCmdline = " cfg80211.ieee80211_regdom=NO systemd.run=/boot/firstrun.sh systemd.run_success_action=reboot"
)

// imagerCards holds the same settings in each form that a version of Imager writes.
var imagerCards = map[string]map[string]string{
	"script": {
		"cmdline.txt": imagerCmdline,
		"firstrun.sh": "#!/bin/bash\n\nif [ -f /usr/lib/raspberrypi-sys-mods/imager_custom ]; then\n" +
			imagerCustom + "set_hostname Studio\nelse\n   echo Studio >/etc/hostname\nfi\n" +
			imagerCustom + "enable_ssh -k '" + testKey + ` al'"'"'s laptop' '` + secondKey + "'\n" +
			"   /usr/lib/userconf-pi/userconf 'pi' '$5$salt$hash'\n" +
			imagerCustom + `set_wlan  -h 'Al'"'"'s "Café" $(x)' '` + testPSK + "' 'NO'\n" +
			"cat >/etc/wpa_supplicant/wpa_supplicant.conf <<'WPAEOF'\n\tssid=\"Al's\nWPAEOF\n" +
			imagerCustom + "set_timezone 'Europe/Oslo'\n",
	},
	"script with variables": {
		"cmdline.txt": imagerCmdline,
		"FIRSTRUN.SH": "IMAGER_HOSTNAME='studio'\r\n" + imagerCustom + "set_hostname \"$IMAGER_HOSTNAME\"\r\n" +
			imagerCustom + "enable_ssh -k '" + testKey + "' '" + secondKey + "'\r\n" +
			imagerCustom + `set_wlan 'Al'\''s "Café" $(x)' '` + testPSK + "' ''\r\n",
	},
	"cloud-init 1": {
		"cmdline.txt": imagerCmdline,
		"user-data": "#cloud-config\nhostname: studio\nusers:\n- default\n- name: pi\n  passwd: $5$salt$hash\n" +
			"  ssh_authorized_keys:\n    - " + testKey + " al@laptop\n    - " + secondKey + "\nruncmd:\n- reboot\n",
		"network-config": "version: 2\nwifis:\n  renderer: networkd\n  wlan0:\n    access-points:\n" +
			`      "Al's \"Café\" $(x)":` + "\n        password: \"" + testPSK + "\"\n",
	},
	"cloud-init 2": {
		"user-data": "#cloud-config\nhostname: \"studio\"\nuser:\n  name: pi\n  ssh_authorized_keys:\n    - \"" + testKey + "\"\n    - " + secondKey,
		"network-config": "network:\n  version: 2\n  wifis:\n    wlan0:\n      regulatory-domain: \"NO\"\n      access-points:\n" +
			`        "Al's \"Caf\xc3\xa9\" $(x)":` + "\n          hidden: true\n          password: \"" + testPSK + "\"\n",
	},
}

func TestImagerFiles(t *testing.T) {
	want := state{Network: Network{Name: "studio", WiFi: WiFi{`Al's "Café" $(x)`, testPSK, "NO"}}, SSHKeys: []string{testKey, secondKey}}
	for form, files := range imagerCards {
		t.Run(form, func(t *testing.T) {
			b := newBoard(t)
			for name, content := range files {
				b.write(cardDir+"/"+name, content)
				assert.NoError(b.t, os.Link(b.path(cardDir, name), b.path(name))) // shows what remains after the unlink
			}
			if got := b.boot(); !reflect.DeepEqual(got, want) {
				t.Fatalf("got %+v, want %+v\n%s", got, want, b.read(errorsPath))
			}
			b.wantFile("/proc/sys/kernel/hostname", "studio")
			b.wantFile(authorizedKeysFile, testKey+"\n"+secondKey+"\n")
			b.wantFile(logPath, "Raspberry Pi Imager (name: ", "wifi_password;")
			if commands := b.takeCommands(); commands != "" || strings.Contains(b.read(logPath), testPSK) {
				t.Errorf("commands: %q, log: %s", commands, b.read(logPath))
			}
			for name := range files {
				b.wantMissing(cardDir+"/"+name, errorsPath)
				if rest := strings.Trim(b.read(name), "\x00"); rest != "" {
					t.Errorf("%s was not overwritten: %q", name, rest)
				}
				b.write(cardDir+"/"+name, b.read(name)) // a power cut before the unlink
			}
			if got := b.boot(); !reflect.DeepEqual(got, want) {
				t.Errorf("second boot: got %+v", got)
			}
			for name := range files {
				b.wantMissing(cardDir+"/"+name, errorsPath)
			}
		})
	}
}

func TestImagerFilesWithMistakes(t *testing.T) {
	const script, openNetwork = cardDir + "/firstrun.sh", imagerCustom + "set_wlan 'Hall' '' 'GB'\n"
	for name, tc := range map[string]struct {
		path, content, setupFile string
		want                     state
		report                   string
		stays                    bool
	}{
		"the setup file wins": {
			path: script, content: openNetwork + imagerCustom + "set_hostname pi", setupFile: "name: hall",
			want: state{Network: Network{Name: "hall", WiFi: WiFi{"Hall", "", "GB"}}},
		},
		"invalid name and key": {
			path: script, content: openNetwork + imagerCustom + "set_hostname my_pi\n" + imagerCustom + "enable_ssh -k 'ssh-rsa' '" + testKey + "'",
			want: state{Network: Network{WiFi: WiFi{"Hall", "", "GB"}}, SSHKeys: []string{testKey}}, report: "not applied: name must",
		},
		"short password":  {path: script, content: imagerCustom + "set_wlan 'Hall' 'short' ''", report: "wifi_password must"},
		"SSH by password": {path: script, content: imagerCustom + "enable_ssh\n"},
		"cut short":       {path: script, content: openNetwork[:len(openNetwork)-2], report: "no closing quote"},
		"old script":      {path: script, content: "cat >/etc/wpa_supplicant/wpa_supplicant.conf", report: "old version"},
		"not YAML":        {path: cardDir + "/network-config", content: `"a"b": c`, report: "not valid YAML"},
		"only cmdline":    {path: cardDir + "/cmdline.txt", content: imagerCmdline, stays: true},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBoard(t)
			b.write(tc.path, tc.content)
			b.write(setupPath, tc.setupFile)
			if got := b.boot(); !reflect.DeepEqual(got, tc.want) {
				t.Errorf("got %+v, want %+v", got, tc.want)
			}
			if b.wantFile(errorsPath, tc.report); tc.report == "" {
				b.wantMissing(errorsPath)
			}
			if stays := b.read(tc.path) != ""; stays != tc.stays {
				t.Errorf("the file stays: %t, want %t", stays, tc.stays)
			}
		})
	}
}

func TestImagerFilesAfterUpdate(t *testing.T) {
	b := newBoard(t)
	b.write("/proc/cmdline", "rauc.slot=B shoal.trial=1 ro\n")
	for name, content := range imagerCards["script"] {
		b.write(cardDir+"/"+name, content)
	}
	if got := b.boot(); !reflect.DeepEqual(got, state{}) {
		t.Errorf("old files were applied: %+v", got)
	}
	b.wantMissing(cardDir+"/firstrun.sh", authorizedKeysFile, errorsPath)
}

// fuzzImager checks that no file yields settings that the setup file would reject.
func fuzzImager(f *testing.F, names ...string) {
	for _, form := range slices.Sorted(maps.Keys(imagerCards)) {
		for name, content := range imagerCards[form] {
			if slices.Contains(names, strings.ToLower(name)) {
				f.Add([]byte(content))
			}
		}
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		for _, name := range names {
			var in imagerSettings
			if imagerParsers[name](&in, data) != nil {
				continue
			}
			st, _, _ := in.apply(state{})
			if err := st.Network.Validate(); err != nil || !printable(strings.Join(st.SSHKeys, "")) {
				t.Fatalf("%s: %+v: %v", name, st, err)
			}
			if st.Network, st.SSHKeys = (Network{}), nil; !reflect.DeepEqual(st, state{}) {
				t.Fatalf("%s set more than the network and SSH keys: %+v", name, st)
			}
		}
	})
}

func FuzzImagerScript(f *testing.F)    { fuzzImager(f, "firstrun.sh", "cmdline.txt") }
func FuzzImagerCloudInit(f *testing.F) { fuzzImager(f, "user-data", "network-config") }
