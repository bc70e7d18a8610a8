package replay

import (
	"context"
	"sync"
	"time"

	"shoal/internal/event/languages"
	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/sys/sandbox"
	"shoal/segmenter/internal/mixer"
)

// LanguageOptions holds the dependencies of Languages. All fields are required.
type LanguageOptions struct {
	Store *languages.Store
	// Find returns a stream from this node's memory, and starts to fetch one that another node
	// receives. It must not wait.
	Find func(media.LiveID) (*live.Stream, bool)
	// Fetch loads the parts of a segment that are only on other nodes into its stream, if it can.
	Fetch func(context.Context, *media.Segment)
	// IngestNode returns the ID of a stream's ingest node.
	IngestNode func(media.LiveID) string
	IsOnline   func(node string) bool
	Sandbox    *sandbox.Sandbox
}

// Languages adds interpreters' audio to the recordings of their streams. It implements
// languages.Recordings, and is safe for concurrent use.
type Languages struct {
	opts LanguageOptions

	mu     sync.Mutex
	mixers map[*live.Stream]*sharedMixer
}

// sharedMixer runs while a stream has recorders.
type sharedMixer struct {
	*mixer.Mixer
	recorders int
	cancel    context.CancelFunc
	done      chan struct{}
}

// NewLanguages returns a Languages for Recorder.
func NewLanguages(o LanguageOptions) *Languages {
	return &Languages{opts: o, mixers: map[*live.Stream]*sharedMixer{}}
}

// acquire returns a stream's mixer, which runs until every caller has called release.
func (l *Languages) acquire(stream *live.Stream) (_ *mixer.Mixer, release func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	m := l.mixers[stream]
	if m == nil {
		m = l.start(stream)
		l.mixers[stream] = m
	}
	m.recorders++
	return m.Mixer, func() { l.release(stream, m) }
}

func (l *Languages) start(stream *live.Stream) *sharedMixer {
	ctx, cancel := context.WithCancel(context.Background())
	m := &sharedMixer{
		Mixer: mixer.New(mixer.Options{
			Parent:     stream,
			Languages:  func(ctx context.Context) ([]mixer.Language, error) { return l.recorded(ctx, stream.ID()) },
			Withheld:   func() (from, until time.Time) { return l.opts.Store.Withholding.Period(stream.ID()) },
			IngestNode: func() string { return l.opts.IngestNode(stream.ID()) },
			IsOnline:   l.opts.IsOnline,
			Fetch:      l.opts.Fetch,
			Sandbox:    l.opts.Sandbox,
		}),
		cancel: cancel,
		done:   make(chan struct{}),
	}
	go func() {
		defer close(m.done)
		m.Run(ctx)
	}()
	return m
}

func (l *Languages) release(stream *live.Stream, m *sharedMixer) {
	l.mu.Lock()
	m.recorders--
	isLast := m.recorders == 0
	if isLast {
		delete(l.mixers, stream)
	}
	l.mu.Unlock()
	if isLast {
		m.cancel()
		<-m.done
	}
}

// recorded returns the languages that are to be recorded with the parent, which is the stream that
// the interpreters translate.
func (l *Languages) recorded(ctx context.Context, parent media.LiveID) ([]mixer.Language, error) {
	chosen, err := l.opts.Store.Recorded(ctx, parent)
	var all []mixer.Language
	for _, c := range chosen {
		interpreter, _ := l.opts.Find(c.Stream)
		all = append(all, mixer.Language{Code: c.Code, Name: c.Name, Stream: interpreter})
	}
	return all, err
}

// Progress implements languages.Recordings.
func (l *Languages) Progress(parent media.LiveID, code string) languages.Progress {
	l.mu.Lock()
	defer l.mu.Unlock()
	var latest mixer.Status
	for stream, m := range l.mixers {
		// The parent can have two mixers while that of its previous broadcast is finishing. Use the
		// one that has written most recently.
		if status := m.Status(code); stream.ID() == parent && !status.WrittenAt.Before(latest.WrittenAt) {
			latest = status
		}
	}
	return languages.Progress(latest)
}
