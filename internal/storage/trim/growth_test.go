package trim

import (
	"context"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/sys/effect/precondition"
	"shoal/internal/testkit/assert"
)

// expectTrim has a node check its recordings, and compares the stored trim and the listed duration.
func (s *site) expectTrim(n *siteNode, start, end, duration time.Duration) {
	s.t.Helper()
	n.scan(s.t.Context())
	got, err := n.Get(s.t.Context(), showSession)
	assert.NoError(s.t, err)
	v, err := n.Catalog.Video(s.t.Context(), showVideo)
	assert.NoError(s.t, err)
	if got.Start != start || got.End != end || v.Duration != duration {
		s.t.Errorf("the trim is %v to %v, listed as %v; want %v to %v, listed as %v", got.Start, got.End, v.Duration, start, end, duration)
	}
}

// TestTrimFollowsCompletedReplay trims a replay on a server that has only some of its runs of 2 s. The
// board has all six.
func TestTrimFollowsCompletedReplay(t *testing.T) {
	const second = time.Second
	for name, tt := range map[string]struct {
		partial              string
		from, to             time.Duration // in seconds
		start, end, duration time.Duration
	}{
		"the end arrives":             {partial: "aaa", from: 2, start: 2 * second, duration: 10 * second},
		"the beginning arrives":       {partial: "...aaa", from: 2, start: 8 * second, duration: 4 * second},
		"the middle arrives":          {partial: "a...aa", to: 4, end: 10 * second, duration: 10 * second},
		"a trimmed end stays trimmed": {partial: "aaa", to: 4, end: 4 * second, duration: 4 * second},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, fsmtest.New(t, registerSite))
			server := s.record(s.start("server", t.TempDir()), tt.partial)
			board := s.record(s.start("board", t.TempDir()), "aaaaaa")
			board.scan(t.Context())
			s.trim(server, tt.from, tt.to)
			s.apply(catalogtest.SQLCommand{SQL: `UPDATE video SET duration = 12000000000`}) // as catalog.CorrectRecording does
			s.expectTrim(board, tt.start, tt.end, tt.duration)

			index := s.db.Index()
			s.expectTrim(server, tt.start, tt.end, tt.duration)
			s.expectTrim(s.start("board", board.data), tt.start, tt.end, tt.duration)
			if s.db.Index() != index {
				t.Error("the partial replica or a restart changed the trim again")
			}
		})
	}
}

// TestCorrectionKeepsNewerTrim has the owner trim more while the board corrects the duration.
func TestCorrectionKeepsNewerTrim(t *testing.T) {
	var reg *state.Registry
	db := fsmtest.New(t, func(r *state.Registry) {
		registerSite(r)
		precondition.Register(r)
		reg = r
	})
	s := newSite(t, db)
	server := s.record(s.start("server", t.TempDir()), "aaa")
	s.trim(server, 2, 0)

	board := s.record(s.start("board", t.TempDir()), "aaaaaa")
	commit := func(ctx context.Context, c state.Command) (any, error) {
		s.trim(server, 4, 0)
		return db.Propose(ctx, c)
	}
	board.proposer = precondition.Proposer{Commit: commit, Reader: db, Registry: reg}
	s.expectTrim(board, 4*time.Second, 0, 2*time.Second)

	board.proposer = s
	clear(board.failed)
	s.expectTrim(board, 4*time.Second, 0, 8*time.Second)
}
