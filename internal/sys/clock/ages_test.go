package clock

import (
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/testkit/assert"
)

const day = 24 * time.Hour

// board is a machine with a wrong clock that measures the age of one thing.
type board struct {
	*testing.T
	path         string
	offset       time.Duration
	synchronized bool
	ages         *Ages
}

func (b *board) boot() {
	b.ages = OpenAges(b.path, &Clock{
		Wall:         func() time.Time { return time.Now().Round(0).AddDate(27, 0, 0).Add(b.offset) },
		Synchronized: func() *bool { return &b.synchronized },
	})
	b.run(0)
}

func (b *board) run(d time.Duration) {
	for ; d >= 0; d -= 10 * time.Minute {
		assert.NoError(b, b.ages.Update(map[string]bool{"replay": true}))
		time.Sleep(min(d, 10*time.Minute))
	}
}

// off shuts the board down for a while.
func (b *board) off(d time.Duration) {
	assert.NoError(b, b.ages.Save())
	time.Sleep(d)
}

func TestAges(t *testing.T) {
	for name, tt := range map[string]struct {
		offset       time.Duration
		synchronized bool
		then         func(b *board) // after two hours
		want         time.Duration
	}{
		"40 days behind, then synchronized": {-40 * day, false, func(b *board) {
			b.offset, b.synchronized = 0, true
			b.run(2 * time.Hour)
		}, 4 * time.Hour},
		"in 1970, and synchronized only at the next boot": {-57 * 365 * day, false, func(b *board) {
			b.off(day)
			b.offset, b.synchronized = 0, true
			b.boot()
			b.run(2 * time.Hour)
		}, 4 * time.Hour},
		"time server is wrong for a while": {0, true, func(b *board) {
			b.offset = 400 * day
			b.run(50 * time.Minute)
			b.offset = 0
			b.run(70 * time.Minute)
		}, 4 * time.Hour},
		"wrong jump across a restart": {0, true, func(b *board) {
			b.off(0)
			b.offset, b.synchronized = 400*day, false
			b.boot()
			b.run(2 * time.Hour)
		}, 4 * time.Hour},
		"step back": {0, true, func(b *board) {
			b.offset = -40 * day
			b.run(2 * time.Hour)
		}, 4 * time.Hour},
		"off for long, with a time server": {0, true, func(b *board) {
			b.off(40 * day)
			b.boot()
			b.run(time.Hour)
		}, 40*day + 3*time.Hour},
		"loses power daily, without a time server": {0, false, func(b *board) {
			b.off(0)
			for range 6 {
				b.boot()
				b.run(10 * time.Minute)
				time.Sleep(day)
			}
			b.boot()
		}, 3 * time.Hour},
		"writes nothing while the clock is confirmed": {0, true, func(b *board) {
			assert.NoError(b, os.Remove(b.path))
			b.run(5 * time.Hour)
			if _, err := os.Stat(b.path); err == nil {
				b.Error("the ages were saved again")
			}
		}, 7 * time.Hour},
		"loses power, with a time server": {0, true, func(b *board) {
			b.run(day)
			b.boot()
			b.run(time.Hour)
		}, day + 3*time.Hour},
		"damaged file": {0, true, func(b *board) {
			assert.NoError(b, os.WriteFile(b.path, []byte(`{"replay":{"elapsed":1000000000000000},`), 0o600))
			if b.boot(); b.ages.IsNew() {
				b.Error("the damaged file counts as missing")
			}
		}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				b := &board{T: t, path: filepath.Join(t.TempDir(), "ages"), offset: tt.offset, synchronized: tt.synchronized}
				b.boot()
				b.run(2 * time.Hour)
				tt.then(b)
				if got := b.ages.Age("replay"); got > tt.want || got < tt.want-time.Second {
					t.Errorf("age is %v, want %v", got, tt.want)
				}
			})
		})
	}
}

func TestAgesOfManyItems(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "ages")
		clock := &Clock{Synchronized: func() *bool { return nil }}
		ages := OpenAges(path, clock)
		keys, added := map[string]bool{}, map[string]time.Time{}
		update := func() {
			assert.NoError(t, ages.Update(keys))
		}
		add := func(key string) {
			keys[key], added[key] = true, time.Now()
			update()
			time.Sleep(time.Second)
		}
		add("quote \" and \x01")
		add("removed")
		for i := range 1000 {
			add(strconv.Itoa(i))
		}
		if allocs := testing.AllocsPerRun(10, update); allocs > 0 {
			t.Errorf("updating the same items made %v allocations, want 0", allocs)
		}
		delete(keys, "removed")
		update()
		assert.NoError(t, ages.Save())

		ages = OpenAges(path, clock)
		for key := range keys {
			if got, want := ages.Age(key), time.Since(added[key]); got != want {
				t.Fatalf("age of %q is %v after reopening, want %v", key, got, want)
			}
		}
		if got := ages.Age("removed"); got != 0 {
			t.Errorf("age of the removed item is %v, want 0", got)
		}
	})
}
