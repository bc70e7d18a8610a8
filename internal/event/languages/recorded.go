package languages

import (
	"context"
	"time"

	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/sys/health"
)

// RecordedLanguage is a language that its stream's owner has chosen to record.
type RecordedLanguage struct {
	Code, Name string
	Stream     media.LiveID // carries it while the parent is on the air
}

// Recorded returns the languages of a stream that are to be recorded.
func (s *Store) Recorded(ctx context.Context, parent media.LiveID) ([]RecordedLanguage, error) {
	snap, err := s.load(ctx)
	if err != nil {
		return nil, err
	}
	var all []RecordedLanguage
	for _, l := range snap.byParent[parent] {
		if !l.Record {
			continue
		}
		_, lastWithheld, err := s.library.Stream(parent)
		if err != nil {
			return nil, catalog.IgnoreNotFound(err)
		}
		all = append(all, RecordedLanguage{Code: l.Code, Name: l.Name, Stream: s.onAirID(l, lastWithheld)})
	}
	return all, nil
}

// savesReplay reports whether an open broadcast is recorded for a replay. If Keep is set, only that much
// recent media is kept, for rewinding.
func savesReplay(s *broadcast.Status) bool { return s.Record && s.Keep == 0 }

// recordingState returns interpreterStatus.Recording: "on" while the language is being recorded,
// "standby" if it will be once recordable media is on the air, and otherwise "off".
func (a API) recordingState(c *api.Call, l language, parent *catalog.Video, isOnAir bool) (string, error) {
	if !l.Record || parent.Live == nil {
		return "off", nil
	}
	// A broadcast keeps the replay setting with which it began.
	if s, _ := a.Lives.Get(l.parent); s.State.IsOpen() {
		switch {
		case !savesReplay(&s):
			return "off", nil
		case isOnAir && !a.Register.Store.Withholding.isActive(l.parent):
			return "on", nil
		}
		return "standby", nil
	}
	settings, err := c.Server.Catalog.Settings(c.Context())
	if err != nil {
		return "", err
	}
	if parent.Live.SaveReplay && settings.Replays.Allowed {
		return "standby", nil
	}
	return "off", nil
}

// Progress is what a node has recorded of a language in the running broadcast.
type Progress struct {
	// WrittenAt is when the latest segment reached the disk, and InterpretedAt when one with an
	// interpreter did.
	WrittenAt, InterpretedAt time.Time
	// While no interpreter is connected, the parent's own audio (the "original") is recorded instead.
	// OriginalErr is why the latest segment has silence in its place.
	OriginalErr error
}

// Recordings records the languages of the streams that this node ingests.
type Recordings interface {
	Progress(parent media.LiveID, code string) Progress
}

// maxWritePause is the longest normal time between two of a language's segments.
const maxWritePause = 8 * time.Second

var (
	// The grace covers the first segment after a start, a break or an interpreter's arrival.
	languageNotRecorded = &health.Reason{
		Code:         "language_not_recorded",
		Audience:     health.Owners,
		Grace:        10 * time.Second,
		Page:         health.StudioPage,
		EmailedSince: health.Release070,
	}
	languageLacksOriginal = &health.Reason{
		Code:        "language_lacks_original",
		Warning:     true,
		Grace:       10 * time.Second,
		Dismissible: true,
		Page:        health.StudioPage,
	}
)

// RecordingCheck checks that the languages that are to be recorded reach the disk of their stream's
// ingest node, with the interpreter whenever one is connected to any node.
func (a API) RecordingCheck(recordings Recordings) health.Check {
	return health.Check{
		Name:    "language_recording",
		Scope:   health.OfBroadcast,
		Reasons: []*health.Reason{languageNotRecorded, languageLacksOriginal},
		Observe: func(ctx context.Context) ([]health.Result, error) { return a.observeRecordings(ctx, recordings) },
	}
}

func (a API) observeRecordings(ctx context.Context, recordings Recordings) ([]health.Result, error) {
	var results []health.Result
	for _, parent := range a.Lives.Local() {
		if !savesReplay(&parent) {
			continue
		}
		languages, err := a.Register.Store.Recorded(ctx, parent.ID)
		if err != nil {
			return nil, err
		}
		for _, l := range languages {
			r := a.judgeRecording(&parent, l, recordings.Progress(parent.ID, l.Code))
			results = append(results, r.For(l.Code, l.Code))
		}
	}
	return results, nil
}

// judgeRecording returns the health of one language's recording.
func (a API) judgeRecording(parent *broadcast.Status, l RecordedLanguage, p Progress) health.Result {
	subject := string(parent.ID)
	if parent.State != broadcast.Running || a.Register.Store.Withholding.isActive(parent.ID) {
		return health.NotDue(subject)
	}
	if silence, ok := a.Lives.Feeding(parent.ID); ok && silence >= sourceTimeout {
		return health.NotDue(subject) // there is no video to accompany
	}
	isSpeaking := a.hasSource(l.Stream)
	switch {
	case isSpeaking && time.Since(p.InterpretedAt) > maxWritePause:
		r := languageNotRecorded.Broken(subject, "")
		r.Quiet = parent.Recording.Err != nil // the recording's own check raises the alarm
		return r
	case isSpeaking:
		return health.Kept(subject)
	case p.OriginalErr != nil:
		return languageLacksOriginal.Broken(subject, p.OriginalErr.Error())
	}
	return health.NotDue(subject)
}
