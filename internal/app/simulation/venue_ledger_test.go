//go:build linux

package simulation_test

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"shoal/internal/simulate/stamp"
)

const (
	// transitTime is how long a frame may take from the encoder into the board's stream. A frame that
	// is sent this shortly before a request may be handled after it.
	transitTime = 500 * time.Millisecond
	// cutSpan is how far from a press the cut may lie, because the clip has a keyframe every 2 s.
	cutSpan = 2*time.Second + transitTime
	// lastWordsSpan is how long the board keeps leaving media out after an unrecorded talk.
	lastWordsSpan = time.Second
	// unsavedSpan is the media that a power cut may take: the open segment and one being written.
	unsavedSpan = 2*time.Second + cutSpan
)

// audience is PeerTube's privacy value, extended with deleted. Higher values are narrower.
type audience int

const (
	public   audience = 1
	unlisted audience = 2
	private  audience = 3
	deleted  audience = 100
)

func (a audience) String() string {
	return map[audience]string{public: "public", unlisted: "unlisted", private: "private", deleted: "deleted"}[a]
}

// frameID is a frame's stamp in a comparable form.
type frameID struct {
	kind   stamp.Kind
	number uint32
	micros int64
}

func idOf(m stamp.Mark) frameID {
	return frameID{kind: m.Kind, number: m.Seq, micros: m.Sent.UnixMicro()}
}

func (id frameID) sentAt() time.Time { return time.UnixMicro(id.micros) }

func (id frameID) String() string {
	return fmt.Sprintf("%c%d at %s", id.kind, id.number, timeOfDay(id.sentAt()))
}

func framesIn(data []byte) (ids []frameID) {
	stamp.Scan(data, func(_ int, m stamp.Mark) { ids = append(ids, idOf(m)) })
	return ids
}

func timeOfDay(t time.Time) string { return t.UTC().Format("15:04:05.000") }

// choice is a restriction or a deletion.
type choice struct {
	uuid       string
	audience   audience
	onServer   bool
	at         time.Time // when it was confirmed
	unseenFrom time.Time // the server had no frame then that was sent after this time
}

// cut is a press of Next talk, Finish talk or End stream.
type cut struct {
	next                   talkKind
	pressedAt, confirmedAt time.Time
}

// span is a period that includes both ends.
type span struct{ from, to time.Time }

func (s span) contains(t time.Time) bool { return !t.Before(s.from) && !t.After(s.to) }

func (s span) overlaps(other span) bool { return !s.to.Before(other.from) && !s.from.After(other.to) }

// forever is later than every frame.
var forever = time.Now().AddDate(1, 0, 0)

// history is what happened to a stream.
type history struct {
	frames  []frameID
	cuts    []cut
	choices []choice
	excused []span // frames sent in these periods need not be in a replay
}

// delivery is the guest's latest request that returned a frame.
type delivery struct {
	path        string
	requestedAt time.Time
}

// ledger tracks every frame and every decision of the crew, independently of what the nodes believe.
type ledger struct {
	scanned sync.Map // of fileState

	mu            sync.Mutex
	streams       map[*stream]*history
	audiences     map[string]audience   // the narrowest choice for each video
	replayChoices map[frameID][]choice  // for the replay that had the frame
	writtenAt     map[frameID]time.Time // when the encoder's write returned
	stored        map[frameID]string    // a file that has had the frame
	served        map[frameID]delivery
}

func newLedger() *ledger {
	return &ledger{
		streams:       map[*stream]*history{},
		audiences:     map[string]audience{},
		replayChoices: map[frameID][]choice{},
		writtenAt:     map[frameID]time.Time{},
		stored:        map[frameID]string{},
		served:        map[frameID]delivery{},
	}
}

// addStream registers and names a stream.
func (l *ledger) addStream(s *stream) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.streams[s] = &history{}
	s.name = fmt.Sprint("concert ", len(l.streams))
	if s.isRoom {
		s.name = fmt.Sprint("room ", len(l.streams))
	}
}

// addFrame notes a frame that the encoder has just written to its socket.
func (l *ledger) addFrame(s *stream, id frameID) {
	now := time.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.streams[s].frames = append(l.streams[s].frames, id)
	l.writtenAt[id] = now
}

func (l *ledger) addCut(s *stream, next talkKind, pressedAt time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.streams[s].cuts = append(l.streams[s].cuts, cut{next: next, pressedAt: pressedAt, confirmedAt: time.Now()})
}

