package join

import (
	"crypto/ecdsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"shoal/cluster/ca"
	"shoal/internal/sys/damage"
)

// ErrNoCredentials means that the node has not founded or joined a cluster.
var ErrNoCredentials = errors.New("node has not joined a cluster yet")

// minTime is a lower bound for the current time, so that a computer without a real-time clock, which
// boots with the date set to 1970, can verify certificates.
var minTime = time.Date(2026, 11, 1, 0, 0, 0, 0, time.UTC)

// Peer is the ID and addresses of another member. A new node uses its list of peers until it has
// received the replicated state.
type Peer struct {
	ID        string   `json:"id"`
	Addresses []string `json:"addresses"`
}

// Credentials are a node's proof of membership in a cluster.
type Credentials struct {
	Cluster string `json:"cluster"`
	// Joined is true if the node joined with a token, and false if it created the cluster.
	Joined     bool      `json:"joined"`
	Generation uint64    `json:"generation"`
	Now        time.Time `json:"now"` // the cluster's time when the credentials were issued
	Peers      []Peer    `json:"peers,omitempty"`
	// Address is the address that the member dialed when it added this node. It is empty if that
	// address is one of this node's own addresses.
	Address string `json:"address,omitempty"`
	// JoinAddress is the member's address that the operator gave with the token, if any.
	JoinAddress string `json:"joinAddress,omitempty"`
	// Sealed is the encrypted CA key. Only the node that created the cluster stores it here. This
	// is the only copy until the key has been committed to the replicated state.
	Sealed []byte `json:"sealed,omitempty"`

	Authority []byte            `json:"-"` // the CA's certificate, DER
	Leaf      []byte            `json:"-"` // the node's certificate, DER
	Key       *ecdsa.PrivateKey `json:"-"`
	Secret    []byte            `json:"-"` // decrypts the CA key

	next *successor // credentials from a pending or abandoned CA rotation; otherwise nil
}

// Store holds a node's credentials. It is safe for concurrent use.
type Store struct {
	dir string
	now func() time.Time // the system clock, which the methods Now and issueTime correct
	// clusterTime is nil until UseClusterTime is called.
	clusterTime func() time.Time

	writeMu sync.Mutex // held while existing credentials are changed

	mu      sync.RWMutex
	current *Credentials // nil if there are none
	cert    *tls.Certificate
	roots   *x509.CertPool
	// renewedAt is issueTime at the last renewal.
	renewedAt time.Time
}

// Open returns the Store for dir and loads its credentials, if there are any.
func Open(dir string) (*Store, error) {
	s := &Store{dir: dir, now: time.Now}
	raw, err := os.ReadFile(filepath.Join(dir, "joined.json"))
	if errors.Is(err, fs.ErrNotExist) {
		return s, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read node credentials: %w", err)
	}
	creds := new(Credentials)
	if err := json.Unmarshal(raw, creds); err != nil {
		return nil, s.damagedError("joined.json", err)
	}
	for _, f := range []struct {
		name, kind string
		dst        *[]byte
	}{{"ca.pem", "CERTIFICATE", &creds.Authority}, {"node.pem", "CERTIFICATE", &creds.Leaf}, {"secret", "SHOAL SECRET", &creds.Secret}} {
		if *f.dst, err = readPEM(filepath.Join(dir, f.name), f.kind); err != nil {
			return nil, s.damagedError(f.name, err)
		}
	}
	key, err := readPEM(filepath.Join(dir, "node.pem"), "EC PRIVATE KEY")
	if err == nil {
		creds.Key, err = x509.ParseECPrivateKey(key)
	}
	if err != nil {
		return nil, s.damagedError("node.pem", err)
	}
	if creds.next, err = readSuccessor(dir); err != nil {
		return nil, s.damagedError(successorFile, err)
	}
	// creds.next, the "successor", holds credentials from a new CA that is replacing the current one.
	// SwitchAuthority completes the replacement by calling Save, which writes ca.pem first. If ca.pem
	// already holds the new CA, that call may have been interrupted before it wrote the other files,
	// so use the successor's credentials. Otherwise adoptSuccessor does nothing.
	creds.adoptSuccessor(creds.Authority)
	if err := s.activate(*creds); err != nil {
		return nil, s.damagedError("node.pem", err)
	}
	return s, nil
}

// damagedError reports an unreadable credentials file as damaged, unless only permission is missing.
func (s *Store) damagedError(name string, err error) error {
	path := filepath.Join(s.dir, name)
	err = fmt.Errorf("read node credentials: %s: %w. Restore the data directory from a backup, "+
		"or remove the node from the cluster, empty its data directory except for the recordings, and rejoin",
		path, err)
	if errors.Is(err, fs.ErrPermission) {
		return err
	}
	return &damage.Error{Part: damage.Credentials, File: path, Err: err}
}

// readPEM returns the first PEM block of the given type in a file.
func readPEM(path, kind string) ([]byte, error) {
	raw, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	for {
		var b *pem.Block
		if b, raw = pem.Decode(raw); b == nil {
			return nil, fmt.Errorf("no %s block found", kind)
		}
		if b.Type == kind {
			return b.Bytes, nil
		}
	}
}

