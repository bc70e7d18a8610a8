//shoal:test norace

package doctor

import (
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/miekg/dns"

	"shoal/internal/app/apptest"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

func expect(t *testing.T, got result, want level, text string) {
	t.Helper()
	needsRemedy := want == levelWarning || want == levelFailure
	if got.level != want || !strings.Contains(got.message, text) || needsRemedy != (got.advice != "") {
		t.Errorf("got %+v; want %s with %q, and a remedy: %v", got, want, text, needsRemedy)
	}
}

func expectLines(t *testing.T, out string, patterns ...string) {
	t.Helper()
	for _, p := range patterns {
		if !regexp.MustCompile("(?m)^" + p).MatchString(out) {
			t.Errorf("no line matches %q:\n%s", p, out)
		}
	}
}

func TestRun(t *testing.T) {
	t.Parallel()
	testenv.Program(t, "ffmpeg")
	cfg := apptest.Config(t, "--https", "127.0.0.1:0", "--tls.local-ca")
	n := apptest.Start(t, cfg)
	for _, err := readAddresses(cfg.Data); err != nil; _, err = readAddresses(cfg.Data) {
		time.Sleep(10 * time.Millisecond)
	}
	var out strings.Builder
	if err := Run(t.Context(), &out, cfg); err != nil {
		t.Errorf("%v:\n%s", err, &out)
	}
	expectLines(t, out.String(), `ok +node +running`, `ok +ports +rtmp .* is listening`,
		`ok +certificate +localhost is valid`, `\w+ +HTTPS speed`, `\w+ +disk +writes \d`, `ok +ffmpeg +version \S`)

	out.Reset()
	other := apptest.Config(t, "--http", n.Addr("http").String(), "--storage.reserve-bytes", "1000000000000000")
	if err := Run(t.Context(), &out, other); err == nil {
		t.Error("a busy port and a full disk did not fail the run")
	}
	expectLines(t, out.String(), `skip +node`, `FAIL +ports +http .* another program\n +Find it`,
		`ok +ports +rtmp .* is free`, `FAIL +disk .* below the reserve`)
	// Inside a node, ports and disk space are left to the node, but other checks still report.
	other.HTTPS, other.TLS.Cert = "127.0.0.1:0", filepath.Join(other.Data, "missing.pem")
	found := map[string]bool{}
	for _, p := range Findings(t.Context(), other, true) {
		if found[p.Check] {
			t.Errorf("two findings for %s", p.Check)
		}
		found[p.Check] = true
	}
	if !found["certificate"] || found["ports"] || found["disk"] {
		t.Errorf("findings in %v, want certificate and neither ports nor disk", found)
	}
	if entries, _ := os.ReadDir(other.Data); len(entries) != 0 {
		t.Errorf("the run left %v in the data directory", entries)
	}
}

func TestOldLimits(t *testing.T) {
	check := func(text string) []result {
		file := filepath.Join(t.TempDir(), "shoal.yaml")
		assert.NoError(t, os.WriteFile(file, []byte(text), 0o600))
		return newChecker(apptest.Config(t, "--config", file)).checkConfig()[1:]
	}
	results := check("whep: {max_connections: 20}\nmoq: {max_connections: 50}")
	if len(results) != 2 {
		t.Fatalf("got %+v; want a warning for each limit", results)
	}
	expect(t, results[0], levelWarning, "only 20 viewers can use WebRTC")
	expect(t, results[1], levelWarning, "moq.max_connections is 50")
	if results := check("whep: {max_connections: 50}"); len(results) != 0 {
		t.Errorf("got %+v for limits that the admin chose", results)
	}
}

// writeCertificate writes a key and its self-signed certificate, which is valid for 90 days.
func writeCertificate(t *testing.T, file string, key crypto.Signer, start time.Time) {
	template := &x509.Certificate{DNSNames: []string{"live.test"}, NotBefore: start, NotAfter: start.AddDate(0, 0, 90)}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	assert.NoError(t, err)
	der, err := x509.MarshalPKCS8PrivateKey(key)
	assert.NoError(t, err)
	assert.NoError(t, os.WriteFile(file, append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})...), 0o600))
}

func TestHTTPSSpeed(t *testing.T) {
	ecdsaKey, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	assert.NoError(t, err)
	rsaKey, err := rsa.GenerateKey(rand.Reader, 1024)
	assert.NoError(t, err)
	for _, tc := range []struct {
		https    string
		wordSize int
		key      crypto.Signer
		want     level
		text     string
	}{
		{":443", 64, ecdsaKey, levelOK, "64-bit"},
		{":443", 32, ecdsaKey, levelWarning, "32-bit"},
		{":443", 64, rsaKey, levelWarning, "RSA key"},
		{"", 32, rsaKey, levelSkipped, "https is off"},
	} {
		c := &checker{cfg: apptest.Config(t), now: time.Now(), wordSize: tc.wordSize}
		file := filepath.Join(t.TempDir(), "both.pem")
		c.cfg.HTTPS, c.cfg.TLS.Cert, c.cfg.TLS.Key = tc.https, file, file
		writeCertificate(t, file, tc.key, c.now)
		c.checkCertificates(t.Context())
		results := c.checkHTTPSSpeed()
		if len(results) != 1 {
			t.Fatalf("got %+v; want only %q", results, tc.text)
		}
		expect(t, results[0], tc.want, tc.text)
	}
}