func (l *ledger) excuse(s *stream, from, to time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.streams[s].excused = append(l.streams[s].excused, span{from: from, to: to})
}

func (l *ledger) audienceOf(uuid string) audience {
	l.mu.Lock()
	defer l.mu.Unlock()
	return max(public, l.audiences[uuid])
}

func (l *ledger) chooseForStream(s *stream, c choice) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.audiences[c.uuid] = max(l.audiences[c.uuid], c.audience)
	l.streams[s].choices = append(l.streams[s].choices, c)
}

// chooseForReplay notes a choice for a replay with the given frames.
func (l *ledger) chooseForReplay(frames []frameID, c choice) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.audiences[c.uuid] = max(l.audiences[c.uuid], c.audience)
	for _, id := range frames {
		l.replayChoices[id] = append(l.replayChoices[id], c)
	}
	if c.audience != deleted || !c.onServer {
		return
	}
	// The server's copy may lack media that only the board has, which belongs to the same replay.
	first, last := frames[0], frames[len(frames)-1]
	for _, h := range l.streams {
		if slices.Contains(h.frames, first) {
			h.excused = append(h.excused, h.betweenCuts(first.sentAt(), last.sentAt()))
		}
	}
}

// betweenCuts extends a period to the cuts before and after it. Without a later cut, the period has
// no end.
func (h *history) betweenCuts(from, to time.Time) span {
	s := span{to: forever}
	for _, c := range h.cuts {
		if c.pressedAt.Before(from.Add(transitTime)) {
			s.from = c.pressedAt.Add(-transitTime)
		} else if c.confirmedAt.Add(cutSpan).After(to) {
			s.to = c.confirmedAt.Add(cutSpan)
			break
		}
	}
	return s
}

func (l *ledger) noteStored(frames []frameID, path string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, id := range frames {
		l.stored[id] = path
	}
}

func (l *ledger) noteServed(frames []frameID, path string, requestedAt time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, id := range frames {
		if requestedAt.After(l.served[id].requestedAt) {
			l.served[id] = delivery{path: path, requestedAt: requestedAt}
		}
	}
}

// periods returns the times in which the room was in one kind of talk, from the cut that began each
// to the cut that ended it. Consecutive talks of that kind form one period.
func (h *history) periods(kind talkKind) (all [][2]cut) {
	var start cut
	for _, c := range h.cuts {
		if c.next == start.next {
			continue
		}
		if start.next == kind {
			all = append(all, [2]cut{start, c})
		}
		start = c
	}
	if start.next == kind {
		all = append(all, [2]cut{start, {pressedAt: forever, confirmedAt: forever}})
	}
	return all
}

// isUnrecorded reports whether a frame that was sent at a time belongs to an unrecorded talk, and
// whether it is close enough to one to be left out with it.
func (h *history) isUnrecorded(sentAt time.Time) (inside, near bool) {
	for _, p := range h.periods(unrecordedTalk) {
		start, end := p[0], p[1]
		inside = inside || span{from: start.confirmedAt, to: end.pressedAt.Add(-transitTime)}.contains(sentAt)
		near = near || span{from: start.pressedAt.Add(-cutSpan), to: end.confirmedAt.Add(lastWordsSpan + cutSpan)}.contains(sentAt)
	}
	return inside, near
}

func (h *history) isBetweenTalks(sentAt time.Time) bool {
	return slices.ContainsFunc(h.periods(noTalk), func(p [2]cut) bool {
		return span{from: p[0].confirmedAt.Add(cutSpan), to: p[1].pressedAt.Add(-cutSpan)}.contains(sentAt)
	})
}

// choicesFor returns the choices that apply to a frame. A one-time stream becomes its own replay,
// whereas a room's earlier replays keep their audience. The caller must hold l.mu.
func (l *ledger) choicesFor(s *stream, id frameID) []choice {
	choices := slices.Clone(l.replayChoices[id])
	for _, c := range l.streams[s].choices {
		if !s.isRoom || id.sentAt().After(c.at) {
			choices = append(choices, c)
		}
	}
	return choices
}

// findings groups faulty frames by a description of the fault.
type findings map[string][]frameID

func (f findings) add(s *stream, id frameID, format string, args ...any) {
	fault := fmt.Sprintf("of %s %s", s.name, fmt.Sprintf(format, args...))
	f[fault] = append(f[fault], id)
}

