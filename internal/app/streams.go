package app

import (
	"cmp"
	"context"
	"path/filepath"
	"sync"

	"shoal/cluster/state"
	"shoal/ingest"
	"shoal/ingest/convert"
	"shoal/ingest/ladder"
	"shoal/ingest/limit"
	"shoal/ingest/normalize"
	"shoal/ingest/pipeline"
	"shoal/ingest/station"
	"shoal/internal/admin/admission"
	"shoal/internal/admin/hallcheck"
	"shoal/internal/admin/jobcluster"
	"shoal/internal/admin/restarts"
	"shoal/internal/admin/venue"
	"shoal/internal/catalog/library"
	"shoal/internal/event/calendar"
	"shoal/internal/event/languages"
	"shoal/internal/event/livecaptions"
	"shoal/internal/event/program"
	"shoal/internal/event/talks"
	"shoal/internal/live/audience"
	"shoal/internal/live/breaks"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/broadcast/register"
	"shoal/internal/live/broadcast/remote"
	"shoal/internal/live/capacity"
	"shoal/internal/live/delay"
	"shoal/internal/live/jobs"
	"shoal/internal/live/titles"
	"shoal/internal/media"
	"shoal/internal/network/nodes"
	"shoal/internal/storage/legacytalks"
	"shoal/internal/storage/origin"
	"shoal/internal/storage/replica"
	"shoal/internal/sys/ffmpeg"
	"shoal/internal/sys/health"
	"shoal/internal/web"
	"shoal/relay"
	"shoal/relay/lookup"
	"shoal/relay/peer"
	"shoal/segmenter/recorder"
	"shoal/segmenter/replay"
)

// A node is built in steps, each of which embeds the previous one. Some parts need others that are
// built after them. They reach those through n.later, whose references are set with Bind.

// streams is the build step that holds the live path: the parts that carry media from sources to
// outputs.
type streams struct {
	*storage
	capacity        *capacity.Limiter
	line            *admission.Line
	admission       *admission.Policy
	hallBudget      *hallcheck.BudgetFile
	audience        *audience.Audience // counts viewers
	titles          *titles.Store      // current track titles
	captions        *livecaptions.Service
	calendar        *calendar.Service
	calendarClock   *calendar.Clock
	delays          *delay.Delays
	playLog         *station.PlayLog
	library         *library.Library
	checks          *health.Monitor
	languages       languages.Register
	register        *register.Register // persists streams and broadcasts
	talkHolds       *talks.Holds
	talkStarter     *talks.Starter
	screener        *talks.Screener
	programs        *program.Routes
	legacyTalks     *legacytalks.Service
	recorder        replay.Recorder
	relay           *peer.Relay        // nil on a standalone node
	statusBoard     *nodes.Board       // all nodes' load and health
	lives           *broadcast.Lives   // manages the lifecycle of broadcasts
	closeBroadcasts func()             // idempotent
	controller      *remote.Controller // controls broadcasts on any node
	jobs            *jobs.Supervisor
	converter       *convert.Converter // converts unsupported audio to AAC
	encoders        *ffmpeg.Encoders
	ladder          *ladder.Ladder // transcodes to lower qualities
	pipeline        ingest.Open    // publishes a source that the stations have admitted
	mistakes        limit.Mistakes // encoders with a wrong key or URL
	gate            relay.FullGate // decides who may receive media
	source          relay.Source   // where outputs find a stream and check access to it
}

