package whep

import (
	"slices"
	"testing"
	"testing/synctest"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/media/codec"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/segments"
	"shoal/relay"
)

// cutoffGate withholds the segments before first.
type cutoffGate struct{ first uint64 }

func (cutoffGate) Admit(media.LiveID, string) relay.Verdict        { return relay.Open }
func (cutoffGate) AdmitEpoch(media.LiveID, media.Epoch, bool) bool { return true }
func (g cutoffGate) FirstSegment(media.LiveID) (_, _ uint64)       { return g.first, g.first }

// Under a safety delay, a stream may still be playing a replay that its owner has withdrawn.
func TestFeedSkipsWithdrawnSegments(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hub := live.NewHub(live.DefaultConfig())
		stream := hub.Open("stream", media.Position{})
		epoch := media.Epoch{N: 1}
		track := media.Track{ID: 1, Codec: &codec.Opus{}, Timescale: 48000}
		assert.NoError(t, stream.Begin(&media.Init{Epoch: epoch, Tracks: []media.Track{track}}))
		source := &relay.Source{Lives: hub, Gate: cutoffGate{first: 1}}
		f := newFeed(&Server{ctx: t.Context(), opts: Options{Source: source}}, stream)
		f.join(&session{kinds: kinds{audio: true}})
		go func() { _ = f.runInner() }() // ends with the test's context
		synctest.Wait()

		for segment, payload := range []string{"withdrawn", "public"} {
			chunk := &media.Chunk{
				Epoch:       epoch,
				Seq:         uint64(segment),
				Segment:     uint64(segment),
				Track:       track.ID,
				Timescale:   track.Timescale,
				Independent: true,
				Data:        segments.Chunk(track.ID, int64(segment)*960, 960, []byte(payload)),
			}
			assert.NoError(t, stream.Append(chunk))
			synctest.Wait()
		}

		var sent []string
		for len(f.listenerFrames) > 0 {
			queued := <-f.listenerFrames
			sent = append(sent, string(queued.frame.payloads[0]))
		}
		if want := []string{"public"}; !slices.Equal(sent, want) {
			t.Errorf("the listener got %q, want %q", sent, want)
		}
	})
}