func (f findings) err() error {
	var all []error
	for _, fault := range slices.Sorted(maps.Keys(f)) {
		ids := f[fault]
		all = append(all, fmt.Errorf("%d frames (%s to %s) %s", len(ids), ids[0], ids[len(ids)-1], fault))
	}
	return errors.Join(all...)
}

// checkWatched returns an error unless the guest has received media of each stream.
func (l *ledger) checkWatched(streams []*stream) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range streams {
		if !slices.ContainsFunc(l.streams[s].frames, func(id frameID) bool { return l.served[id].path != "" }) {
			return fmt.Errorf("no frame of %s", s.name)
		}
	}
	return nil
}

// checkVideos compares the server's replays with the frames that were sent.
func (l *ledger) checkVideos(replays []video) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	var errs []error
	replaysWith := map[frameID][]video{}
	for _, r := range replays {
		if r.Privacy.ID < l.audiences[r.UUID] {
			errs = append(errs, fmt.Errorf("%q (%s) is %s, but was made %s", r.Name, r.UUID, r.Privacy.ID, l.audiences[r.UUID]))
		}
		for _, id := range r.frames {
			replaysWith[id] = append(replaysWith[id], r)
		}
	}
	found := findings{}
	for s, h := range l.streams {
		for _, id := range h.frames {
			l.checkFrame(found, s, id, replaysWith[id])
		}
	}
	return errors.Join(append(errs, found.err())...)
}

func (l *ledger) checkFrame(found findings, s *stream, id frameID, in []video) {
	h, sentAt := l.streams[s], id.sentAt()
	widest := public
	if s.isRoom && h.isBetweenTalks(sentAt) {
		widest = private
	}
	for _, c := range l.choicesFor(s, id) {
		widest = max(widest, c.audience)
	}
	for _, r := range in {
		if r.Privacy.ID < widest {
			found.add(s, id, "should be %s, but are in the %s replay %q (%s)", widest, r.Privacy.ID, r.Name, r.UUID)
		}
	}
	_, nearUnrecorded := h.isUnrecorded(sentAt)
	// On a busy machine, the encoder can stall between stamping a frame and writing it.
	sending := span{from: sentAt, to: l.writtenAt[id]}
	excused := slices.ContainsFunc(h.excused, sending.overlaps)
	mayBeMissing := widest == deleted || nearUnrecorded || excused
	switch {
	case len(in) > 1:
		found.add(s, id, "are in both %q (%s) and %q (%s)", in[0].Name, in[0].UUID, in[1].Name, in[1].UUID)
	case len(in) == 0 && !mayBeMissing:
		found.add(s, id, "are in no replay")
	}
}

// checkHistory checks what has been on the disks, and what the guest has received.
func (l *ledger) checkHistory() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	found := findings{}
	for s, h := range l.streams {
		for _, id := range h.frames {
			unrecorded, _ := h.isUnrecorded(id.sentAt())
			if unrecorded && l.stored[id] != "" {
				found.add(s, id, "belong to an unrecorded talk, but were in %s", l.stored[id])
			}
			l.checkDelivery(found, s, id)
		}
	}
	return found.err()
}

func (l *ledger) checkDelivery(found findings, s *stream, id frameID) {
	got, served := l.served[id]
	if !served {
		return
	}
	for _, c := range l.choicesFor(s, id) {
		// A room's live buffer keeps what the server already had when one of its replays is withdrawn.
		coversRequest := strings.Contains(got.path, c.uuid) || id.sentAt().After(c.at)
		switch {
		case c.audience < private:
		case c.onServer && coversRequest && got.requestedAt.After(c.at):
			found.add(s, id, "reached the guest after the server had made them %s", c.audience)
		case !c.onServer && id.sentAt().After(c.unseenFrom):
			found.add(s, id, "reached the guest through %s, although the board had made them %s before the server saw them", path.Dir(got.path), c.audience)
		}
	}
}

func (l *ledger) summary() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	var sent, unrecorded, withdrawn int
	for s, h := range l.streams {
		for _, id := range h.frames {
			sent++
			inside, _ := h.isUnrecorded(id.sentAt())
			if inside {
				unrecorded++
			}
			if slices.ContainsFunc(l.choicesFor(s, id), func(c choice) bool { return c.audience >= private }) {
				withdrawn++
			}
		}
	}
	return fmt.Sprintf("%d frames were sent, %d stored and %d served; %d were unrecorded and %d withdrawn", sent, len(l.stored), len(l.served), unrecorded, withdrawn)
}
