package vitals

import (
	"testing"
	"time"
)

func TestHistory(t *testing.T) {
	m, at := New(), time.Unix(1e9, 0)
	for range 2 { // an encoder connects, sends nothing and is lost
		m.Connected(at, 0)
		at = at.Add(time.Minute)
		m.Disconnected(at, false)
	}
	m.Connected(at, 0)
	counts := map[string]int{}
	for _, p := range m.Report(at).History {
		counts[p.Code] += p.Count
		if Text(p.Finding) == "" || p.Severity == Info {
			t.Errorf("%s has severity %s and text %q", p.Code, p.Severity, Text(p.Finding))
		}
	}
	if counts[SourceLost] != 2 || counts[NoVideo] != 2 {
		t.Errorf("history is %v, want two losses and two periods without video", counts)
	}
	if m.ClearHistory(); len(m.Report(at).History) > 0 {
		t.Error("the history was not cleared")
	}
}

func TestOutageHasDuration(t *testing.T) {
	m, at := New(), time.Unix(1e9, 0)
	m.Connected(at, 0)
	m.Disconnected(at, false)
	at = at.Add(32 * time.Second)
	m.Connected(at, 0)
	if h := m.Report(at).History; len(h) != 1 || h[0].Count != 1 || h[0].Seconds != 32 {
		t.Errorf("history is %+v, want one loss of 32 s", h)
	}
}
