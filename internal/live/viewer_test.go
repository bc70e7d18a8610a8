package live

import (
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

func queuedItems(v *Viewer) (items []Item, err error) {
	for {
		item, ok, err := v.Next()
		if !ok {
			return items, err
		}
		items = append(items, item)
	}
}

// expectRun checks that the viewer holds every chunk from the video keyframe at dts on.
func expectRun(t *testing.T, f *feed, v *Viewer, dts int64) {
	t.Helper()
	items, err := queuedItems(v)
	if err != nil || len(items) == 0 || items[0].Chunk.DTS != dts || !items[0].Keyframe {
		t.Fatalf("got %+v, %v; want a keyframe at %d first", items, err, dts)
	}
	for i, item := range items {
		if item.Restart != (i == 0) || item.Init != f.s.init || item.Chunk.Seq != f.seq-uint64(len(items)-i) {
			t.Fatalf("item %d of %d is %+v with chunk %d", i, len(items), item, item.Chunk.Seq)
		}
	}
}

func TestViewerFollowsABroadcast(t *testing.T) {
	f := newFeed(t, DefaultConfig(), media.Video, media.Audio)
	f.parts(3, true)
	keyframe := f.v
	f.parts(3, true)
	f.seg, f.part = f.seg+1, 0 // the keyframe is now in an earlier segment
	f.parts(2, false)
	v := f.s.Watch(ViewerOptions{})
	expectRun(t, f, v, keyframe)

	f.s.Interrupt(f.epoch)
	f.epoch, f.seq, f.seg, keyframe = second, 0, f.seg+1, f.v
	assert.NoError(t, f.begin(media.Video, media.Audio))
	f.parts(2, true)
	expectRun(t, f, v, keyframe)

	f.parts(1, false)
	f.s.End(f.epoch)
	if items, err := queuedItems(v); len(items) == 0 || err != io.EOF {
		t.Errorf("at the end: %d items, %v; want the last part and io.EOF", len(items), err)
	}
	if v.Close(); len(f.s.viewers) != 0 {
		t.Error("a closed viewer is still subscribed")
	}
	if items, err := queuedItems(f.s.Watch(ViewerOptions{})); len(items) != 0 || err != io.EOF {
		t.Errorf("after the end: %d items, %v; want only io.EOF", len(items), err)
	}
}

func TestViewerResumesAtAKeyframe(t *testing.T) {
	for name, disturb := range map[string]func(*feed){
		"too old": func(*feed) { time.Sleep(2 * time.Second) },
		"too large": func(f *feed) {
			c := f.chunk(media.Video, false)
			c.Data = make([]byte, 1000)
			f.append(c)
		},
		"skipped upstream": func(f *feed) {
			queuedItems(f.s.viewers[0])
			f.append(f.chunk(media.Audio, true).WithoutData())
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFeed(t, DefaultConfig(), media.Video, media.Audio)
				v := f.s.Watch(ViewerOptions{MaxBytes: 1000})
				f.parts(1, true)
				disturb(f)
				f.parts(1, false)
				keyframe := f.v
				f.parts(1, true)
				expectRun(t, f, v, keyframe)
			})
		})
	}
}

func TestViewerKeepsAudioWhileVideoIsDropped(t *testing.T) {
	f := newFeed(t, DefaultConfig(), media.Video, media.Audio)
	v := f.s.Watch(ViewerOptions{})
	f.parts(1, true)
	queuedItems(v)
	f.append(f.chunk(media.Video, false).WithoutData())
	f.parts(2, false)
	isVideo := func(item Item) bool { return item.Init.IsVideo(item.Chunk) }
	if items, _ := queuedItems(v); len(items) == 0 || slices.ContainsFunc(items, isVideo) {
		t.Errorf("got %+v, want only audio", items)
	}
	f.parts(1, true)
	items, _ := queuedItems(v)
	if i := slices.IndexFunc(items, isVideo); i < 0 || !items[i].Keyframe || items[i].Restart || !slices.ContainsFunc(items[i+1:], isVideo) {
		t.Errorf("got %+v, want video to continue from a keyframe", items)
	}
}

func TestViewerSelectsTracks(t *testing.T) {
	f := newFeed(t, DefaultConfig(), media.Video, media.Audio)
	v := f.s.Watch(ViewerOptions{Rendition: media.AudioOnly})
	f.parts(2, false)
	items, _ := queuedItems(v)
	if len(items) != 5 || slices.ContainsFunc(items, func(i Item) bool { return i.Chunk.Track != uint32(media.Audio) }) {
		t.Errorf("got %+v, want five audio chunks", items)
	}
}

func TestResumeViewersAfterAGap(t *testing.T) {
	f := newFeed(t, DefaultConfig(), media.Video, media.Audio)
	v := f.s.Watch(ViewerOptions{})
	f.parts(2, true)
	queuedItems(v)
	v.push(f.s.init, Event{}, time.Now())
	f.s.ResumeViewers()
	if items, _ := queuedItems(v); len(items) > 0 {
		t.Errorf("%d chunks were repeated", len(items))
	}

	keyframe := f.v
	f.s.viewers = nil // as if the next keyframe had arrived through Seed
	f.parts(2, true)
	f.s.viewers = []*Viewer{v}
	if !f.s.ResumeViewers() {
		t.Error("the viewer still waits")
	}
	expectRun(t, f, v, keyframe)
}
