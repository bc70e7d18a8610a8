package recovery

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"syscall"
	"testing"
	"time"

	"github.com/google/uuid"

	"shoal/cluster/backup"
	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/app/recovery/restrictions"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/catalog/playlists"
	"shoal/internal/catalog/siteconfig"
	"shoal/internal/storage/trim"
)

func cpuTime() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage)
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// BenchmarkKeeper measures the work after one change in a catalog of 10,000 replays.
func BenchmarkKeeper(b *testing.B) {
	db := fsmtest.New(b, func(reg *state.Registry) { catalogtest.Register(reg, playlists.Register, trim.Register) })
	exec := func(b *testing.B, sql string) {
		if _, err := db.Propose(b.Context(), catalogtest.SQLCommand{SQL: sql}); err != nil {
			b.Fatal(err)
		}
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
	store := NewStore(backup.Target{Data: b.TempDir()}, nil, slog.New(slog.DiscardHandler))
	k := NewScheduler(store, Source{
		Node:    "a",
		Index:   db.Index,
		DiskErr: func() error { return nil },
		State:   restrictions.Target{Reader: db, SiteConfig: siteconfig.New(db, db)},
	}).keepers[0]
	k.needed.Store(true)
	update := func(b *testing.B) entry {
		_, err := k.update(b.Context())
		lists, _ := store.listIn(b.Context(), k.location, restrictionsSuffix)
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
