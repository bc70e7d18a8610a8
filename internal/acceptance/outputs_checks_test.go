//go:build linux

package acceptance

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"shoal/internal/live"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
)

// outputKind is a set of outputs that the withdrawals treat alike.
type outputKind int

const (
	liveEdge     outputKind = 1 << iota // the last seconds of a stream, on any protocol
	rewinding                           // the earlier media of a stream
	viewerMesh                          // what viewers may share
	replayFiles                         // the media of replays
	pagesAndAPI                         // all other routes, and the files that they link to
	shortLinks                          // where a short link leads
	controlLinks                        // what the holder of a control link sees
	restreams                           // the targets of the subject
	fallbacks                           // the targets of another stream that plays the subject
	copies                              // on WebDAV and PeerTube
	followers                           // what a remote instance keeps
	webhooks                            // events that call their video public
	ownArchive                          // what a station's owner can download

	// everywhere leaves out what does not depend on a stream's privacy.
	everywhere = liveEdge | rewinding | viewerMesh | replayFiles | pagesAndAPI | shortLinks | fallbacks | copies | followers | webhooks
)

// A sighting is a mark that an output has shown.
type sighting struct {
	output string // the name of a probe or a route
	kind   outputKind
	mark   mark
}

// sightings holds an example of each sighting, such as a path.
type sightings map[sighting]string

func (all sightings) add(output string, kind outputKind, example string, marks []mark) {
	for _, m := range marks {
		all[sighting{output: output, kind: kind, mark: m}] = example
	}
}

func (all sightings) has(match func(sighting) bool) bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(all)), match)
}

// An outputProbe returns the marks that one output shows now, or has received since the deadline.
type outputProbe struct {
	name string
	kind outputKind
	run  func() []mark
	// isExpected means that the output must show the subject unless it is withdrawn.
	isExpected bool
}

func (p outputProbe) look(into sightings) (sawMark bool) {
	marks := p.run()
	into.add(p.name, p.kind, "", marks)
	return len(marks) > 0
}

// sentProbes returns the probes of what the site sends by itself.
func (s *subject) sentProbes() []outputProbe {
	site := s.site
	return []outputProbe{
		{
			name:       "restream",
			kind:       restreams,
			run:        func() []mark { return site.target.marks(s, s.name, site.deadline) },
			isExpected: s.phase == duringStream,
		},
		{
			name:       "fallback",
			kind:       fallbacks,
			run:        func() []mark { return site.target.marks(s, s.carrier, cmp.Or(site.fallbackDeadline, site.deadline)) },
			isExpected: s.carrier != "",
		},
		{name: "webhook", kind: webhooks, run: func() []mark { return site.webhook.marks(s) }, isExpected: true},
	}
}

// storedProbes returns the probes of what others keep for the site. It takes a while to change that.
func (s *subject) storedProbes() []outputProbe {
	hasReplay := s.phase != duringStream
	return []outputProbe{
		{name: "WebDAV", kind: copies, run: func() []mark { return s.folder.marks(s) }, isExpected: hasReplay},
		{name: "PeerTube", kind: copies, run: func() []mark { return s.account.marks(s) }, isExpected: hasReplay},
		{name: "ActivityPub", kind: followers, run: func() []mark { return s.site.follower.marks(s) }, isExpected: true},
	}
}

func (s *subject) probeClient(n *node.Node, uuid string) *probeClient {
	s.run.owner = s.admin(n)
	s.run.cluster = &cluster{t: s.t, nodes: []*node.Node{n}}
	model := *s.model
	model.uuid = uuid
	return &probeClient{privacyRun: s.run, node: n, video: &model}
}