func TestCertificateFiles(t *testing.T) {
	c := &checker{cfg: apptest.Config(t)}
	c.cfg.TLS.Cert = filepath.Join(t.TempDir(), "both.pem")
	c.cfg.TLS.Key = c.cfg.TLS.Cert
	expect(t, c.checkCertificateFiles(), levelFailure, "no such file")

	start := time.Now()
	_, key, _ := ed25519.GenerateKey(nil)
	writeCertificate(t, c.cfg.TLS.Cert, key, start)
	for _, tc := range []struct {
		day  int
		host string
		want level
		text string
	}{
		{-1, "live.test", levelFailure, "not valid before"},
		{1, "live.test", levelWarning, "not trusted"},
		{1, "other.test", levelFailure, "not other.test"},
		{85, "live.test", levelWarning, "expires on"},
		{91, "live.test", levelFailure, "expired on"},
	} {
		c.now, c.cfg.PublicURL = start.AddDate(0, 0, tc.day), "https://"+tc.host
		expect(t, c.checkCertificateFiles(), tc.want, tc.text)
	}
}

func TestDNS(t *testing.T) {
	socket, err := net.ListenPacket("udp", "127.0.0.1:0")
	assert.NoError(t, err)
	defer socket.Close()
	go dns.ActivateAndServe(nil, socket, dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) {
		reply := new(dns.Msg).SetReply(q)
		reply.Authoritative = true
		if q.Question[0].Name != "live.test." {
			reply.Rcode = dns.RcodeNameError
		} else if q.Question[0].Qtype == dns.TypeA {
			record, _ := dns.NewRR("live.test. A 127.0.0.7")
			reply.Answer = []dns.RR{record}
		}
		_ = w.WriteMsg(reply)
	}))
	c := &checker{cfg: apptest.Config(t), resolver: &net.Resolver{
		PreferGo: true,
		Dial: func(context.Context, string, string) (net.Conn, error) {
			return net.Dial("udp", socket.LocalAddr().String())
		},
	}}
	c.cfg.PublicURL, c.cfg.TLS.Hosts = "https://live.test", []string{"typo.test", "live.test", "pi.local", "127.0.0.1"}
	results := c.checkDNS(t.Context())
	if len(results) != 3 {
		t.Fatalf("got %+v; want one result per name", results)
	}
	expect(t, results[0], levelOK, "127.0.0.7")
	expect(t, results[1], levelSkipped, "multicast")
	expect(t, results[2], levelFailure, "typo.test does not exist")
}

func TestStrugglingBoard(t *testing.T) {
	root := fstest.MapFS{
		"proc/sys/net/core/rmem_max":             {Data: []byte("7340032\n")},
		"proc/sys/net/core/wmem_max":             {Data: []byte("212992\n")},
		"sys/class/hwmon/hwmon0/name":            {Data: []byte("rpi_volt\n")},
		"sys/class/hwmon/hwmon0/in0_lcrit_alarm": {Data: []byte("1\n")},
		"sys/class/thermal/thermal_zone0/temp":   {Data: []byte("83000\n")},
	}
	c := &checker{root: root, now: time.Unix(1e6, 0)}
	expect(t, c.checkClock(), levelFailure, "1970")
	expect(t, c.checkUDPBuffers(), levelWarning, "wmem_max is 212992")
	expect(t, checkPower(root), levelFailure, "too low")
	expect(t, checkTemperature(root), levelWarning, "83 °C")
	t.Setenv("PATH", t.TempDir())
	expect(t, checkFFmpeg(t.Context()), levelWarning, "ffmpeg is missing")
	expect(t, checkSandbox(t.Context(), t.TempDir()), levelSkipped, "ffmpeg")
}

func TestSandboxFailure(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("PATH", dir)
	install := func(script string) {
		assert.NoError(t, os.WriteFile(filepath.Join(dir, "ffmpeg"), []byte("#!/bin/sh\n"+script), 0o755))
	}
	install("exit 1")
	expect(t, checkSandbox(t.Context(), t.TempDir()), levelSkipped, "does not run")
	t.Setenv("OUTSIDE", "1") // the sandbox clears the environment
	install(`[ "$OUTSIDE" ]`)
	expect(t, checkSandbox(t.Context(), t.TempDir()), levelFailure, "not in the sandbox")
}

func TestCapacity(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	err := CapacityTest{Program: node.Binary(t), MaxViewers: 5, Step: 2 * time.Second, HTTPS: true}.Run(t.Context(), &out)
	if errors.Is(err, errOverloaded) { // the right answer on a busy test machine
		expectLines(t, out.String(), ` +5 +[1-9]\d* .* stalls`)
		return
	}
	assert.NoError(t, err)
	expectLines(t, out.String(), ` +5 +([89]|\d\d) .* smooth`, `Measured: 5 viewers`)
}

func TestConclusion(t *testing.T) {
	best := measurement{viewers: 200, cores: 0.5, smooth: true}
	var out strings.Builder
	assert.NoError(t, printConclusion(&out, best, best, 2))
	expectLines(t, out.String(), `Estimated: 800 viewers`)
	out.Reset()
	assert.NoError(t, printConclusion(&out, best, measurement{viewers: 400}, 2))
	if strings.Contains(out.String(), "Estimated") {
		t.Errorf("extrapolated past an audience that stalled:\n%s", &out)
	}
}
