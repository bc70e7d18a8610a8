package languages

import (
	"errors"
	"net/http"
	"net/url"
	"time"

	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
)

// A language is an interpreter's audio, carried as a separate stream beside its parent stream. It has
// a private off-air stream ID for rehearsals and breaks, and an on-air ID for guests. A channel is
// one choice in a listener's menu: a language, or the room's own sound. A safety delay makes a node
// play the media later than it was received.

// sourceTimeout is how long a source may send nothing before it counts as absent.
const sourceTimeout = 2 * time.Second

// API serves the setting, the listeners' choices and the interpreters' status.
type API struct {
	Register Register
	Lives    *broadcast.Lives
	// Interrupted reports whether a stream's source is interrupted; see remote.Controller.Interrupted.
	Interrupted func(*broadcast.Status) bool
	// WHEP, Push and Listen are the path prefixes of those outputs. Each is empty if its output is
	// off.
	WHEP, Push, Listen string
	HasWebRTC          func() bool // WHEP and interpreters need it, and it can be turned on at any time
	SoundCards         SoundCards
	// CanRecord reports whether no node can return to a release that takes a recorded language for a quality.
	CanRecord func() bool
}

// Operations implements api.Routes.
func (a API) Operations() []api.Operation {
	return append(a.settingRoutes().Operations(),
		api.Handle(api.Operation{
			ID: "listAudioChannels", Method: "GET", Path: "/lives/{id}/audio", Subject: api.VideoSubject, CORS: true,
			Summary: "List the room's sound and the languages of a stream.",
		}, a.listChannels),
		api.Handle(api.Operation{
			ID: "getInterpreterStatus", Method: "POST", Path: "/interpreter", SkipAuth: true,
			Summary: "Get the stream and language that an interpreter's key belongs to.",
		}, a.getInterpreterStatus),
	)
}

type channelsQuery struct {
	Preview bool `json:"preview" default:"false" doc:"Return the private audio while the stream is off the air, if the user can manage the stream."`
}

type audioChannels struct {
	Name         string         `json:"name" doc:"The stream's name."`
	State        string         `json:"state" enum:"waiting,live,break,ended"`
	BreakMessage string         `json:"breakMessage"`
	Preview      bool           `json:"preview" doc:"Guests cannot hear these channels."`
	Channels     []audioChannel `json:"channels" doc:"The room's sound comes first."`
}

type audioChannel struct {
	Code      string `json:"code" doc:"A language tag, or room."`
	Name      string `json:"name" doc:"Empty unless the owner has named the channel."`
	Stream    string `json:"stream,omitempty" doc:"The ID under which all outputs serve the audio. It changes between broadcasts, and is absent until a source has connected."`
	Speaking  bool   `json:"speaking" doc:"A source is connected."`
	WHEPURL   string `json:"whepUrl,omitempty"`
	PushURL   string `json:"pushUrl,omitempty"`
	ListenURL string `json:"listenUrl,omitempty"`
}

// listChannels lists the audio that a listener can choose: the room's own sound, and each language.
func (a API) listChannels(c *api.Call, q *channelsQuery, _ *api.None) (audioChannels, error) {
	reply := audioChannels{Name: c.Video.Name, State: "ended", Channels: []audioChannel{}}
	if c.Video.Live == nil || c.Video.Remote != nil || c.Video.State == catalog.LiveEnded {
		return reply, nil
	}
	id := c.Video.LiveID()
	snap, err := a.Register.Store.load(c.Context())
	// A language's on-air ID is derived from lastWithheld, the parent's last epoch whose media
	// viewers may no longer get. A new ID thus cuts off the language's old audio too. Under a safety
	// delay, this node's listeners may still be hearing the previous broadcast, and then need the ID
	// that the language had in it.
	_, lastWithheld, streamErr := a.Register.Store.library.Stream(id)
	if s, _ := a.Lives.Get(id); s.PlaysPrevious() {
		lastWithheld, streamErr = a.Register.Store.library.LastWithheldHere(id)
	}
	event, eventErr := a.Register.Catalog.Event(c.Context(), c.Video.UUID)
	if err := errors.Join(err, streamErr, eventErr); err != nil {
		return reply, err
	}
	reply.State, reply.BreakMessage = a.listenerState(id, event)
	// The access rules are those of the stream, or of its rehearsal for a preview.
	rules := c.Video
	reply.Preview = q.Preview && reply.State != "live" && c.CanManage(&c.Video)
	if reply.Preview {
		rules = c.Video.Rehearsal()
	}
	query, err := tokenQuery(c, &rules)
	if err != nil {
		return reply, err
	}
	reply.Channels = append(reply.Channels, a.channel(language{Code: roomCode}, rules.LiveID(), query))
	for _, l := range snap.byParent[id] {
		stream := a.Register.Store.onAirID(l, lastWithheld)
		if reply.Preview {
			stream = l.offAirID()
		}
		// An entry for the room's sound changes the first channel instead of adding one.
		switch {
		case l.Code != roomCode:
			reply.Channels = append(reply.Channels, a.channel(l, stream, query))
		case a.hasSource(stream), reply.State == "break" && a.hasSource(l.offAirID()):
			// The room's sound has a source of its own. That replaces the encoder's audio, which has
			// more latency.
			reply.Channels[0] = a.channel(l, stream, query)
		default:
			reply.Channels[0].Name = l.Name
		}
	}
	return reply, nil
}

