package provision

import (
	"errors"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"

	"shoal/internal/testkit/assert"
)

func TestMistakeLeavesNoSecret(t *testing.T) {
	for name, tc := range map[string]struct {
		file, wrong, right string
		held               bool // the user need not type the password again
	}{
		"another line":     {"nmae: a\naccess_point_password: top secret", "nmae", "name", true},
		"misspelled key":   {"access_point_pasword: top secret", "pasword", "password", true},
		"equals sign":      {"access_point_password = top secret", " =", ":", true},
		"no colon":         {"access point password top secret", "password", "password:", true},
		"factory reset":    {"factory_reset: yes\nname: a b\nadmin_password: admin secret\naccess_point_password: top secret", "a b", "a", true},
		"unknown key":      {"psk: top secret", "psk", "access_point_password", false},
		"abbreviated key":  {"access_point_pw: top secret", "pw", "password", false},
		"line of its own":  {"access_point_password:\ntop secret", "\n", " ", false},
		"no closing quote": {`access_point_password: "top secret`, "", "", false},
		"set twice":        {"access_point_password: old secret\naccess_point_password: top secret", "access", "#", false},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBoard(t)
			b.write(setupPath, tc.file)
			for range 2 {
				st := b.boot()
				card := b.read(setupPath) + b.read(errorsPath) + b.read(logPath)
				if strings.Contains(card, "secret") || st.Network.AccessPoint.Password != "" || st.Tasks.AdminPassword != "" {
					t.Fatalf("stored %+v, and left on the card:\n%s", st, card)
				}
			}
			b.write(setupPath, strings.Replace(b.read(setupPath), tc.wrong, tc.right, 1))
			st := b.boot()
			if !tc.held {
				b.wantFile(errorsPath, "access_point_password was erased")
				return
			}
			b.wantMissing(errorsPath)
			if st.Network.AccessPoint.Password != "top secret" || st.HeldSecrets != nil {
				t.Errorf("after the correction: %+v", st)
			}
		})
	}
}

func TestMaskKeepsEncoding(t *testing.T) {
	b := newBoard(t)
	encode := func(text string) string {
		encoded, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(text)
		assert.NoError(b.t, err)
		return encoded
	}
	b.write(setupPath, encode("wifi_nmae: Café\r\nwifi_password: sécret12\r\n"))
	b.boot()
	b.wantFile(setupPath, encode("wifi_nmae: Café\r\nwifi_password: ********\r\n"))

	b.write(setupPath, "")
	if st := b.boot(); st.HeldSecrets != nil {
		t.Errorf("the secrets of an abandoned file are still stored: %+v", st)
	}
}

func FuzzSecrets(f *testing.F) {
	f.Add([]byte("wifi_pasword = a\nb\nadmin_password: 'c\njoin_token: ***"))
	f.Fuzz(func(t *testing.T, raw []byte) {
		file := &setupFile{doc: decode(raw)}
		file.entries, file.lineErrors = parse(file.doc)
		file.unmask(nil)
		exposed, held := file.secrets(nil, nil)
		file.doc.maskOut(file.doc.blankOut(nil), exposed)
		for key := range held {
			if setupKeys[key] != secretValue {
				t.Errorf("holds %q, which is not a secret", key)
			}
		}
	})
}

func TestRejectedFilesLeaveNoSecret(t *testing.T) {
	b := newBoard(t)
	b.respond = func(string) (string, error) { return "", errors.New("unknown key htpp") }
	files := map[string]string{
		"shoal-setup.yaml": "admin_password: top-secret",
		"shoal-setup.txt":  "wifi_password: top-secret",
		"shoal.yaml":       "htpp: x\ns3: {secret_key: top-secret}",
		"user-data":        "{top-secret",
	}
	for name, text := range files {
		b.write(cardDir+"/"+name, text)
	}
	b.boot()
	for name := range files {
		b.wantFile(errorsPath, name)
		if left := b.read(cardDir + "/" + name); strings.Contains(left, "top-secret") {
			t.Errorf("%s still has %q", name, left)
		}
	}
}
