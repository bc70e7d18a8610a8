package nodes

import (
	"reflect"
	"testing"
	"time"
)

func TestTrafficCoversOnlyLinksInUse(t *testing.T) {
	for name, tc := range map[string]struct {
		viewers int
		held    []HeldStream
		want    Traffic
	}{
		"source only": {want: Traffic{Ingest: 500}},
		"viewers":     {viewers: 2, want: Traffic{Ingest: 500, Sent: 8000}},
		"two streams on one link": {
			held: []HeldStream{{Live: liveA, From: otherID}, {Live: liveB, From: otherID}},
			want: Traffic{Ingest: 500, Feeds: []Feed{{From: otherID, BitRate: 2400}}},
		},
	} {
		var second int64
		b := New(Options{
			Self:    selfID,
			Viewers: func() int { return tc.viewers },
			Traffic: func() (int64, int64) { return 500, 1000 * second },
			Links: func() []Link {
				return []Link{{ID: otherID, ReceivedBytes: 300 * second}, {ID: thirdID, ReceivedBytes: second}}
			},
		})
		b.o.Held = func() []HeldStream { return tc.held }
		b.now = func() time.Time { return time.Unix(second, 0) }
		for second = range 6 {
			b.refresh(t.Context())
		}
		if got := *b.Local().Traffic; !reflect.DeepEqual(got, tc.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, tc.want)
		}
	}
}
