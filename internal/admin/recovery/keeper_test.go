package recovery

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"syscall"
	"testing"
	"time"

	"github.com/google/uuid"

	"shoal/cluster/backup"
	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/admin/recovery/restrictions"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/catalog/grants"
	"shoal/internal/catalog/playlists"
	"shoal/internal/catalog/siteconfig"
	"shoal/internal/catalog/withdrawals"
	"shoal/internal/storage/trim"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/smalldisk"
)

func newKeeper(tb testing.TB, dataDir string) (*keeper, state.Proposer) {
	db := fsmtest.New(tb, func(reg *state.Registry) { catalogtest.Register(reg, playlists.Register, trim.Register) })
	store := NewStore(backup.Target{Data: dataDir}, nil, slog.New(slog.DiscardHandler))
	k := NewScheduler(store, Source{
		Node:    "a",
		Index:   db.Index,
		DiskErr: func() error { return nil },
		State: restrictions.Target{
			Reader:      db,
			Grants:      &grants.Registry{Reader: db},
			Withdrawals: withdrawals.OfCatalog(db, db),
			SiteConfig:  siteconfig.New(db, db),
		},
	}).keepers[0]
	k.needed.Store(true)
	return k, db
}

// badSector is a location in which one file cannot be read.
type badSector struct {
	location
	name string
}

func (l badSector) open(ctx context.Context, e entry) (io.ReadCloser, error) {
	if e.name() == l.name {
		return nil, syscall.EIO
	}
	return l.location.open(ctx, e)
}

func TestUnreadableListDoesNotBlockNewOnes(t *testing.T) {
	k, db := newKeeper(t, t.TempDir())
	disk := k.location
	update := func(wantErr error, wantLists int) []entry {
		t.Helper()
		_, err := k.update(t.Context())
		lists, _ := k.store.listIn(t.Context(), disk, restrictionsSuffix)
		if !errors.Is(err, wantErr) || len(lists) != wantLists {
			t.Fatalf("got %d lists and error %v, want %d and %v", len(lists), err, wantLists, wantErr)
		}
		return lists
	}
	first := update(nil, 1)[0]
	k.location = badSector{location: disk, name: first.name()}
	_, err := db.Propose(t.Context(), catalogtest.User(1, "owner"))
	assert.NoError(t, err)
	update(syscall.EIO, 2)
	update(syscall.EIO, 2)
	k.location = disk
	update(nil, 1)
}

func TestListIsSavedOnFullDisk(t *testing.T) {
	smalldisk.Run(t, 1<<20, func(t *testing.T, folder string) {
		k, db := newKeeper(t, folder)
		change := func(c state.Command) {
			t.Helper()
			_, err := db.Propose(t.Context(), c)
			if err == nil {
				_, err = k.update(t.Context())
			}
			assert.NoError(t, err)
		}
		change(catalogtest.User(1, "owner"))
		change(catalogtest.Video(1, "replay", 1))
		for _, sql := range []string{`UPDATE video SET download = 0`, `UPDATE video SET privacy = 3`} {
			smalldisk.Fill(t, folder)
			change(catalogtest.SQLCommand{SQL: sql})
		}
		lists, err := k.store.listIn(t.Context(), k.location, restrictionsSuffix)
		if err != nil || len(lists) != 1 || lists[0].index != k.src.Index() {
			t.Errorf("got %+v, %v; want the list of index %d", lists, err, k.src.Index())
		}
	})
}

func cpuTime() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage)
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// BenchmarkKeeper measures the work after one change in a catalog of 10,000 replays.
func BenchmarkKeeper(b *testing.B) {
	k, db := newKeeper(b, b.TempDir())
	exec := func(b *testing.B, sql string) {
		_, err := db.Propose(b.Context(), catalogtest.SQLCommand{SQL: sql})
		assert.NoError(b, err)
	}
	exec(b, catalogtest.User(1, "owner").SQL)
	uuids := make([][2]string, 10_000) // of each video and its recording
	for i := range uuids {
		uuids[i] = [2]string{uuid.NewString(), uuid.NewString()}
	}
	array, _ := json.Marshal(uuids)
	rows := fmt.Sprintf(` FROM json_each('%s')`, array)
	exec(b, `INSERT INTO video SELECT key + 1, value ->> 0, 1, 1, 1, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, '', 1, 1, 0, 0, 0, '', 'Video', '[]', '', ''`+rows)
	exec(b, `INSERT INTO recording SELECT value ->> 1, key + 1, 1, 0, 0, 0, 0, 0, 0, 0, 1, 1`+rows)
	update := func(b *testing.B) entry {
		_, err := k.update(b.Context())
		lists, _ := k.store.listIn(b.Context(), k.location, restrictionsSuffix)
		if err != nil || len(lists) != 1 {
			b.Fatalf("%d lists, error %v", len(lists), err)
		}
		return lists[0]
	}
	for _, private := range []int{100, 10_000} {
		exec(b, fmt.Sprintf(`UPDATE video SET privacy = 3 WHERE id <= %d`, private))
		for _, column := range []string{"views", "download"} {
			b.Run(fmt.Sprintf("private=%d/%s", private, column), func(b *testing.B) {
				b.ReportAllocs()
				last := update(b)
				k.expectsChange = column == "download" // a withdrawal
				var written int64
				start := cpuTime()
				for b.Loop() {
					exec(b, fmt.Sprintf(`UPDATE video SET %[1]s = NOT %[1]s WHERE id = 1`, column))
					list := update(b)
					if list != last {
						written += list.size
					}
					last = list
				}
				b.ReportMetric(float64(written)/float64(b.N), "written-B/op")
				b.ReportMetric(float64((cpuTime()-start).Milliseconds())/float64(b.N), "cpu-ms/op")
			})
		}
	}
}
