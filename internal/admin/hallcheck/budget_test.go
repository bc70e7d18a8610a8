package hallcheck

import (
	"encoding/binary"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"testing"
	"testing/fstest"
	"time"

	"shoal/internal/testkit/assert"
)

// board is a machine with a container bridge, which is plugged into one router after another.
type board struct {
	dir           string
	address       netip.Prefix
	router        string
	now           time.Time
	isUnconfirmed bool
}

func newBoard(t *testing.T) *board {
	return &board{
		dir: t.TempDir(), address: netip.MustParsePrefix("192.168.1.10/24"), router: "02:00:00:00:00:01",
		now: time.Date(2030, 5, 17, 9, 0, 0, 0, time.UTC),
	}
}

func (b *board) networks() []Network {
	gateway := b.address.Masked().Addr().Next()
	flags := "0x2"
	if b.router == "" {
		flags = "0x0"
	}
	const routes = "Iface Destination Gateway\neth0 00000000 %08X\n"
	root := fstest.MapFS{
		"proc/net/route": {Data: fmt.Appendf(nil, routes, binary.NativeEndian.Uint32(gateway.AsSlice()))},
		"proc/net/arp":   {Data: fmt.Appendf(nil, "IP address HW type Flags\n%s 0x1 %s %s * eth0\n", gateway, flags, b.router)},
	}
	return ReadNetworks(root, []netip.Prefix{netip.MustParsePrefix("127.0.0.1/8"), netip.MustParsePrefix("172.17.0.1/16"), b.address})
}

func (b *board) boot() *BudgetFile {
	clock := func() (time.Time, bool) { return b.now, !b.isUnconfirmed }
	return OpenBudget(BudgetOptions{Dir: b.dir, Networks: b.networks, Clock: clock, Log: slog.New(slog.DiscardHandler)})
}

func TestBudgetStaysInItsHall(t *testing.T) {
	const day = 24 * time.Hour
	budget := Budget{Phones: 40, BitRate: 1e6}
	starts := map[string]func(*board) error{
		"set in the hall":    func(b *board) error { return b.boot().set(budget, b.address.Addr()) },
		"set on the machine": func(b *board) error { return b.boot().set(budget, netip.MustParseAddr("127.0.0.1")) },
		"set by 0.7.0": func(b *board) error {
			err := os.WriteFile(b.boot().path(), []byte(`{"phones":40,"bitRate":1000000}`), 0o600)
			b.boot()
			return err
		},
	}
	for name, tt := range map[string]struct {
		change func(*board)
		want   int
	}{
		"the next day":           {func(b *board) { b.now = b.now.Add(day) }, 40},
		"another address":        {func(b *board) { b.address = netip.MustParsePrefix("192.168.1.77/24") }, 40},
		"the router is silent":   {func(b *board) { b.router = "" }, 40},
		"another subnet":         {func(b *board) { b.address = netip.MustParsePrefix("10.0.0.5/16") }, 0},
		"another router":         {func(b *board) { b.router = "02:00:00:00:00:02" }, 0},
		"three weeks later":      {func(b *board) { b.now = b.now.Add(21 * day) }, 0},
		"a clock that has leapt": {func(b *board) { b.now, b.isUnconfirmed = b.now.Add(21*day), true }, 40},
		"back from another hall": {func(b *board) {
			home := b.router
			b.router = "02:00:00:00:00:02"
			b.boot().refresh(func() bool { return true })
			b.router = home
		}, 40},
		"a broadcast every other week": {func(b *board) {
			for range 4 {
				b.boot().refresh(func() bool { return true })
				b.now = b.now.Add(14 * day)
			}
		}, 40},
		"removed": {func(b *board) { assert.NoError(t, b.boot().Remove()) }, 0},
	} {
		for start, set := range starts {
			b := newBoard(t)
			assert.NoError(t, set(b))
			tt.change(b)
			if f := b.boot(); f.Phones() != tt.want || f.BitRate() != int64(tt.want)*budget.BitRate {
				t.Errorf("%s, %s: the limit is %d phones and %d bit/s, want %d phones", start, name, f.Phones(), f.BitRate(), tt.want)
			}
		}
	}
}
