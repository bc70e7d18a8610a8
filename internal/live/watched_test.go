package live

import (
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/media"
)

func TestIsWatched(t *testing.T) {
	for name, watch := range map[string]func(*Stream) (stop func()){
		"viewer": func(s *Stream) func() { return s.Watch(ViewerOptions{}).Close },
		"node": func(s *Stream) func() {
			_, reader := s.Subscribe(nil)
			return reader.Close
		},
		"playlist": func(s *Stream) func() {
			s.RequestWindow(media.Main)
			return func() { time.Sleep(requestMemory) }
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newStream("stage", DefaultConfig(), media.Position{})
			s.Window(media.Main) // as a recorder does
			before := s.IsWatched()
			stop := watch(s)
			during := s.IsWatched()
			stop()
			if after := s.IsWatched(); before || !during || after {
				t.Errorf("%s: watched is %v before, %v during and %v after", name, before, during, after)
			}
		})
	}
}
