package broadcast

import (
	"shoal/internal/live/vitals"
	"shoal/internal/media"
)

// Encoders returns the Request of each source that is connected to this node. The stream keys are
// left empty.
func (l *Lives) Encoders() (all []Request) {
	for _, a := range l.openActors() {
		if s, _ := a.currentSession(); s != nil {
			all = append(all, s.request)
		}
	}
	return all
}

// Shed disconnects a stream's source for lack of memory. The broadcast stays open, but a source may
// resume it only if Options.HasMemory returns true. Shed returns false if the stream has no source
// on this node.
func (l *Lives) Shed(id media.LiveID) bool {
	a := l.findActor(id)
	if a == nil {
		return false
	}
	s, _ := a.currentSession()
	if s == nil {
		return false
	}
	l.Log.Warn("encoder disconnected because its stream exceeds the memory budget", "live", s.Name())
	a.wasShed.Store(true)
	s.Reject(vitals.Rejection{Code: vitals.RejectedMemory})
	s.disconnect()
	return true
}

// RecordingNodes returns the IDs of the nodes that record an open broadcast: its owner and its
// shadow. Either is "" if there is none (see Status.Node and Status.Shadow).
func (l *Lives) RecordingNodes(session string) []string {
	for _, s := range l.Running() {
		if s.Session == session {
			return []string{s.Node, s.Shadow}
		}
	}
	return nil
}
