package transport

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"math/big"
	"net"
	"net/url"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"shoal/internal/testkit/assert"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// authority issues certificates to the nodes of a test.
type authority struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
	pool *x509.CertPool
}

func newAuthority(t testing.TB) *authority {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	assert.NoError(t, err)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "test CA"},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	assert.NoError(t, err)
	cert, err := x509.ParseCertificate(der)
	assert.NoError(t, err)
	pool := x509.NewCertPool()
	pool.AddCert(cert)
	return &authority{cert: cert, key: key, pool: pool}
}

// credentials holds a node's certificate, roots and clock, which tests may change.
type credentials struct {
	cert *tls.Certificate
	pool *x509.CertPool
	now  atomic.Int64 // added to the clock
}

func (c *credentials) Certificate() (*tls.Certificate, error) { return c.cert, nil }
func (c *credentials) Roots() *x509.CertPool                  { return c.pool }
func (c *credentials) Now() time.Time                         { return time.Now().Add(time.Duration(c.now.Load())) }

func (a *authority) issue(t testing.TB, id string) *credentials {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	assert.NoError(t, err)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(time.Now().UnixNano()), Subject: pkix.Name{CommonName: id},
		URIs:      []*url.URL{{Scheme: "shoal", Host: "node", Path: "/" + id}},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	der, err := x509.CreateCertificate(rand.Reader, template, a.cert, &key.PublicKey, a.key)
	assert.NoError(t, err)
	return &credentials{cert: &tls.Certificate{Certificate: [][]byte{der, a.cert.Raw}, PrivateKey: key}, pool: a.pool}
}

// node is a transport that runs on a loopback socket.
type node struct {
	*Transport
	id   string
	addr string
	pc   *net.UDPConn
	stop func()

	silenced atomic.Bool
}

// silence closes the node's socket, so that it cannot notify its peers and Run fails.
func (n *node) silence() {
	n.silenced.Store(true)
	_ = n.pc.Close()
}

func socket(t testing.TB, addr string) *net.UDPConn {
	t.Helper()
	ap, err := net.ResolveUDPAddr("udp4", addr)
	assert.NoError(t, err)
	pc, err := net.ListenUDP("udp4", ap)
	assert.NoError(t, err)
	return pc
}

// prepare creates a node without running it. change may edit its options.
func prepare(t testing.TB, ca *authority, id string, change func(*Options)) *node {
	t.Helper()
	return prepareAt(t, ca, id, "127.0.0.1:0", change)
}

func prepareAt(t testing.TB, ca *authority, id, addr string, change func(*Options)) *node {
	t.Helper()
	pc := socket(t, addr)
	o := Options{ID: id, Conn: pc, Credentials: ca.issue(t, id)}
	if change != nil {
		change(&o)
	}
	tr, err := New(o)
	assert.NoError(t, err)
	return &node{Transport: tr, id: id, addr: pc.LocalAddr().String(), pc: pc}
}

// run runs a node until the test ends, or stop is called.
func (n *node) run(t testing.TB) *node {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- n.Run(ctx) }()
	stopped := false
	n.stop = func() {
		if stopped {
			return
		}
		stopped = true
		cancel()
		select {
		case err := <-done:
			if (err != nil) != n.silenced.Load() {
				t.Errorf("node %s: Run = %v", n.id, err)
			}
		case <-time.After(30 * time.Second):
			t.Errorf("node %s did not stop", n.id)
		}
		_ = n.pc.Close()
	}
	t.Cleanup(n.stop)
	return n
}

func peerOf(n *node) Peer { return Peer{ID: n.id, Addresses: []string{n.addr}} }

var eventually = assert.Poller{Timeout: 30 * time.Second, Interval: 5 * time.Millisecond}

// mesh starts nodes that are all peers of each other.
func mesh(t testing.TB, change func(*node), ids ...string) []*node {
	t.Helper()
	ca := newAuthority(t)
	var nodes []*node
	for _, id := range ids {
		n := prepare(t, ca, id, nil)
		if change != nil {
			change(n)
		}
		nodes = append(nodes, n)
	}
	for _, n := range nodes {
		var peers []Peer
		for _, other := range nodes {
			peers = append(peers, peerOf(other)) // includes the node itself, which must be ignored
		}
		n.SetPeers(peers)
		n.run(t)
	}
	for _, n := range nodes {
		for _, other := range nodes {
			if n != other {
				eventually.True(t, n.id+" sees "+other.id, func() bool { return n.Alive(other.id) })
			}
		}
	}
	return nodes
}

// echo registers a service that echoes its input, prefixed with the sender's ID.
func echo(n *node) {
	n.Handle("echo", func(from string, c net.Conn) {
		defer func() { _ = c.Close() }()
		b := make([]byte, 1024)
		for {
			k, err := c.Read(b)
			if err != nil {
				return
			}
			if _, err := c.Write(append([]byte(from+":"), b[:k]...)); err != nil {
				return
			}
		}
	})
}
