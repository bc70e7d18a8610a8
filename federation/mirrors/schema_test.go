package mirrors

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/federation/publish"
	"shoal/internal/catalog"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/testkit/assert"
)

func TestUpgradeDropsCopiesOfAudioReplays(t *testing.T) {
	const mirrored, old, last, withVideo, unlisted = 1, 2, 102, 103, 104
	uuid := func(id int) string { return fmt.Sprintf("7b1f3a52-9c1d-4e0a-8f5e-%012d", id) }
	s := fsmtest.New(t, register)
	run := func(sql string) {
		t.Helper()
		_, err := s.Propose(t.Context(), catalogtest.SQLCommand{SQL: sql})
		assert.NoError(t, err)
	}
	run(catalogtest.User(1, "alice").SQL)
	var rows string
	for id := 1; id <= unlisted; id++ {
		rows += catalogtest.Video(int64(id), uuid(id), 1).SQL + ";"
	}
	run(rows + fmt.Sprintf(`UPDATE video SET published = id; UPDATE video SET privacy = 2 WHERE id = %d;
		INSERT INTO recording SELECT uuid, id, 1, 0, 0, 1, 1, 0, 0, 0, id = %d, 1 FROM video`, unlisted, withVideo))
	_, err := s.Propose(t.Context(), mirror("a.example", uuid(mirrored), 1))
	assert.NoError(t, err)
	c := catalog.New(s, s)
	cursor, err := c.LastNews(t.Context())
	assert.NoError(t, err)

	run(mp3ResetSQL)
	changes, err := c.News(t.Context(), cursor, 1000)
	assert.NoError(t, err)
	var got []string
	x := NewExchange(Options{Mirrors: New(s, s, s.Now), Publisher: dropFunc(func(_ context.Context, video string) ([]publish.Message, error) {
		got = append(got, video)
		return nil, nil
	})})
	for _, n := range changes {
		_, err := x.Tell(t.Context(), n, cursor)
		assert.NoError(t, err)
	}
	want := []string{uuid(mirrored)}
	for id := old + 1; id <= last; id++ {
		want = append(want, uuid(id))
	}
	if !slices.Equal(got, want) {
		t.Errorf("dropped the copies of %v\nwant %v", got, want)
	}
}

type dropFunc func(context.Context, string) ([]publish.Message, error)

func (f dropFunc) DropCopies(ctx context.Context, video string) ([]publish.Message, error) {
	return f(ctx, video)
}
