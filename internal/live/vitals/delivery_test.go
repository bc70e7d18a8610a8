package vitals

import (
	"slices"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
)

func TestDeliveryFindings(t *testing.T) {
	m, at := New(), day
	run := func(seconds time.Duration, d Delivery, want ...string) {
		t.Helper()
		m.Observe(d, at)
		at = at.Add(seconds * time.Second)
		var got []string
		for _, f := range m.Report(at).Findings {
			got = append(got, f.Code)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%+v: got %v, want %v", d, got, want)
		}
	}
	down := Delivery{Internet: &Internet{Viewers: Nothing, Line: Nothing}}
	run(20, down, InternetDown)
	run(5, Delivery{Internet: &Internet{Viewers: Everything, Line: Nothing}}, InternetReserve)
	run(25, down, InternetDown)
	run(5, Delivery{Internet: &Internet{Viewers: Everything, Line: Everything, Spare: true}}, SpareLine)
	run(5, Delivery{Viewers: 300, Freezing: 10, DeadAir: true}, AudioSilent)
	run(5, Delivery{Viewers: 2, Freezing: 2})
	run(5, Delivery{Viewers: 10, Freezing: 3}, ViewersFreezing)
	m.EndDelivery()
	if r := m.Report(at); len(r.Findings) > 0 || r.History[0].Count != 2 || r.History[0].Seconds != 45 {
		t.Errorf("after the end: %+v, %+v; want only the history, with two outages of 45 s in all", r.Findings, r.History)
	}
}

func TestLongSilenceIsAWarning(t *testing.T) {
	muted := defaultStream
	muted.mute = true
	d := play(t, muted.packets(), 0, 60)
	if early, late := d.finding(25, AudioSilent), d.finding(35, AudioSilent); early.Severity != Info || late.Severity != Warning {
		t.Errorf("after 25 s: %+v; after 35 s: %+v", early, late)
	}
	if h := d.reports[59].History; len(h) != 1 || h[0].Count != 1 || h[0].Seconds < 50 {
		t.Errorf("history = %+v", h)
	}
}

func TestGoLiveKeepsFindings(t *testing.T) {
	m, d := New(), &timeline{t: t}
	m.Connected(day, 0)
	in := newFakeIngest(t, m)
	onAir := New()
	for p := range defaultStream.packets() {
		if p.Due *= 2; p.Due > 100*time.Second { // half of real time
			break
		}
		if p.Due > 50*time.Second && in.m == m && p.Type == encoder.Video && p.IsKeyframe() {
			onAir.Continue(m, 0)
			m.Disconnected(day.Add(p.Due), true)
			in.m = onAir
			in.begin("released", p.Time, day.Add(p.Due))
		}
		if in.packet(p); in.m == onAir {
			if d.reports = []Report{onAir.Report(day.Add(p.Due))}; d.finding(1, ClockSlow) == nil {
				t.Fatalf("the stream is not reported as slow at %v", p.Due)
			}
		}
	}
	if h := d.reports[0].History; len(h) != 1 || h[0].Code != ClockSlow || h[0].Count != 1 {
		t.Errorf("history = %+v", h)
	}
}
