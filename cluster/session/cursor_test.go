package session

import (
	"encoding/json"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

func TestMessages(t *testing.T) {
	for _, tc := range []struct {
		text string
		ok   bool
	}{
		{`{"live":"x"}`, true},
		{`{"node":"a"}`, true},
		{`{}`, false},
		{`{"live":1}`, false},
		{``, false},
	} {
		if _, err := parseQuery([]byte(tc.text)); (err == nil) != tc.ok || err != nil && !errors.Is(err, errInvalidMessage) {
			t.Errorf("request %s: %v", tc.text, err)
		}
	}
	for _, tc := range []struct {
		text string
		ok   bool
	}{
		{`{"at":{}}`, true},
		{`{"seen":true,"n":3,"p":1,"by":"a","at":{"segment":9}}`, true},
		{`{"seen":true,"n":3,"p":1,"at":{"segment":9}}`, false},
		{`{"seen":true,"n":3,"by":"a","at":{"segment":9}}`, false},
		{`{"at":{"segment":18446744073709551615}}`, false},
		{`{"at":{"part_target":-1}}`, false},
		{`{"silent":-1}`, false},
		{`[]`, false},
	} {
		if _, err := parseResponse([]byte(tc.text)); (err == nil) != tc.ok || err != nil && !errors.Is(err, errInvalidMessage) {
			t.Errorf("response %s: %v", tc.text, err)
		}
	}
}

func FuzzMessages(f *testing.F) {
	for _, text := range []string{`{"live":"x","node":"a"}`, `{"seen":true,"n":3,"p":1,"by":"a","at":{"segment":9,"discontinuities":2},"feeding":true,"silent":20,"hears":true}`, `{`} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		if q, err := parseQuery(text); err == nil && q.Live == "" && q.Node == "" {
			t.Error("accepted an empty request")
		}
		a, err := parseResponse(text)
		if err != nil {
			return
		}
		v := peerResponses{epochs: map[string]uint64{}, responded: map[string]bool{}}
		v.add("a", &a)
		if m := newMark(live, a.N, v.position).advanced(reservationSize); int64(m.Segment) < 0 || int64(m.Discontinuities) < 0 {
			t.Errorf("numbers that the state cannot hold: %+v", m)
		}
		again, err := json.Marshal(a)
		assert.NoError(t, err)
		if b, err := parseResponse(again); err != nil || b != a {
			t.Errorf("%+v came back as %+v, %v", a, b, err)
		}
	})
}

// TestMaxPosition checks that the result is at least as far as both positions, in either order.
func TestMaxPosition(t *testing.T) {
	a := media.Position{Segment: 9, DiscontinuitySequence: 2, PartTarget: time.Second}
	b := media.Position{Segment: 7, DiscontinuitySequence: 5, Discontinuity: true, PartTarget: 2 * time.Second, AudioPartTarget: 3}
	want := media.Position{Segment: 9, DiscontinuitySequence: 5, Discontinuity: true, PartTarget: time.Second, AudioPartTarget: 3}
	if got := maxPosition(a, b); got != want {
		t.Errorf("got %+v", got)
	}
	if got := maxPosition(b, a); got != want {
		t.Errorf("with the arguments swapped: %+v", got)
	}
}

func TestClaimWithUnknownOutcomeIsAppliedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newSimulation(t, time.Minute, "a", "b", "c")
		w.loseOutcomes(1)
		e, at, err := w.node("a").store.ClaimIf(t.Context(), live, broadcast.ClaimConditions{})
		if err != nil || e != (media.Epoch{N: 1}) || at.Segment != firstSegment {
			t.Errorf("%v at %d, %v", e, at.Segment, err)
		}
		if o, err := w.node("b").store.Owner(t.Context(), live); err != nil || o.Epoch.N != 1 || o.Node != "a" {
			t.Errorf("%+v, %v", o, err)
		}
	})
}