// newStreams builds the live path, and recovers the broadcasts that were running when the node last
// stopped.
func newStreams(ctx context.Context, s *storage) (*streams, error) {
	recorderMetrics, err := recorder.NewMetrics(s.metrics)
	if err != nil {
		return nil, err
	}
	n := &streams{
		storage: s, library: s.newLibrary(), calendarClock: s.openCalendarClock(),
		converter: convert.New(s.sandbox), encoders: ffmpeg.NewEncoders(s.sandbox, s.log),
	}
	n.checks = health.NewMonitor(n.agent, n.library, web.ProblemTexts("en"))
	n.buildAdmission()
	n.statusBoard = n.newStatusBoard()
	n.later.statusBoard.Bind(n.statusBoard)
	languageStore := languages.NewStore(n.queue, n.settings, n.library)
	n.later.languages.Bind(languageStore)
	n.recorder = replay.Recorder{
		Store: s.store, Replicas: s.replicas, Catalog: s.catalog, Metrics: recorderMetrics, Log: s.log,
		Languages: n.newLanguageRecorder(languageStore),
	}
	n.delays, err = n.newDelays(ctx, languageStore)
	if err != nil {
		return nil, err
	}
	n.later.delays.Bind(n.delays)
	n.talkHolds, err = talks.OpenHolds(n.cfg.Data, n.talks, n.library, n.log)
	if err != nil {
		return nil, err
	}
	n.buildBroadcasts(languageStore)
	if err := n.attachCalendar(ctx); err != nil {
		return nil, err
	}
	n.attachCaptions()
	n.talkStarter = talks.NewStarter(talks.StarterOptions{Store: n.talks, Lives: n.lives, Holds: n.talkHolds})
	n.screener = &talks.Screener{Starter: n.talkStarter, Now: n.cluster.Now, Log: n.log}
	n.programs = n.newPrograms()
	// In a cluster, outputs find streams through the relay, which can pull them from other nodes.
	var playable relay.Lives = n.hub
	if n.relay != nil {
		playable = n.relay
	}
	n.gate = lookup.Gate{Library: n.library}
	n.source = relay.Source{
		Lives: playable,
		Gate:  n.gate,
		Capacity: relay.Capacity{
			ReserveFor: n.admission.Admit,
			Sent:       &n.capacity.Sent,
			OnSent:     n.line.Meter.Count,
			ReserveCPU: n.capacity.ReserveCPU,
		},
		OnViewer: admission.Counter{Audience: n.audience, Crew: n.admission.Crew, Languages: languageStore}.Join,
	}
	if !n.agent.Standalone() {
		// Register these services before Recover, because other nodes may need them to finish their
		// own recovery.
		n.agent.Handle(replica.Service, n.queue.Gated(n.uplink.Handler(n.replicas.Handle)))
		n.agent.Handle(peer.Service, n.queue.Gated(n.relay.Serve))
	}
	n.legacyTalks = n.newLegacyTalks()
	err = n.legacyTalks.ConvertPostponed(ctx)
	if err != nil {
		return nil, err
	}
	if err := n.lives.Recover(ctx); err != nil {
		return nil, err
	}
	n.buildPipeline()
	n.buildControl()
	return n, nil
}

// buildPipeline builds the path from a source to its broadcast, with transcoding.
func (n *streams) buildPipeline() {
	worker := ladder.NewWorker(n.sandbox, n.encoders)
	n.onClose(worker.Close)
	n.agent.Handle(ladder.Service, worker.Serve)
	// Only nodes at this site transcode, so that the source does not cross a slow link between
	// sites.
	n.ladder = ladder.New(ladder.Options{Worker: worker, Peers: n.agent.SitePeers, Open: n.agent.Open})
	n.pipeline = pipeline.New(n.lives, n.ladder, normalize.NewMetrics(n.metrics))
}

// buildControl builds the controller of broadcasts and the supervisor of per-stream jobs.
func (n *streams) buildControl() {
	n.controller = remote.New(n.lives, remote.Options{
		Self: n.agent.ID(), Open: n.agent.Open, Draining: n.agent.RefusesEncoders, Peers: n.agent.OnlinePeers,
		Disk:            func() (int64, bool) { d := n.store.Disk(); return max(0, d.Free-d.Reserve), d.Err == nil },
		DrainRecordings: func(ctx context.Context) error { return n.replicas.Drain(ctx, nil) },
	})
	n.agent.Handle(remote.Service, n.controller.Serve)
	n.jobs = jobs.New(jobs.Options{
		Store: n.settings, Cluster: n.jobCluster(), VenueNodes: n.venue.Boards, Dormant: n.isJobDormant,
		Topology: jobcluster.Topology{Agent: n.agent, Lives: n.lives, Statuses: n.statusBoard, Upgraded: n.upgradedTo(state.CommandSet040)},
		Checks:   n.checks,
		Media:    n.lives,
		Review:   n.review,
		Log:      n.log,
	})
	n.agent.Handle(jobs.Service, n.jobs.Serve)
}

// newLibrary returns the library, in which the outputs look up videos and their access rules.
func (n *database) newLibrary() *library.Library {
	return library.NewWith(n.catalog, n.auth, n.log, library.Options{Attached: n.later.languageAccessRules, Delays: n.later.playsDelayed})
}

