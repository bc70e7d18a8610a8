package internet

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"shoal/internal/network/dyndns"
	"shoal/internal/sys/damage"
)

// An "open" node is reachable from the Internet through its router, and a "closed" one refuses
// clients from the Internet. The "hall" is the venue's local network. A "mapping" is a port
// forwarding that Shoal requested from the router, as opposed to a rule that the owner entered.

// fileName is the name of the settings file in the data directory.
const fileName = "internet.json"

// Values of settings.Access. A node that was never opened has neither, and filters nothing.
const (
	accessOpen   = "open"
	accessClosed = "closed"
)

type settings struct {
	Account dyndns.Account `json:"account"`
	Access  string         `json:"access,omitempty"`
	Hall    bool           `json:"hall,omitempty"`
	// WebRTC means that the owner has agreed to open the UDP port too. 0.5.0 did not ask for that.
	WebRTC bool `json:"webrtc,omitempty"`

	PublicRecord dyndns.Record `json:"publicRecord,omitzero"`
	HallRecord   dyndns.Record `json:"hallRecord,omitzero"`
	seen
	// HasUDPRule means that the UDP port was reached without a mapping. Unlike seen, it outlasts a
	// change of the address, as the rule in the router does.
	HasUDPRule bool `json:"hasUdpRule,omitempty"`
}

// seen holds when the address in PublicRecord was first reached in each way.
type seen struct {
	Reached       time.Time `json:"reached,omitzero"`       // HTTPS, from the Internet
	WebRTCReached time.Time `json:"webrtcReached,omitzero"` // WebRTC, through the router
	STUNReached   time.Time `json:"stunReached,omitzero"`   // the UDP port, from the Internet
}

// hallName returns the name of the node's private address, or "" if the account cannot have one.
func (s *settings) hallName() string {
	if s.Account.Token == "" {
		return ""
	}
	return "hall." + s.Account.Name
}

// readSettings returns the stored settings. If they are unreadable, it returns those of a closed
// node with the error, because the router may still forward the port.
func readSettings(dataDir string) (*settings, error) {
	var s settings
	text, err := os.ReadFile(filepath.Join(dataDir, fileName))
	if err == nil {
		err = json.Unmarshal(text, &s)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return &settings{Access: accessClosed}, fmt.Errorf("read %s: %w", fileName, err)
	}
	// The file is missing. If it was lost to damage, the node may have been open, so treat it as
	// closed.
	if err != nil && wasLost(dataDir) {
		s.Access = accessClosed
	}
	return &s, nil
}

// wasLost reports whether the node has started without the settings because they were damaged.
func wasLost(dataDir string) bool {
	return slices.ContainsFunc(damage.Repairs(dataDir), func(r damage.Repair) bool {
		return r.File == fileName && r.Source == damage.Recreated
	})
}

// update edits the settings, stores them if they have changed, and restarts the affected jobs.
func (s *Service) update(edit func(*settings) error) error {
	s.updating <- struct{}{}
	defer func() { <-s.updating }()
	old := *s.settings.Load()
	next := old
	if err := edit(&next); err != nil {
		return err
	}
	if next == old {
		return nil
	}
	text, err := json.Marshal(next)
	if err == nil {
		err = damage.WriteFile(filepath.Join(s.node.Config.Data, fileName), append(text, '\n'))
	}
	if err != nil {
		return fmt.Errorf("save Internet settings: %w", err)
	}
	s.settings.Store(&next)
	if next.Access != old.Access {
		s.restartPort.send()
	}
	if next.Access != old.Access || next.WebRTC != old.WebRTC {
		s.restartUDPPort.send()
	}
	if next.Account != old.Account || next.Access != old.Access {
		s.public.restart.send()
	}
	if next.Account != old.Account || next.Hall != old.Hall {
		s.hall.restart.send()
	}
	return nil
}

// record applies edit to the settings, to store what a background job has found out about a DNS
// account. It does nothing if an administrator has replaced that account meanwhile.
func (s *Service) record(account dyndns.Account, edit func(*settings)) {
	err := s.update(func(next *settings) error {
		if next.Account == account {
			edit(next)
		}
		return nil
	})
	if err != nil {
		s.node.Log.Warn("failed to record the state of the DNS name", "error", err)
	}
}