// tokenQuery returns the URL query that admits the caller to a video's media, or "" if none is needed.
func tokenQuery(c *api.Call, v *catalog.Video) (string, error) {
	if !auth.NeedsToken(v) {
		return "", nil
	}
	token, _, err := c.MediaToken(v)
	if err != nil {
		return "", err
	}
	return "?" + media.TokenKey + "=" + url.QueryEscape(token), nil
}

// listenerState returns the state of a stream for this node's listeners, who may be behind a safety
// delay.
func (a API) listenerState(id media.LiveID, event catalog.Event) (state, breakMessage string) {
	s, _ := a.Lives.Get(id)
	// Behind a safety delay, the break that counts is the one in the media being played now.
	if p := s.Playout; p != nil {
		event.Paused, event.BreakMessage = p.OnBreak && p.Interrupted, p.BreakMessage
	}
	switch {
	case s.ViewerState() == broadcast.Ended:
		return "ended", ""
	case !s.ViewerState().IsOpen():
		return "waiting", ""
	case event.Paused:
		return "break", event.BreakMessage
	}
	return "live", ""
}

// channel describes a language's stream to a listener. The stream ID and the URLs are set only while
// the stream is open for this node's listeners.
func (a API) channel(l language, stream media.LiveID, query string) audioChannel {
	c := audioChannel{Code: l.Code, Name: l.Name}
	s, _ := a.Lives.Get(stream)
	if !s.ViewerState().IsOpen() {
		return c
	}
	c.Speaking = s.ViewerState() == broadcast.Running
	// Playout is nil without a safety delay. Listeners then hear the source as it is now.
	if s.Playout == nil {
		c.Speaking = a.hasSource(stream)
	}
	urlUnder := func(prefix string) string {
		if prefix == "" {
			return ""
		}
		return prefix + string(stream) + query
	}
	c.Stream, c.WHEPURL, c.PushURL, c.ListenURL = string(stream), urlUnder(a.WHEP), urlUnder(a.Push), urlUnder(a.Listen)
	if !a.HasWebRTC() {
		c.WHEPURL = ""
	}
	return c
}

// hasSource reports whether a stream is being fed on any node.
func (a API) hasSource(id media.LiveID) bool {
	if silence, ok := a.Lives.Feeding(id); ok {
		return silence < sourceTimeout
	}
	s, _ := a.Lives.Get(id)
	if !s.State.IsOpen() || s.Node == "" || a.Lives.IsLocal(id) || !a.Lives.Cluster.Alive(s.Node) {
		return false
	}
	// The stream is open on another node. This node's copy may look interrupted merely because nobody
	// is listening here, so Interrupted is asked as if the copy were running.
	s.State = broadcast.Running
	return !a.Interrupted(&s)
}

// interpreterKey is a request body, so that proxies do not log the key.
type interpreterKey struct {
	Key string `json:"key" rule:"required,line,max=100"`
}

type interpreterStatus struct {
	Stream     string `json:"stream" doc:"The stream's UUID."`
	StreamName string `json:"streamName"`
	Code       string `json:"code"`
	Name       string `json:"name"`
	State      string `json:"state" enum:"waiting,live,break" doc:"Guests hear the interpreter only while this is live."`
	Speaking   bool   `json:"speaking" doc:"A source is connected."`
	Recording  string `json:"recording" enum:"off,standby,on" doc:"With standby, recording starts when the stream, or its next recorded talk, does."`
	WebRTC     bool   `json:"webrtc" doc:"The server accepts a browser's microphone."`
}

// getInterpreterStatus tells the holder of an interpreter's key which stream and language the key is
// for, and whether guests can hear that language now.
func (a API) getInterpreterStatus(c *api.Call, _ *api.None, in *interpreterKey) (reply interpreterStatus, err error) {
	l, ok, err := a.Register.Store.byKey(c.Context(), in.Key)
	var live broadcast.Live // the stream that the interpreter must feed now
	if ok {
		live, err = a.Register.current(c.Context(), l)
	}
	_, refused := errors.AsType[*broadcast.Refusal](err)
	isNotStored := err == nil && !ok
	isUnknownKey := isNotStored || errors.Is(err, broadcast.ErrUnknownKey)
	if refused || isUnknownKey {
		return reply, api.Errorf(http.StatusNotFound, "This link was revoked, or its stream has ended.")
	} else if err != nil {
		return reply, err
	}
	parent, _, err := a.Register.Store.library.Stream(l.parent)
	if err != nil {
		return reply, err
	}
	reply = interpreterStatus{
		Stream: parent.UUID, StreamName: parent.Name, Code: l.Code, Name: l.Name, State: "waiting",
		Speaking: a.hasSource(live.ID), WebRTC: a.HasWebRTC(),
	}
	if live.ID != l.offAirID() {
		reply.State = "live"
	} else if a.Lives.IsPaused(l.parent) {
		reply.State = "break"
	}
	reply.Recording, err = a.recordingState(c, l, &parent, reply.State == "live")
	return reply, err
}
