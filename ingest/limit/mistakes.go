package limit

import (
	"net/netip"
	"slices"
	"sync"
	"time"
)

const (
	// mistakeLifetime gives a user time to go from the encoder to the studio.
	mistakeLifetime = 2 * time.Minute
	maxMistakes     = 16
)

// mistakeCauses describes the reasons for a refusal that count as a Mistake.
var mistakeCauses = map[string]string{"unknown_key": "stream key", "application": "URL", "passphrase": "passphrase"}

// Mistake is an attempt to publish with a wrong key, URL or passphrase. Such an attempt belongs to
// no stream, so no stream's health can report it.
type Mistake struct {
	Protocol  string
	From      netip.Addr
	IsEncoder bool   // false if the client may be a viewer, whose address must not be shown
	Cause     string // what was wrong, such as "stream key"

	at time.Time
}

// Mistakes remembers the last Mistake of each encoder until the encoder is accepted. The zero value
// is ready for concurrent use.
type Mistakes struct {
	mu  sync.Mutex
	all []Mistake // oldest first
}

// Latest returns the newest mistake of the last two minutes.
func (m *Mistakes) Latest() (Mistake, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.all) == 0 {
		return Mistake{}, false
	}
	latest := m.all[len(m.all)-1]
	return latest, time.Since(latest.at) < mistakeLifetime
}

// record notes a refusal if it is a Mistake.
func (m *Mistakes) record(p *Peer, reason string, isEncoder bool) {
	cause, ok := mistakeCauses[reason]
	if !ok {
		return
	}
	m.forget(p)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.all = append(m.all, Mistake{Protocol: p.limiter.protocol, From: p.remote.Addr(), IsEncoder: isEncoder, Cause: cause, at: time.Now()})
	m.all = m.all[max(0, len(m.all)-maxMistakes):]
}

func (m *Mistakes) forget(p *Peer) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.all = slices.DeleteFunc(m.all, func(mistake Mistake) bool { return mistake.From == p.remote.Addr() })
}
