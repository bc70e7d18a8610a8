package httpsig

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"math/big"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
)

// headerTests lists valid and invalid Signature headers.
var headerTests = []struct {
	text string
	ok   bool
	want Header
}{
	{
		`keyId="https://a.example/u",algorithm="rsa-sha256",headers="(request-target) host date",signature="AAEC"`, true,
		Header{KeyID: "https://a.example/u", Algorithm: "rsa-sha256", Names: []string{"(request-target)", "host", "date"}, Value: []byte{0, 1, 2}},
	},
	{
		"Signature\tkeyId = \"a\\\"b\\\\\" , signature=\"AAEC\" , created=12, expires=13.75, other=x, Other=\"y, z\"", true,
		Header{
			KeyID: `a"b\`, Names: []string{"date"}, Value: []byte{0, 1, 2}, Created: time.Unix(12, 0), Expires: time.Unix(13, 0),
			created: "12", expires: "13.75",
		},
	},
	{`signature="AAEC"`, false, Header{}},
	{`keyId="a"`, false, Header{}},
	{`keyId="a",signature="?"`, false, Header{}},
	{`keyId="a",signature=""`, false, Header{}},
	{`keyId="a",keyId="b",signature="AAEC"`, false, Header{}},
	{`keyId="a",signature="AAEC",`, false, Header{}},
	{`keyId="a" signature="AAEC"`, false, Header{}},
	{`keyId="a,signature=AAEC`, false, Header{}},
	{`keyId="a\`, false, Header{}},
	{`keyId=,signature="AAEC"`, false, Header{}},
	{`="a",signature="AAEC"`, false, Header{}},
	{`keyId="a",signature="AAEC",headers=""`, false, Header{}},
	{`keyId="a",signature="AAEC",headers="date Date"`, false, Header{}},
	{`keyId="a",signature="AAEC",created="1.5"`, false, Header{}},
	{`keyId="a",signature="AAEC",created=-1`, false, Header{}},
	{`keyId="a",signature="AAEC",expires=1e3`, false, Header{}},
	{`keyId="a",signature="AAEC",expires=99999999999999999999`, false, Header{}},
	{`keyId="a",signature="AAEC",headers="` + strings.Repeat("x ", 3) + strings.Repeat("y", 9000) + `"`, false, Header{}},
	{`keyId="a",signature="` + strings.Repeat("AAAA", 400) + `"`, false, Header{}},
	{`keyId="a",signature="AAEC",a=b,b=b,c=b,d=b,e=b,f=b,g=b,h=b,i=b,j=b,k=b,l=b,m=b,n=b,o=b`, false, Header{}},
	{``, false, Header{}},
}

func TestParseHeader(t *testing.T) {
	for _, tc := range headerTests {
		h, err := ParseHeader(tc.text)
		if (err == nil) != tc.ok || err != nil && !errors.Is(err, ErrMalformed) {
			t.Errorf("%.80q: %v", tc.text, err)
			continue
		}
		if !tc.ok {
			continue
		}
		if h.KeyID != tc.want.KeyID || h.Algorithm != tc.want.Algorithm || strings.Join(h.Names, " ") != strings.Join(tc.want.Names, " ") ||
			string(h.Value) != string(tc.want.Value) || !h.Created.Equal(tc.want.Created) || !h.Expires.Equal(tc.want.Expires) ||
			h.created != tc.want.created || h.expires != tc.want.expires {
			t.Errorf("%.80q: %+v, want %+v", tc.text, h, tc.want)
		}
	}
}

func FuzzParseHeader(f *testing.F) {
	for _, tc := range headerTests {
		f.Add(tc.text)
	}
	f.Fuzz(func(t *testing.T, s string) {
		h, err := ParseHeader(s)
		if err != nil {
			if !errors.Is(err, ErrMalformed) {
				t.Fatal(err)
			}
			return
		}
		if h.KeyID == "" || len(h.Value) == 0 || len(h.Value) > maxSignatureSize || len(h.Names) == 0 || len(h.Names) > maxSignedHeaders {
			t.Fatalf("%q was parsed as %+v", s, h)
		}
	})
}

func TestCheckDigest(t *testing.T) {
	good := Digest([]byte("x"))
	for header, want := range map[string]error{
		good: nil, "SHA-512=abc," + good: nil, "sha-256" + good[7:]: nil, " " + good + " , MD5=x": nil,
		"SHA-512=abc": ErrUnsigned, "": ErrUnsigned, "SHA-256": ErrMalformed, "SHA-256=": ErrDigest, good + "=": ErrDigest,
		good + ",SHA-256=AAAA": ErrDigest,
	} {
		if err := checkDigest(header, []byte("x")); !errors.Is(err, want) || (err == nil) != (want == nil) {
			t.Errorf("%q: %v, want %v", header, err, want)
		}
	}
}

func TestKeyName(t *testing.T) {
	for id, want := range map[string][2]string{
		"https://a.example/u#main-key":       {"https://a.example/u", "a.example"},
		"https://A.example:8443/u":           {"https://A.example:8443/u", "a.example:8443"},
		"http://127.0.0.1:9001/accounts/x":   {"http://127.0.0.1:9001/accounts/x", "127.0.0.1:9001"},
		"acct:bob@B.example:1":               {"acct:bob@b.example:1", "b.example:1"},
		"acct:bob":                           {},
		"acct:@x":                            {},
		"acct:a@b@c":                         {},
		"acct:a@b/c":                         {},
		"https://":                           {},
		"https://user:pass@a.example/u":      {},
		"ftp://a.example/u":                  {},
		"javascript:alert(1)":                {},
		"/u":                                 {},
		"":                                   {},
		"https://a.example/%zz":              {},
		"https://a.example/u\x00":            {},
		"https://a.example/u?x=1#main-key":   {"https://a.example/u?x=1", "a.example"},
		"https://a.example/users/u/main-key": {"https://a.example/users/u/main-key", "a.example"},
	} {
		name, host, err := KeyName(id)
		if name != want[0] || host != want[1] || (err == nil) != (want[0] != "") {
			t.Errorf("%q: %q of %q, %v; want %q", id, name, host, err, want)
		}
	}
}

// pemTests maps PEM keys to whether they are valid.
func pemTests(t testing.TB) map[string]bool {
	good, err := MarshalPublicKey(&testKey(0, 2048).PublicKey)
	assert.NoError(t, err)
	pkcs1 := string(pem.EncodeToMemory(&pem.Block{Type: "RSA PUBLIC KEY", Bytes: x509.MarshalPKCS1PublicKey(&testKey(0, 2048).PublicKey)}))
	inside := string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: x509.MarshalPKCS1PublicKey(&testKey(0, 2048).PublicKey)}))
	curve, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	assert.NoError(t, err)
	der, err := x509.MarshalPKIXPublicKey(&curve.PublicKey)
	assert.NoError(t, err)
	other := string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: der}))
	return map[string]bool{
		good: true, strings.TrimSpace(good): true, "\n" + good + "\n": true, strings.ReplaceAll(good, "\n", "\r\n"): true,
		pkcs1: false, inside: false, other: false, "": false, "-----BEGIN PUBLIC KEY-----": false, good[:len(good)/2]: false,
		"x" + good: false, good + strings.Repeat(" ", 5000): false,
	}
}

func TestParsePublicKey(t *testing.T) {
	for text, ok := range pemTests(t) {
		key, err := ParsePublicKey(text)
		if (err == nil) != ok || err != nil && !errors.Is(err, ErrKey) {
			t.Errorf("%.60q: %v", text, err)
		}
		if ok && !key.Equal(&testKey(0, 2048).PublicKey) {
			t.Errorf("%.60q: wrong key", text)
		}
	}
}

func FuzzParsePublicKey(f *testing.F) {
	for text := range pemTests(f) {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, s string) {
		key, err := ParsePublicKey(s)
		if err != nil {
			return
		}
		_ = CheckSize(key, 1024) // must not panic
		_, err = MarshalPublicKey(key)
		assert.NoError(t, err)
	})
}

func TestCheckSize(t *testing.T) {
	bits := func(n, e int) *rsa.PublicKey {
		return &rsa.PublicKey{N: new(big.Int).SetBit(big.NewInt(1), n-1, 1), E: e}
	}
	for _, tc := range []struct {
		key     *rsa.PublicKey
		minBits int
		ok      bool
	}{
		{bits(2048, 65537), 0, true},
		{bits(8192, 3), 0, true},
		{bits(2047, 65537), 0, false},
		{bits(1024, 65537), 0, false},
		{bits(1024, 65537), 1024, true},
		{bits(8193, 65537), 0, false},
		{bits(2048, 1), 0, false},
		{bits(2048, 4), 0, false},
	} {
		if err := CheckSize(tc.key, tc.minBits); (err == nil) != tc.ok || err != nil && !errors.Is(err, ErrKey) {
			t.Errorf("%d bits, exponent %d, minimum %d: %v", tc.key.N.BitLen(), tc.key.E, tc.minBits, err)
		}
	}
}
