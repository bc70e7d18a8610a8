package netconfig

import (
	"slices"
	"time"
)

// A browser's microphone needs HTTPS and WebRTC, and an interpreter is often added during an event.
// A change that only turns these on is therefore applied to the running node, without a restart.
// Like any other change, it is "on trial": if it changes the web address, it is undone unless an
// administrator confirms it.

// listenersToOpen returns the closed listeners that c turns on and that can be opened without a
// restart. next holds the settings after c. The result is nil if c also changes anything else.
func (s *Service) listenersToOpen(c Change, next settings) []listener {
	var requested []listener
	if c.HTTPS != nil && c.HTTPS.Mode == httpsLocal {
		requested = append(requested, https)
	}
	_, wantsWebRTC := next.Ports[webRTC.name]
	if wantsWebRTC && slices.ContainsFunc(c.Protocols, func(p ProtocolChange) bool { return p.Name == webRTC.name }) {
		requested = append(requested, webRTC)
	}
	closed := slices.DeleteFunc(requested, func(l listener) bool { return s.node.Port(l.name) != 0 })
	// Add only those listeners to the current settings. Any remaining difference needs a restart.
	result := s.store.wanted()
	for _, l := range closed {
		result = result.withListener(l, next)
	}
	if !result.equal(next) {
		return nil
	}
	return closed
}

// withListener returns a copy of s that has another's settings for one listener.
func (s settings) withListener(l listener, other settings) settings {
	s = s.clone()
	s.Ports[l.name] = other.Ports[l.name]
	if l == https {
		s.Certificate, s.Email = other.Certificate, other.Email
	}
	return s
}

// open opens listeners in the running node. If one fails, those before it stay open.
func (s *Service) open(closed []listener, next settings) error {
	cfg, err := next.apply(s.store.base)
	if err != nil {
		return err
	}
	for _, l := range closed {
		if err := s.node.Open(l.name, cfg); err != nil {
			return openError(l, err)
		}
		s.store.clearFailure(l.name)
		s.beginTrial(s.store.wanted().withListener(l, next))
	}
	return nil
}

// beginTrial records that the running node now has other settings. They are final at once if the
// web address stays the same. Otherwise the file keeps the confirmed settings, so that a restart
// without a confirmation undoes the change; see settingsFile.
func (s *Service) beginTrial(now settings) {
	wasWaiting := s.needsConfirmation()
	confirmed := s.confirmed()
	s.store.trial = &trial{settings: now}
	file := settingsFile{Settings: confirmed, Undone: &Undone{Reason: "unconfirmed"}}
	if now.sameWebAddress(confirmed) {
		file, s.store.trial = settingsFile{Settings: now}, nil
	} else if !wasWaiting {
		s.deadline = time.Now().Add(confirmTimeout) // a trial that was already waiting keeps its deadline
	}
	// The listener works even if the disk is full.
	if err := s.store.save(file); err != nil {
		s.store.log.Error("the network change will last only until the next start", "error", err)
		s.store.saved = file
	}
	select {
	case s.trialBegun <- struct{}{}:
	default:
	}
}