// TestLateClaim applies a claim after its node has stopped waiting for it.
func TestLateClaim(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newSimulation(t, time.Minute, "a", "b", "c")
		a := w.node("a").store
		w.loseOutcomes(1000) // applied, but never acknowledged
		if _, _, err := a.ClaimIf(t.Context(), live, broadcast.ClaimConditions{}); err == nil {
			t.Fatal("the claim was acknowledged")
		}
		w.loseOutcomes(0)
		e, at, err := a.Provisional(t.Context(), live)
		if o, _ := a.Owner(t.Context(), live); err != nil || e != (media.Epoch{N: 1}) || at.Segment != firstSegment || o.Node != "a" {
			t.Errorf("%v at %d, %v; owner %+v", e, at.Segment, err, o)
		}
		if _, _, err := a.CommitClaim(t.Context(), live, nil); !errors.Is(err, errSettled) {
			t.Errorf("Settle = %v, want errSettled", err)
		}

		// The claim arrives even later, after a provisional claim.
		a.rememberNonce(other, "late")
		p, _, err := a.Provisional(t.Context(), other)
		if err != nil || p != (media.Epoch{P: 1, Node: "a"}) {
			t.Fatalf("%v, %v", p, err)
		}
		_, err = w.node("a").Propose(t.Context(), claimCommand{Live: other, Node: "a", Nonce: "late", Spare: reservationSize})
		assert.NoError(t, err)
		if e, _, err := a.CommitClaim(t.Context(), other, nil); err != nil || e != (media.Epoch{N: 1}) {
			t.Errorf("%v, %v", e, err)
		}
	})
}

func TestClaimConditions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newSimulation(t, time.Minute, "a", "b", "c")
		a, b := w.node("a").store, w.node("b").store
		first, _, err := a.ClaimIf(t.Context(), live, broadcast.ClaimConditions{})
		assert.NoError(t, err)
		if _, _, err := b.ClaimIf(t.Context(), live, broadcast.ClaimConditions{Last: &media.Epoch{}}); !errors.Is(err, broadcast.ErrSuperseded) {
			t.Errorf("after another claim: %v", err)
		}
		errRefused := errors.New("no")
		if _, _, err := b.ClaimIf(t.Context(), live, broadcast.ClaimConditions{May: func([]broadcast.Encoder) error { return errRefused }}); !errors.Is(err, errRefused) {
			t.Errorf("refused: %v", err)
		}
		if e, _, err := b.ClaimIf(t.Context(), live, broadcast.ClaimConditions{Last: &first}); err != nil || e.N != first.N+1 {
			t.Errorf("%v, %v", e, err)
		}
	})
}

func TestProvisionalClaimsOutliveTheirProcess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newSimulation(t, time.Minute, "a", "b", "c")
		w.split([]string{"a"}, []string{"b", "c"})
		a := w.node("a")
		first, at, err := a.store.Provisional(t.Context(), live)
		if err != nil || first != (media.Epoch{P: 1, Node: "a"}) {
			t.Fatalf("%v, %v", first, err)
		}
		a.store.Reached(live, media.Position{Segment: at.Segment + reservationSize - 1, Discontinuity: true})
		synctest.Wait() // let the store record it
		a.kill()
		a.start(time.Minute)
		second, again, err := a.store.Provisional(t.Context(), live)
		if err != nil || second.Compare(first) <= 0 || again.Segment < at.Segment+reservationSize || !again.Discontinuity {
			t.Errorf("%v at %+v after %v, %v", second, again, first, err)
		}
		w.split()
		e, settled, err := a.store.CommitClaim(t.Context(), live, nil)
		if err != nil || e != (media.Epoch{N: 1}) || settled.Segment < again.Segment {
			t.Errorf("%v at %+v, %v", e, settled, err)
		}
	})
}

func TestLostShadowIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newSimulation(t, time.Minute, "a", "b", "c")
		w.mustPublish("a")
		time.Sleep(3 * time.Second)
		before := w.owner("a").Shadow
		lost := w.node(before)
		lost.kill()
		time.Sleep(shadowGrace - 2*time.Second)
		if now := w.owner("a").Shadow; now != before {
			t.Errorf("%s was replaced by %s at once", before, now)
		}
		time.Sleep(5 * time.Second)
		after := w.owner("a").Shadow
		if after == before || after == "" || after == "a" {
			t.Errorf("the shadow is %q", after)
		}
		index := w.node("a").Index()
		lost.start(time.Minute)
		_, _ = lost.catchUp()
		time.Sleep(20 * time.Second)
		if now := w.owner("a").Shadow; now != after || w.node("a").Index() != index {
			t.Errorf("the shadow is %s; it was %s", now, after)
		}
		if n := w.node(after); n.recorder.activeCount() != 1 || !n.holding(w.live.LiveID()) {
			t.Errorf("the shadow has %d active recordings", n.recorder.activeCount())
		}
	})
}
