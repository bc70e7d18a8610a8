package join

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"shoal/cluster/members"
	"shoal/internal/sys/damage"
)

// successorFile holds the successor credentials. It is deleted only after SwitchAuthority has
// rewritten the other credential files.
const successorFile = "next.json"

// successor is a node's credentials from a new certificate authority (CA) that may replace the current
// CA. One attempt at such a replacement is called a rotation. Leaf is a certificate for the node's
// current key, so the node can present its old and its new certificate at once.
type successor struct {
	Authority []byte `json:"authority"`
	Leaf      []byte `json:"leaf"`
	Secret    []byte `json:"secret"`
	Replaces  []byte `json:"replaces"` // identifies the Rotation; see Rotation.replaces
}

// readSuccessor reads the successor credentials from dir. It returns nil if none are stored.
func readSuccessor(dir string) (next *successor, err error) {
	raw, err := os.ReadFile(filepath.Join(dir, successorFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err == nil {
		err = json.Unmarshal(raw, &next)
	}
	return next, err
}

// adoptSuccessor makes the stored successor (c.next) the current credentials in c, if it was issued
// by the CA with the given certificate. It reports whether it did, and leaves c.next set.
func (c *Credentials) adoptSuccessor(authority []byte) bool {
	if c.next == nil || !bytes.Equal(c.next.Authority, authority) {
		return false
	}
	c.Authority, c.Leaf, c.Secret, c.Sealed = c.next.Authority, c.next.Leaf, c.next.Secret, nil
	return true
}

// SwitchAuthority completes a replacement of the CA. The argument is the DER certificate of the new
// CA. If the node has stored credentials from that CA, SwitchAuthority starts using only those
// credentials. It reports whether the node's CA changed. The change takes effect even if it cannot
// be written to disk; another call retries the write.
func (s *Store) SwitchAuthority(authority []byte) (changed bool, err error) {
	s.writeMu.Lock()
	defer s.writeMu.Unlock()
	c, _ := s.Have()
	changed = !bytes.Equal(c.Authority, authority)
	if !c.adoptSuccessor(authority) {
		return false, nil
	}
	// Use the new credentials before saving them, so that a failing disk cannot keep the old CA in
	// use. c.next stays set until the files are written, so that another call can retry.
	if err := s.activate(c); err != nil {
		return false, err
	}
	if err := s.Save(c); err != nil {
		return changed, err
	}
	if err := damage.RemoveFile(filepath.Join(s.dir, successorFile)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return changed, err
	}
	c.next = nil
	return changed, s.activate(c)
}

// activate validates credentials and uses them, without storing them.
func (s *Store) activate(c Credentials) error {
	activate, err := s.prepareActivation(&c)
	if err == nil {
		activate()
	}
	return err
}

// setSuccessor stores credentials from a new CA, and starts trusting and presenting them alongside
// the current credentials. The committed function returns the CA in the replicated state.
//
// setSuccessor returns members.ErrRotationConflict in two cases:
//   - The cluster has already changed to the CA of the stored successor (c.next), and this node
//     still has to complete SwitchAuthority.
//   - A newer rotation has begun since next was issued.
func (s *Store) setSuccessor(next successor, committed func() (members.Authority, error)) error {
	s.writeMu.Lock()
	defer s.writeMu.Unlock()
	authority, err := committed()
	if err != nil {
		return err
	}
	c, _ := s.Have()
	isSwitchPending := c.next != nil && bytes.Equal(c.next.Authority, authority.Certificate)
	// Each rotation begins by storing a newly encrypted copy of the current CA's key (Sealed), and
	// puts the same bytes in Replaces. If the two differ, another rotation has begun since.
	if isSwitchPending || !bytes.Equal(authority.Sealed, next.Replaces) {
		return members.ErrRotationConflict
	}
	c.next = &next
	// Check now that the credentials will be usable after the switch.
	afterSwitch := c
	afterSwitch.adoptSuccessor(next.Authority)
	if _, err := s.prepareActivation(&afterSwitch); err != nil {
		return err
	}
	raw, err := json.Marshal(next)
	if err == nil {
		err = damage.WriteFile(filepath.Join(s.dir, successorFile), raw)
	}
	if err != nil {
		return err
	}
	return s.activate(c)
}
