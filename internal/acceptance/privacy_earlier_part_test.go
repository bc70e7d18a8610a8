//go:build linux

package acceptance

import (
	"iter"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/testenv"
)

// TestPrivacyOfEarlierPart makes a private stream public while its encoder and its interpreter stay
// connected. The model treats the two parts as two broadcasts, so every probe looks for the first one.
func TestPrivacyOfEarlierPart(t *testing.T) {
	parallel(t, 30*time.Second)
	r := newPrivacyRun(t, testenv.Seed(t, 1))
	v := r.create(&modelVideo{privacy: privacyPrivate})
	earlier, later := r.newBroadcast(v), r.newBroadcast(v)
	var isLater atomic.Bool
	v.running = earlier
	r.startEncoder(v, 0, switched(r.source(earlier), r.source(later), &isLater))
	r.awaitOwner(v, r.ownerQuery(v))
	r.startInterpreter(v, earlier, switched(r.speech(earlier), r.speech(later), &isLater))
	r.awaitLanguage(v, earlier, false)

	isLater.Store(true)
	later.startedAt, later.node, later.disconnect = time.Now().UnixMilli(), earlier.node, earlier.disconnect
	v.running, earlier.epochs = later, nil // both parts have the same epoch
	h := r.at(r.cluster.nodes[2])
	h.mustCall(http.MethodPut, "/api/v1/videos/"+v.uuid, privacyFields(privacyPublic), nil)
	v.setPrivacy(privacyPublic)
	r.awaitOwner(v, "")
	r.awaitLanguage(v, later, false)
	r.check(v)

	var replay string
	eventually.True(r.t, "the replay of the earlier part", func() bool {
		if first := h.sessions(v.uuid)[0]; first.Replay != nil {
			replay = first.Replay.UUID
		}
		return replay != ""
	})
	closed := &modelVideo{uuid: replay, title: v.title + " - ", privacy: privacyPrivate, broadcasts: v.broadcasts, recorded: earlier}
	r.check(closed)
	owner := &probeClient{privacyRun: r, node: r.cluster.nodes[0], video: closed, query: r.ownerQuery(closed)}
	if !slices.Contains(owner.fetch("{uuid}-180-fragmented.mp4"), earlier) {
		t.Error("the private replay lacks the earlier part")
	}
	r.restart(0)
	r.stop(v)
}

// switched yields the packets of before until isAfter is set, and then the same packets of after.
func switched(before, after iter.Seq[encoder.Packet], isAfter *atomic.Bool) iter.Seq[encoder.Packet] {
	return func(yield func(encoder.Packet) bool) {
		next, stop := iter.Pull(after)
		defer stop()
		for p := range before {
			other, _ := next()
			if isAfter.Load() {
				p = other
			}
			if !yield(p) {
				return
			}
		}
	}
}
