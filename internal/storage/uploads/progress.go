package uploads

import (
	"context"
	"time"

	"shoal/internal/catalog"
)

// Stage is how far a file has got on its way to a video.
type Stage string

// The stages.
const (
	Waiting Stage = "waiting" // for other files
	Working Stage = "working"
	Resting Stage = "resting" // lives need the processor
	Failed  Stage = "failed"
	Away    Stage = "away" // the node that has the file cannot be reached
	Made    Stage = "made"
)

// Progress is how it goes with a file that has come. It is known to the node that has the file, and written down nowhere.
type Progress struct {
	Stage Stage
	Done  float64       // from 0 to 1; 0 if it is not known
	Left  time.Duration // about; 0 if it is not known
	Until time.Time     // until when a failed one can be tried again; zero if it cannot
	Node  string        // that has the file
}

// early is how long a film works before it can be said how long it will take.
const early = 10 * time.Second

// Progress says how it goes with the making of a video. ErrNone if it was not uploaded.
func (u *Uploads) Progress(ctx context.Context, video string) (p Progress, err error) {
	u.mu.Lock()
	f := u.files[video]
	if f != nil && f.Whole {
		defer u.mu.Unlock()
		return u.progress(f), nil
	}
	u.mu.Unlock()
	of, err := u.Catalog.Upload(ctx, video)
	if err != nil {
		return p, ErrNone
	}
	v, err := u.Catalog.Video(ctx, video)
	if err != nil {
		return p, err
	}
	p = Progress{Stage: Away, Node: u.NameOf(of.Node)}
	switch {
	case v.State == catalog.Published:
		p.Stage, p.Done = Made, 1
	case of.Node == u.Self || u.Alive(of.Node):
		p.Stage = Failed // the file is gone
	}
	return p, nil
}

// progress is called with mu held.
func (u *Uploads) progress(f *file) Progress {
	p := Progress{Stage: Waiting, Node: u.NameOf(u.Self)}
	switch {
	case !f.Failed.IsZero():
		p.Stage, p.Until = Failed, f.Failed.Add(kept)
		return p
	case f.began.IsZero():
		return p
	}
	if p.Stage = Working; u.shifts.resting() {
		p.Stage = Resting
	}
	at := time.Duration(f.at.Load())
	if f.length <= 0 || at <= 0 {
		return p
	}
	p.Done = min(float64(at)/float64(f.length), 0.99)
	if took := u.Now().Sub(f.began); took >= early {
		p.Left = time.Duration(float64(took) * (1 - p.Done) / p.Done).Round(time.Second)
	}
	return p
}

// Again has a file tried again of which nothing came. ErrNone if it is there no more, ErrMaking if it is on its way.
func (u *Uploads) Again(ctx context.Context, video string) error {
	if _, _, err := u.dropped(video, false); err != nil {
		return err
	}
	if err := u.Catalog.RetryUpload(ctx, video); err != nil {
		return err
	}
	f, note, err := u.dropped(video, true) // if it has gone meanwhile, mourn says so
	if err != nil {
		return err
	}
	err = write(f.path, &note)
	u.stir()
	return err
}

// dropped finds a file of which nothing came; with again, it waits for its turn from now on.
func (u *Uploads) dropped(video string, again bool) (*file, Note, error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	f := u.files[video]
	switch {
	case f == nil || !f.Whole:
		return nil, Note{}, ErrNone
	case f.Failed.IsZero():
		return nil, Note{}, ErrMaking
	case again:
		f.Failed = time.Time{}
	}
	return f, f.Note, nil
}

// keep keeps a file of which nothing came, since the cause may be gone tomorrow.
func (u *Uploads) keep(f *file) error {
	u.mu.Lock()
	f.Failed = u.Now()
	note := f.Note
	u.mu.Unlock()
	return write(f.path, &note)
}

// kept is for how long.
const kept = 24 * time.Hour