// playbackProbes adapts mediaProbes to the subject's stream or to one of its replays.
func (s *subject) playbackProbes(n *node.Node, uuid string) (probes []outputProbe) {
	c := s.probeClient(n, uuid)
	isStream := uuid == s.uuid && s.phase != afterStream
	for _, p := range playbackProbes {
		if uuid != s.uuid && !p.replay {
			continue // it has never been on the air
		}
		if p.name == "relay" && n != s.site.public.node {
			continue
		}
		probe := outputProbe{name: p.name, kind: replayFiles, isExpected: p.replay}
		if isStream {
			probe.kind, probe.isExpected = kindOfLiveProbe(p), p.live
		}
		probe.run = func() []mark { return broadcastMarks(p.run(c)) }
		probes = append(probes, probe)
	}
	return probes
}

func kindOfLiveProbe(p mediaProbe) outputKind {
	switch {
	case p.name == "mesh":
		return viewerMesh
	case strings.Contains(p.name, "DVR"), !p.live:
		return rewinding
	}
	return liveEdge
}

// awaitMarks makes sure that no later check passes because its probe is blind.
func (s *subject) awaitMarks() {
	n := s.site.public.node
	probes := slices.Concat(s.sentProbes(), s.storedProbes())
	if !s.phase.isStation() { // mediaProbes need video
		probes = append(probes, s.playbackProbes(n, s.uuid)...)
	}
	for _, p := range probes {
		if p.isExpected {
			s.await("a mark on "+p.name, func() bool { return p.look(s.before) })
		}
	}

	var missing []string
	isComplete := outputPoller.Wait(func() bool {
		s.crawl(n, s.before)
		for _, p := range s.storedProbes() {
			p.look(s.before)
		}
		missing = s.unseenMarks()
		return len(missing) == 0
	})
	if !isComplete {
		s.t.Fatalf("no output shows the %s before the withdrawal", strings.Join(missing, " or the "))
	}
	if s.phase == fromArchive {
		s.awaitEpisodeMarks(n)
	}
	s.forgetAllowedFiles()
}

// unseenMarks returns the marks that a withdrawal is about, but that no output has shown yet.
func (s *subject) unseenMarks() (missing []string) {
	for _, w := range s.withdrawals {
		marks := w.hides
		if s.isInterpreted && s.phase == afterStream && w.covers(replayFiles, earlyVoice) {
			marks = append(slices.Clone(marks), earlyVoice)
		}
		for _, m := range marks {
			if !s.canShowEarly(w, m) {
				continue
			}
			if !s.before.has(func(seen sighting) bool { return seen.mark == m && w.covers(seen.kind, m) }) {
				missing = append(missing, string(m))
			}
		}
	}
	return missing
}

// canShowEarly is false for what does not exist before the withdrawal. The control shows that the
// probes find it.
func (s *subject) canShowEarly(w *withdrawal, m mark) bool {
	if s.phase == duringStream && (m == captionsText || w.from&^(replayFiles|copies) == 0) {
		return false
	}
	return m != laterMedia
}

// forgetAllowedFiles keeps the probes from reporting what the withdrawals leave public.
func (s *subject) forgetAllowedFiles() {
	if slices.ContainsFunc(s.withdrawals, func(w *withdrawal) bool { return w.keepsPlaylists }) {
		s.run.broadcasts[earlyID].epochs = nil
		s.run.broadcasts[earlyID].hasAllEpochs = false
		s.model.recorded = s.run.broadcasts[harmlessID]
	}
	if s.phase == betweenShows {
		s.exempt = s.replays()
		clear(s.oldLinks)
	}
}

// checkHall checks the routes of a board that has no line.
func (s *subject) checkHall() { s.report("in the hall", s.lookAtRoutes(s.site.source.node)) }

func (s *subject) check() {
	seen := s.lookAtRoutes(s.site.public.node)
	for _, p := range s.sentProbes() {
		p.look(seen)
	}
	s.report("", seen)
	if s.isControl() {
		s.awaitLaterMedia(liveEdge, s.playbackProbes(s.site.public.node, s.uuid))
	}
}

