package peer

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/relay/hls"
)

// A node that joins late, between two keyframes, lists the same merged segments as the origin.
func TestGroupsOnEveryNode(t *testing.T) {
	w := newTestCluster(t)
	defer w.close()
	a, b := w.node("a", ""), w.node("b", "")
	w.own("a")
	f := a.begin(t, one)
	f.forced = 3
	f.frames(12*200 + 130)
	stream := follow1(t, b)

	check := func(last string) {
		t.Helper()
		same(t, a, b)
		hashes := b.get(t.Context(), hls.HashFile).Body.String()
		for _, playlist := range []string{"classic-main.m3u8", "classic-audio.m3u8"} {
			got, want := b.get(t.Context(), playlist).Body.String(), a.get(t.Context(), playlist).Body.String()
			if got != want || !strings.HasSuffix(got, last+"\n") || !strings.Contains(got, "TARGETDURATION:8\n") {
				t.Fatalf("%s is\n%s\nwant this, ending in %s:\n%s", playlist, got, last, want)
			}
			for file := range strings.FieldsSeq(got) {
				if file[0] == '#' {
					continue
				}
				res := b.get(t.Context(), file)
				if entry := fmt.Sprintf(`"%s":"%x"`, file, sha256.Sum256(res.Body.Bytes())); res.Code != http.StatusOK || !strings.Contains(hashes, entry) {
					t.Errorf("status %d; want %s in %s", res.Code, entry, hashes)
				}
			}
		}
	}
	for _, m := range stream.Window(media.Main).Merged() {
		if _, ok := m.SHA256(); !ok || !m.Absent() {
			t.Errorf("group %d: hash known %t, bytes absent %t; want both", m.Sequence, ok, m.Absent())
		}
	}
	check("-45x4.mp4")
	f.frames(200)
	check("-49x4.mp4")
	f.run()
	f.frames(230)
	check("-56x4.mp4")
	b = w.node("c", "") // joins after the seamless discontinuity
	follow1(t, b)
	f.frames(200)
	check("-60x4.mp4")
}

func TestInitCarriesFillers(t *testing.T) {
	f := &feed{t: t, epoch: one, size: 50, s: live.NewHub(live.DefaultConfig()).Open(id, media.Position{Segment: 1})}
	f.run()
	for n, fillers := range []uint64{0, 0, 450} {
		sent := *f.s.Info().Init
		sent.Reason, sent.Fillers, sent.CountsFillers = "start", fillers, n > 0
		if got, err := readInit(id, appendInit(nil, &sent)); err != nil || got.Reason != "start" || got.Fillers != fillers || got.CountsFillers != sent.CountsFillers {
			t.Errorf("sent %d fillers, got %+v: %v", fillers, got, err)
		}
	}
}

// The first release sends a snapshot without groups.
func TestGroupsFromOlderNode(t *testing.T) {
	f := &feed{t: t, epoch: one, size: 50, forced: 3, s: live.NewHub(live.DefaultConfig()).Open(id, media.Position{Segment: 1})}
	f.run()
	follower := live.NewHub(live.DefaultConfig()).Open(id, media.Position{})
	for want := uint64(2); want <= 6; want += 2 {
		f.frames(430)
		n, err := readSnapshot(id, appendSnapshot(nil, f.s.Snapshot()))
		if err != nil || readGroups(n, nil) != nil || follower.Seed(n) != nil {
			t.Fatal("the snapshot was rejected", err)
		}
		all := follower.Window(media.Main).Merged()
		if last := all[len(all)-1]; last.Sequence != want || last.Count != 4 {
			t.Errorf("the last group is %+v, want number %d with 4 segments", last.Group, want)
		}
	}
}

func FuzzGroups(f *testing.F) {
	source := &feed{t: f, epoch: one, size: 50, forced: 1, s: live.NewHub(live.DefaultConfig()).Open(id, media.Position{Segment: 1})}
	source.run()
	source.frames(230)
	seed := appendSnapshot(nil, source.s.Snapshot())
	f.Add(appendGroups(nil, source.s.Snapshot()))
	f.Fuzz(func(t *testing.T, b []byte) {
		n, _ := readSnapshot(id, seed)
		s := live.NewHub(live.DefaultConfig()).Open(id, media.Position{})
		if readGroups(n, b) != nil || s.Seed(n) != nil {
			return
		}
		for _, m := range s.Window(media.Main).Classic() {
			if m.Number != m.First || !m.Complete {
				t.Errorf("group %+v lists segment %+v", m.Group, m.Segment)
			}
		}
	})
}
