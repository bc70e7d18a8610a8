package catalog

import (
	"slices"
	"testing"
	"time"

	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
)

// BenchmarkRead measures single uncached reads.
func BenchmarkRead(b *testing.B) {
	c, _ := populatedCatalog(b, 20_000, 50)
	v, _, err := c.Videos(b.Context(), VideoFilter{Count: 100})
	assert.NoError(b, err)
	ctx := b.Context()
	for name, f := range map[string]func(i int) error{
		"nothing": func(int) error { return c.reader.Read(ctx, func(state.Querier) error { return nil }) },
		"1": func(int) error {
			_, err := state.Get(ctx, c.reader, func(q state.Querier) (int, error) { return queryOne(ctx, q, "1", state.ScanColumn[int], `SELECT 1`) })
			return err
		},
		"video": func(i int) error {
			_, err := state.Get(ctx, c.reader, func(q state.Querier) (Video, error) { return videoByUUID(ctx, q, v[i%100].UUID) })
			return err
		},
		"channel":    func(int) error { _, err := c.Channel(ctx, "user3_channel"); return err },
		"user":       func(int) error { _, err := c.User(ctx, 3); return err },
		"list":       func(int) error { _, _, err := c.Videos(ctx, VideoFilter{Count: 20}); return err },
		"remembered": func(int) error { _, err := c.Video(ctx, v[0].UUID); return err },
		"wrong key": func(i int) error {
			if _, err := c.LiveByKey(ctx, "wrong"); !isNotFound(err) {
				return err
			}
			return nil
		},
	} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				assert.NoError(b, f(i))
			}
		})
	}
}

// BenchmarkListWithRemoteVideos lists 20 of 20,000 local videos, with and without 100,000 remote
// ones.
func BenchmarkListWithRemoteVideos(b *testing.B) {
	c, m := populatedCatalog(b, 20_000, 50)
	run := func(name string, f VideoFilter) {
		f.Count = 20
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				_, _, err := c.Videos(b.Context(), f)
				assert.NoError(b, err)
			}
		})
	}
	run("before/ours", VideoFilter{})
	run("before/by-views", VideoFilter{Sort: "-views"})
	run("before/words", VideoFilter{Search: "town 97"})
	_, err := m.Propose(b.Context(), fillRemoteVideos{100_000, 50})
	assert.NoError(b, err)
	for name, locality := range map[string]Locality{"ours": LocalOnly, "others": RemoteOnly, "all": LocalAndRemote} {
		run("after/"+name, VideoFilter{Locality: locality})
		run("after/by-views/"+name, VideoFilter{Locality: locality, Sort: "-views"})
		run("after/words/"+name, VideoFilter{Locality: locality, Search: "town 97"})
	}
	b.Run("after/channels", func(b *testing.B) {
		for b.Loop() {
			_, _, err := c.Channels(b.Context(), ChannelFilter{})
			assert.NoError(b, err)
		}
	})
}

// BenchmarkPutRemoteVideos writes 25 new remote videos in one command.
func BenchmarkPutRemoteVideos(b *testing.B) {
	c, _ := populatedCatalog(b, 1000, 50)
	n := 0
	for b.Loop() {
		videos := make([]Video, putBatchSize)
		for i := range videos {
			n++
			videos[i] = newRemoteVideo("tube.example", n)
		}
		if left, err := c.PutElsewhere(b.Context(), videos); err != nil || len(left) > 0 {
			b.Fatal(left, err)
		}
	}
}

// BenchmarkSearch searches 100,000 videos, 80,000 of them remote, for rare and common words.
func BenchmarkSearch(b *testing.B) {
	c, m := populatedCatalog(b, 20_000, 50)
	_, err := m.Propose(b.Context(), fillRemoteVideos{80_000, 50})
	assert.NoError(b, err)
	fr := []string{"fr"}
	for name, f := range map[string]VideoFilter{
		"rare":              {Search: "12345", Locality: LocalAndRemote, Sort: "-match"},
		"two":               {Search: "town 97", Locality: LocalAndRemote, Sort: "-match"},
		"beginning":         {Search: "h", Locality: LocalAndRemote, Sort: "-match"},
		"description":       {Search: "thanks evening", Locality: LocalAndRemote, Sort: "-match"},
		"common":            {Search: "town", Locality: LocalAndRemote, Sort: "-match"},
		"by-views":          {Search: "town", Locality: LocalAndRemote, Sort: "-views"},
		"ours":              {Search: "town", Locality: LocalOnly, Sort: "-match"},
		"deep":              {Search: "town", Locality: LocalAndRemote, Sort: "-match", Start: 5000},
		"filtered":          {Search: "town", Locality: LocalAndRemote, Sort: "-match", Languages: fr, MinDuration: time.Minute, Published: TimeRange{From: time.UnixMilli(1700000000000)}},
		"no-words":          {Locality: LocalAndRemote, Languages: fr, MinDuration: time.Minute},
		"no-words-by-views": {Locality: LocalAndRemote, Languages: fr, MinDuration: time.Minute, Sort: "-views"},
		"duration":          {Locality: LocalAndRemote, MinDuration: time.Minute},
	} {
		b.Run(name, func(b *testing.B) {
			f.Count = 20
			var took []time.Duration
			for b.Loop() {
				began := time.Now()
				if _, total, err := c.Videos(b.Context(), f); err != nil || total == 0 {
					b.Fatal(total, err)
				}
				took = append(took, time.Since(began))
			}
			slices.Sort(took)
			b.ReportMetric(float64(took[len(took)*95/100].Microseconds())/1000, "p95-ms")
		})
	}
}