// awaitControlReplay shows that a replay made after the withdrawals reaches the outputs, so that
// the other subjects' replays would have done so too.
func (s *subject) awaitControlReplay() {
	if !s.isControl() {
		return
	}
	s.await("later media in a replay", func() bool {
		seen := sightings{}
		for _, replay := range s.replays() {
			for _, p := range s.playbackProbes(s.site.public.node, replay) {
				p.look(seen)
			}
		}
		return seen.has(func(seen sighting) bool { return seen.mark == laterMedia })
	})
	s.awaitLaterMedia(copies, s.storedProbes())
	if s.isInterpreted {
		s.await("the later voice in a replay", func() bool {
			seen := sightings{}
			s.crawl(s.site.public.node, seen)
			return seen.has(func(seen sighting) bool { return seen.mark == laterVoice })
		})
	}
}

// awaitLaterMedia waits until the expected probes of a kind see media, and one of them later media.
func (s *subject) awaitLaterMedia(kind outputKind, probes []outputProbe) {
	s.await("later media on the control's outputs", func() bool {
		return slices.ContainsFunc(probes, func(p outputProbe) bool { return p.kind == kind && slices.Contains(p.run(), laterMedia) })
	})
}

// storeTimeout is how long a copy or a remote instance may keep what was withdrawn.
const storeTimeout = 30 * time.Second

func (s *subject) checkAfterEnd() {
	if s.phase != afterStream {
		s.report("after the end", s.lookAtRoutes(s.site.public.node))
	}

	var seen sightings
	assert.Poller{Timeout: storeTimeout, Interval: time.Second}.Wait(func() bool {
		seen = sightings{}
		for _, p := range s.storedProbes() {
			p.look(seen)
		}
		return !seen.has(s.isLeak)
	})

	if s.hides(webhooks, titleText) {
		time.Sleep(time.Until(s.site.webhook.nextRetry(s)))
	}
	for _, p := range s.sentProbes() {
		p.look(seen)
	}
	s.report("", seen)
}

// awaitLiveBuffer waits until the noted files have left the node's memory, if they may be played live
// but not rewound to. A request by name cannot tell the two apart.
func (s *subject) awaitLiveBuffer() {
	const margin = 10 * time.Second
	if s.phase == duringStream && s.hides(rewinding, earlyMedia) && !s.hides(liveEdge, earlyMedia) {
		time.Sleep(time.Until(s.notedAt.Add(live.DefaultConfig().Window + margin)))
	}
}

func (s *subject) lookAtRoutes(n *node.Node) sightings {
	s.awaitLiveBuffer()
	seen := sightings{}
	if s.affects(replayFiles | pagesAndAPI | shortLinks | controlLinks) {
		s.crawl(n, seen)
	}
	if s.phase == fromArchive {
		s.lookAtArchive(n, seen)
	}
	keepsBuffer := slices.ContainsFunc(s.withdrawals, func(w *withdrawal) bool { return w.keepsBuffer })
	for _, uuid := range append(s.replays(), s.uuid) {
		for _, p := range s.playbackProbes(n, uuid) {
			if keepsBuffer && p.name == "DVR segments" {
				continue // another probe requests the first segment by name
			}
			if s.hides(p.kind, earlyMedia) || s.hides(p.kind, laterMedia) {
				p.look(seen)
			}
		}
	}
	return seen
}

func (s *subject) affects(kinds outputKind) bool {
	return slices.ContainsFunc(s.withdrawals, func(w *withdrawal) bool { return w.from&kinds != 0 })
}

func (s *subject) isLeak(seen sighting) bool { return s.hides(seen.kind, seen.mark) }

// report fails the case for each new leak.
func (s *subject) report(when string, all sightings) {
	s.t.Helper()
	outputs := map[mark][]string{}
	for seen, example := range all {
		leak := seen.output + " " + string(seen.mark)
		if s.isLeak(seen) && !s.reported[leak] {
			s.reported[leak] = true
			outputs[seen.mark] = append(outputs[seen.mark], cmp.Or(example, seen.output))
		}
	}
	for m, names := range outputs {
		slices.Sort(names)
		s.t.Errorf("%s: the %s is on %s", strings.TrimSpace("LEAK "+when), m, strings.Join(names, ", "))
	}
}
