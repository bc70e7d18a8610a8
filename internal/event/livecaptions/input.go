package livecaptions

import (
	"context"
	"crypto/rand"
	"slices"
	"time"

	"golang.org/x/time/rate"

	"shoal/internal/catalog"
	"shoal/internal/media"
)

const (
	maxLanguages = 8
	// A stream may post textRate bytes of text per second, in bursts of up to textBurst bytes. Each
	// cue is charged cueCost bytes on top of its text. Fast speech, sent word by word, uses about a
	// tenth of the rate.
	textRate, textBurst, cueCost = 2 << 10, 32 << 10, 48
	// A post that repeats one of the last maxRecent within retryWindow is a retry.
	maxRecent, retryWindow = 64, time.Minute
	// postedPriority is how long posted text suppresses embedded text in the same language.
	postedPriority = 30 * time.Second
)

// result says what became of a post. The first three are reported to its sender.
type result string

const (
	onAir            result = "live"
	inRehearsal      result = "rehearsal" // or during a break; only the studio's preview shows it
	offAir           result = "off"       // it was dropped
	tooFast          result = "rate"
	tooManyLanguages result = "languages"
)

// post is the content of one request.
type post struct {
	Stream    media.LiveID `json:"stream"`
	Seq       *uint64      `json:"seq,omitempty"`
	Language  string       `json:"language"`
	Fragments []fragment   `json:"fragments"`
	// FromPage marks the empty post with which the typing page asks for the stream's state.
	FromPage bool `json:"fromPage,omitempty"`
	embedded bool // the text was decoded from the video instead of posted
}

type fragment struct {
	Text    string        `json:"text"`
	Age     time.Duration `json:"age"`               // relative to the post
	Written int64         `json:"written,omitempty"` // Unix milliseconds on the sender's clock, or 0
	decoded *cue          // set for embedded text, which has its own ID and position
}

// receipt is the ingest node's answer to a post.
type receipt struct {
	Result  result `json:"result"`
	LastSeq uint64 `json:"lastSeq"`
}

// input is the ingest node's record of a stream's sources.
type input struct {
	limiter   *rate.Limiter
	recent    []acceptedPost
	lastSeq   uint64
	positions positions
	activity  activity
}

type acceptedPost struct {
	post
	at   time.Time
	late lateness
}

func newInput() input { return input{limiter: rate.NewLimiter(textRate, textBurst)} }

func newID() string { return rand.Text()[:10] }

// isRedundant reports whether p must be ignored. Text that was embedded in the video is ignored while
// a captioner is posting in the same language. Posted text is ignored if it is a retry, with the same
// sequence number and text as a recent post. The number alone does not identify a retry, because
// programs restart their count and captioners share a link.
func (in *input) isRedundant(p post) bool {
	return slices.ContainsFunc(in.recent, func(old acceptedPost) bool {
		if old.Language != p.Language {
			return false
		}
		if p.embedded {
			return time.Since(old.at) < postedPriority
		}
		sameNumber := p.Seq != nil && old.Seq != nil && *p.Seq == *old.Seq
		isRecent := time.Since(old.at) < retryWindow
		return sameNumber && isRecent && slices.EqualFunc(p.Fragments, old.Fragments, sameText)
	})
}

func sameText(a, b fragment) bool { return a.Text == b.Text }

// submit passes a post to the ingest node of its stream or, before Go live and during a break, of
// the stream's rehearsal.
func (s *Service) submit(ctx context.Context, p post) (r receipt, err error) {
	status, _ := s.opts.Lives.Get(p.Stream)
	if !status.State.IsOpen() || s.opts.Lives.IsPaused(p.Stream) {
		p.Stream = catalog.RehearsalID(p.Stream)
		status, _ = s.opts.Lives.Get(p.Stream)
	}
	// If no other node receives the stream, accept handles the post here or reports that it is off the
	// air.
	if !status.State.IsOpen() || status.Node == "" || s.opts.Lives.IsLocal(p.Stream) {
		return s.accept(p), nil
	}
	err = service.Call(ctx, s.opts.Open, status.Node, request{Post: &p}, &r)
	return r, err
}

// accept gives each fragment of a post its position in the media, publishes it here, and queues it
// for the other nodes. It drops the post if this node is not receiving the stream's media, or if the
// post is redundant or exceeds a limit.
func (s *Service) accept(p post) receipt {
	status, _ := s.opts.Lives.Get(p.Stream)
	now, ok := s.positionOf(p.Stream, &status)
	if !ok {
		return receipt{Result: offAir}
	}
	accepted := onAir
	if status.RehearsalOf != "" {
		accepted = inRehearsal
	}
	cost := p.cost()
	s.mu.Lock()
	defer s.mu.Unlock()
	st := s.stream(p.Stream)
	in := &st.input
	in.activity.note(&p, status.Session)
	switch {
	case cost == 0 || in.isRedundant(p): // a post without text is a heartbeat or a status query
		return receipt{Result: accepted, LastSeq: in.lastSeq}
	case len(st.languages) >= maxLanguages && !slices.Contains(st.languages, p.Language):
		return receipt{Result: tooManyLanguages}
	case !in.limiter.AllowN(time.Now(), cost):
		return receipt{Result: tooFast}
	}
	late := p.lateness(s.recentPosts(p.Stream))
	in.remember(p, late)
	for _, f := range p.Fragments {
		// f.Age is how long before its post the text was written, and late.delay how long the post
		// was held up on its way here.
		age := f.Age + late.delay
		if age > time.Since(status.Since) {
			continue // it was said before Go live, or during a break
		}
		e := in.positions.entryBefore(now, age)
		e.Cue.ID = newID()
		if f.decoded != nil {
			e.Cue = *f.decoded
		}
		e.Cue.Language, e.Cue.Text = p.Language, f.Text
		s.outbox.add(e)
		const delayed = false // the entry need not wait for a safety delay
		s.add(e, delayed)
	}
	return receipt{Result: accepted, LastSeq: in.lastSeq}
}

// remember notes an accepted post's sequence number. Unless its text came from the video, it also keeps
// the post for isRedundant and recentPosts, and drops the oldest one beyond maxRecent.
func (in *input) remember(p post, late lateness) {
	if !p.embedded {
		in.recent = append(in.recent[max(0, len(in.recent)+1-maxRecent):], acceptedPost{
			post: p,
			at:   time.Now(),
			late: late,
		})
	}
	if p.Seq != nil {
		in.lastSeq = *p.Seq
	}
}

// cost returns the bytes that a post counts against textRate.
func (p *post) cost() int {
	cost := 0
	for _, f := range p.Fragments {
		cost += len(f.Text) + cueCost
		if f.decoded != nil {
			cost += textSize("", f.decoded.Corrections)
		}
	}
	return cost
}