// buildAdmission builds the parts that count viewers and decide whether there is room for more.
func (n *streams) buildAdmission() {
	n.line = n.newLine()
	counting := audience.DefaultConfig()
	counting.Line = n.line.Meter
	n.audience = audience.New(counting, n.metrics)
	n.hallBudget = n.openHallBudget()
	n.capacity = capacity.New(capacity.Options{
		Memory: n.cfg.Limits.MemoryBytes(), Uplink: capacity.UplinkBudget(n.cfg.Limits.Uplink, n.siteConfig),
		Line: n.line.Sample,
		Hall: n.hallBudget.BitRate, HallViewers: n.hallViewers,
		Guests: n.guestCount, IsOnAir: n.isOnAir,
		Shed: func(id media.LiveID) bool { return n.later.lives.Get().Shed(id) },
		Hub:  n.hub, Window: n.cfg.Live, Log: n.log, Metrics: n.metrics,
	})
	n.admission = n.newAdmission()
}

// buildBroadcasts builds n.lives together with the titles, the register and the relay, which it uses.
func (n *streams) buildBroadcasts(languageStore *languages.Store) {
	n.playLog = station.NewPlayLog(n.stations, n.catalog, n.later.broadcastStatus, n.cluster.Now, n.log)
	shows := station.Shows{
		Store: n.stations, Catalog: n.catalog, Status: n.later.broadcastStatus, Now: n.cluster.Now,
		Review:       n.review,
		CanOmitMusic: n.upgradedTo(state.CommandSet050),
	}
	n.titles = n.newTitles(shows)
	n.later.titles.Bind(n.titles)
	reg := register.New(n.catalog, n.replicas, register.Options{
		Now: n.cluster.Now, Presenter: n.stations.Login, Shows: shows, OnReplay: n.replaySaved,
		Talks: n.talks, LengthFrom: n.replicas.LengthFrom, Zone: n.later.replayZone, IsClockConfirmed: n.isClockConfirmed,
		HasCalendar: n.later.hasCalendar,
	})
	n.register = reg
	rehearsals := register.Rehearsals{Register: reg, Catalog: n.offline}
	n.languages = languages.Register{
		Rehearsals: rehearsals, Store: languageStore, Open: n.committedSettings, Status: n.later.broadcastStatus,
	}
	if !n.agent.Standalone() {
		n.relay = n.newRelay()
		n.later.relay.Bind(n.relay)
	}
	o := broadcast.Options{
		Config:           n.cfg.Broadcast,
		Hub:              n.hub,
		Claims:           n.claims,
		Recorder:         n.recorder,
		HasMemory:        n.capacity.AdmitStream,
		Register:         n.languages,
		Reservations:     reg,
		HasFallback:      station.HasFallback(n.stations),
		BreakTimeout:     n.languages.BreakTimeout,
		PausedBroadcast:  breaks.PausedBroadcast(n.settings),
		Restarts:         n.newRestarts(),
		NewCutter:        n.newCutter,
		InUnrecordedTalk: n.library.InUnrecordedTalk,
		TalkHolds:        n.talkHolds,
		NextSegment:      n.claims.NextSegment,
		OnAir:            n.sourceWentOnAir,
		Rollovers: &register.Rollovers{
			Register: reg, Catalog: n.catalog, Length: replay.Length(n.settings),
			OnReplay: func(video string) {
				reg.OnReplay(video)
				n.retention.Wake()
			},
		},
		// A stream can be claimed without quorum or a working disk.
		Cluster: n.claims, Provisional: true, Folder: filepath.Join(n.cfg.Data, "cluster"),
		SpareFolder: filepath.Join(n.cfg.Data, "recordings"),
		OnUncommittedEnd: func(ctx context.Context, id media.LiveID, session string) {
			if err := n.offline.BroadcastEnded(ctx, string(id), session); err != nil {
				n.log.Warn("failed to return stream to rehearsal", "video", id, "error", err)
			}
		},
		Log:     n.log,
		Metrics: n.metrics,
	}
	if !n.agent.Standalone() {
		o.Delays = n.delays
		// In a cluster, a stream has a standby node (its "shadow").
		o.Shadows, o.InUse, o.Draining = n.relay, n.relay.Follows, n.agent.RefusesEncoders
		o.SupportsFillers = n.upgradedTo(state.CommandSet030)
		o.AtVenue, o.Queue = n.agent.AtVenue, n.queue
	}
	n.lives = broadcast.New(o)
	n.later.bindLives(n.lives)
	n.closeBroadcasts = sync.OnceFunc(func() {
		ctx, cancel := context.WithTimeout(context.Background(), stopTimeout)
		defer cancel()
		n.lives.Close(ctx)
	})
	n.onClose(n.closeBroadcasts)
}

