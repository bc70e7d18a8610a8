package simulation

import (
	"math"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/live/broadcast"
	"shoal/internal/storage/recording"
	"shoal/internal/testkit/assert"
)

// TestForgottenRollover restores a backup from before a broadcast, whose recordings each extend past
// their rollover.
func TestForgottenRollover(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s := &scenario{cluster: newCluster(t, "a")}
		n, backup := s.nodes[0], slices.Clone(s.log)
		s.connect(n)
		time.Sleep(80 * time.Second)
		s.quiesce()
		s.scanDisks()
		n.kill()
		dirs, err := filepath.Glob(filepath.Join(n.mountPoint(), "[0-9a-f]*"))
		if err != nil || len(dirs) != 3 {
			t.Fatalf("recordings = %v, %v; want three", dirs, err)
		}
		for _, dir := range dirs {
			next := filepath.Join(n.mountPoint(), broadcast.NextSession(filepath.Base(dir)))
			if _, err := os.Stat(next); err == nil {
				assert.NoError(s.t, recording.MergeDir(t.Context(), next, dir, s.tempDir(), math.MaxInt64))
			}
		}
		s.restore(backup)
		s.quiesce()
		s.verify()
	})
}

// TestPromotionMissesRollover promotes a catalog that lacks a rollover, after which the stream was made
// private. The broadcast then ends, or continues for longer than a replay.
func TestPromotionMissesRollover(t *testing.T) {
	for name, tt := range map[string]struct{ resumes, unplugged bool }{
		"ends":                     {},
		"resumes":                  {resumes: true},
		"resumes without the disk": {resumes: true, unplugged: true},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T) {
				s := &scenario{cluster: newCluster(t, "a")}
				n := s.nodes[0]
				s.changePrivacy(n)
				s.connect(n)
				time.Sleep(10 * time.Second)
				var lagging [][]byte
				s.change(func() { lagging = slices.Clone(s.log) })
				time.Sleep(replayLength)
				s.changePrivacy(n)
				time.Sleep(10 * time.Second)
				s.scanDisks()
				n.kill()
				assert.NoError(s.t, n.db.Close())
				n.db, n.applied, s.log = s.newDatabase(), 0, lagging
				s.apply(n)
				assert.NoError(s.t, catalog.New(operator{s.cluster}, n.db).EndPromotedSessions(t.Context(), time.Now(), nil))
				if tt.unplugged {
					n.unplug()
				}
				n.start()
				if tt.resumes {
					s.connect(n)
					time.Sleep(2 * replayLength)
					s.scanDisks()
				}
				n.plug()
				s.quiesce()
				s.verify()
				if open, err := n.process.catalog.OpenSessions(t.Context()); err != nil || len(open) > 0 {
					t.Errorf("open sessions = %v, %v", open, err)
				}
			})
		})
	}
}

// TestBriefUnplug removes the disk at different points of a segment, and returns it while that segment
// is still in memory.
func TestBriefUnplug(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s := &scenario{cluster: newCluster(t, "a")}
		n := s.nodes[0]
		s.connect(n)
		for range 24 {
			time.Sleep(7130 * time.Millisecond)
			s.scanDisks()
			n.unplug()
			time.Sleep(5 * time.Second)
			n.plug()
		}
		s.quiesce()
		s.scanDisks()
		s.verify()
	})
}