// prepareActivation validates credentials and returns a function that activates them.
func (s *Store) prepareActivation(c *Credentials) (activate func(), err error) {
	caCert, err := x509.ParseCertificate(c.Authority)
	if err != nil {
		return nil, err
	}
	leaf, err := x509.ParseCertificate(c.Leaf)
	if err != nil {
		return nil, err
	}
	if k, ok := leaf.PublicKey.(*ecdsa.PublicKey); !ok || c.Key == nil || !k.Equal(&c.Key.PublicKey) {
		return nil, errors.New("certificate does not match the private key")
	}
	if err := leaf.CheckSignatureFrom(caCert); err != nil {
		return nil, fmt.Errorf("certificate is not signed by the cluster CA: %w", err)
	}
	roots := x509.NewCertPool()
	roots.AddCert(caCert)
	// The chain includes the CA, because a joining node knows only its digest.
	chain := [][]byte{c.Leaf, c.Authority}
	if c.next != nil {
		// While the CA is being replaced, trust both CAs and present a certificate from each.
		next, err := x509.ParseCertificate(c.next.Authority)
		if err != nil {
			return nil, err
		}
		roots.AddCert(next)
		chain = append(chain, c.next.Leaf)
	}
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.current, s.roots = c, roots
		s.cert = &tls.Certificate{Certificate: chain, PrivateKey: c.Key, Leaf: leaf}
	}, nil
}

// Save validates, stores and activates credentials. It writes joined.json last, because Open
// ignores the other files if joined.json is missing.
func (s *Store) Save(c Credentials) error {
	activate, err := s.prepareActivation(&c)
	if err != nil {
		return fmt.Errorf("save node credentials: %w", err)
	}
	key, err := x509.MarshalECPrivateKey(c.Key)
	if err != nil {
		return fmt.Errorf("save node credentials: %w", err)
	}
	metadata, err := json.Marshal(c)
	if err != nil {
		return fmt.Errorf("save node credentials: %w", err)
	}
	for _, f := range []struct {
		name string
		text []byte
	}{
		{"ca.pem", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Authority})},
		{"secret", pem.EncodeToMemory(&pem.Block{Type: "SHOAL SECRET", Bytes: c.Secret})},
		// One file, so that the certificate matches the key after a crash.
		{"node.pem", append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Leaf}),
			pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: key})...)},
		{"joined.json", append(metadata, '\n')},
	} {
		if err := damage.WriteFile(filepath.Join(s.dir, f.name), f.text); err != nil {
			return fmt.Errorf("save node credentials: %w", err)
		}
	}
	if err := os.Remove(filepath.Join(s.dir, pendingFile)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("remove pending join request: %w", err)
	}
	activate()
	return nil
}

// Have returns the node's current credentials. It returns false if the node has no credentials.
func (s *Store) Have() (Credentials, bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.current == nil {
		return Credentials{}, false
	}
	return *s.current, true
}

// Certificate implements transport.Credentials. It returns ErrNoCredentials until the node is in a
// cluster.
func (s *Store) Certificate() (*tls.Certificate, error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.cert == nil {
		return nil, ErrNoCredentials
	}
	return s.cert, nil
}

// Roots implements transport.Credentials.
func (s *Store) Roots() *x509.CertPool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.roots
}

// Now implements transport.Credentials. It returns the system time, but no earlier than a built-in
// date (minTime) or the start of the node's certificate. It ignores other nodes' clocks, so that a
// single clock that is far ahead cannot make every node reject all certificates.
func (s *Store) Now() time.Time {
	now := s.now()
	if now.Before(minTime) {
		now = minTime
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.cert != nil && now.Before(s.cert.Leaf.NotBefore) {
		now = s.cert.Leaf.NotBefore
	}
	return now
}

// UseClusterTime gives the Store the cluster's clock. The Store uses that clock to issue and renew
// certificates whenever the local clock is behind it. UseClusterTime must be called before the
// Store is used concurrently.
func (s *Store) UseClusterTime(now func() time.Time) { s.clusterTime = now }

// issueTime returns the time from which a new certificate's lifetime is counted.
func (s *Store) issueTime() time.Time {
	now := s.Now()
	if s.clusterTime != nil {
		if t := s.clusterTime(); t.After(now) {
			return t
		}
	}
	return now
}

// Due reports whether the node's certificate needs renewal because half of its lifetime has passed.
// If the clock is far ahead, even a new certificate looks that old, so Due allows only one renewal
// a day.
func (s *Store) Due() bool {
	now := s.issueTime().Round(0) // drop the monotonic reading, to compare wall clock times
	s.mu.RLock()
	defer s.mu.RUnlock()
	isHalfExpired := s.cert != nil && now.After(s.cert.Leaf.NotAfter.Add(-ca.NodeLife/2))
	renewedRecently := now.Sub(s.renewedAt).Abs() <= 24*time.Hour
	return isHalfExpired && !renewedRecently
}

// renewalRequest returns a certificate request for a new key. While the CA is being replaced it
// reuses the current key, which the next CA has already certified.
func (s *Store) renewalRequest() (*ecdsa.PrivateKey, []byte, error) {
	if c, _ := s.Have(); c.next != nil {
		csr, err := ca.RequestFor(c.Key)
		return c.Key, csr, err
	}
	return ca.Request()
}

// renew replaces the node's certificate and key, and advances the stored issue time (Credentials.Now)
// to issuedAt if that is later. While the CA is being replaced, it refuses a new key, because the
// certificate from the next CA is valid only for the current key.
func (s *Store) renew(leaf []byte, key *ecdsa.PrivateKey, issuedAt time.Time) error {
	s.writeMu.Lock()
	defer s.writeMu.Unlock()
	c, ok := s.Have()
	if !ok {
		return ErrNoCredentials
	}
	if c.next != nil && !key.Equal(c.Key) {
		return errors.New("the cluster CA is being replaced")
	}
	c.Leaf, c.Key = leaf, key
	if issuedAt.After(c.Now) {
		c.Now = issuedAt
	}
	if err := s.Save(c); err != nil {
		return err
	}
	renewed := s.issueTime()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.renewedAt = renewed
	return nil
}