// sourceWentOnAir starts a stream's safety delay, if it has one, and the features that follow its
// source.
func (n *streams) sourceWentOnAir(s broadcast.Status) {
	if n.relay != nil {
		defer n.relay.StartDelay(s.ID)
	}
	// An interpreter's audio has no thumbnail, titles or play log.
	if s.LanguageOf != "" {
		return
	}
	n.gallery.Want(string(s.ID))
	// Continues means that the source has joined a broadcast that was already open.
	if s.Continues {
		n.titles.Continue(s.ID, s.Session)
	}
	n.titles.Begin(s.ID, s.Session, s.FromRehearsal)
	n.playLog.Connected(s.ID)
}

// newTitles returns the store of the streams' current track titles. n.playLog must be set.
func (n *streams) newTitles(shows station.Shows) *titles.Store {
	return titles.New(titles.Options{
		Self: n.agent.ID(), Peers: n.agent.OnlinePeers, Open: n.agent.Open, Log: n.log, OnSet: n.playLog.TitleSet,
		Delays: n.delays, Program: shows.Program,
		IsWithdrawn: func(s titles.Source) bool {
			return n.origins.Check(context.Background(), origin.OfDetails(s.Video, s.Name, s.Privacy)) != nil
		},
		Paused: func(id media.LiveID) bool { return n.later.lives.Get().IsPaused(id) },
		Owner: func(id media.LiveID) (string, bool) {
			s, ok := n.later.broadcastStatus(id)
			return cmp.Or(s.Node, n.agent.ID()), ok && s.State.IsOpen()
		},
	})
}

func (n *streams) newRestarts() restarts.Node {
	return restarts.Node{
		DataDir:          n.cfg.Data,
		Clock:            n.calendarClock,
		IsClockSimulated: n.opts.IsClockCorrect != nil,
		Cluster:          n.cluster,
		Catalog:          n.catalog,
		Offline:          n.offline,
		Settings:         n.settings,
		Stations:         n.stations,
		Store:            n.store,
		Calendar:         &n.later.calendar,
	}
}

// replaySaved queues a new replay's thumbnail, captions and list of titles.
func (n *streams) replaySaved(video string) {
	n.gallery.Want(video)
	n.playLog.ReplaySaved(video)
	n.later.captions.Get().ReplaySaved()
}

// newRelay returns the relay that pulls streams from other nodes.
func (n *streams) newRelay() *peer.Relay {
	// A stream's owner is the node that ingests it.
	// shadows holds each stream's standby node. The Owners callback rebuilds the map, and the
	// Shadow callback reads it. The router calls both under its own lock, so the map needs none.
	var shadows map[media.LiveID]string
	router := &peer.Router{
		Self: n.agent.ID(), Index: n.queue.Index, Topology: n.statusBoard.Topology,
		Shadow: func(id media.LiveID) string { return shadows[id] },
		Owners: func() map[media.LiveID]string {
			owners := map[media.LiveID]string{}
			shadows = map[media.LiveID]string{}
			for _, s := range n.later.lives.Get().RunningWithLanguages() {
				if s.Node != "" {
					owners[s.ID], shadows[s.ID] = s.Node, s.Shadow
				}
			}
			return owners
		},
		Online: func() (all []peer.Node) {
			online, _ := n.agent.MediaNodes()
			for _, m := range online {
				all = append(all, peer.Node{ID: m.ID, Site: m.Site})
			}
			return all
		},
	}
	return peer.New(peer.Options{
		Self: n.agent.ID(), Network: n.agent, Hub: n.hub, Source: router.Source, Others: router.Others, Delays: n.delays, Uplink: n.uplink,
		WireVersion: func(node string) (int, bool) {
			m, ok := n.agent.MediaNode(node)
			return m.Wire[1], ok // the highest wire protocol version that the node supports
		},
		Barrier: venue.Barrier{Layout: n.venue, Cluster: n.cluster}, Log: n.log, Metrics: n.metrics,
	})
}

func (n *streams) jobCluster() jobcluster.Cluster {
	return jobcluster.Cluster{Agent: n.agent, Lives: n.lives}
}
