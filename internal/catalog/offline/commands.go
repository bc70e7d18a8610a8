package offline

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"strings"

	"shoal/cluster/state"
	"shoal/internal/catalog"
)

// subject says what a kind of command changes, and thus what it relies on.
type subject int

const (
	nothing   subject = iota // the command cannot conflict with anything
	newStream                // relies on its user
	stream                   // relies on its user and on the stream's audience
	setting                  // like stream, and relies on the setting's value
	video                    // like stream, for a stream or a replay
	trim                     // relies on the replay's trim
	session                  // a step of a broadcast; see catalog.SessionStep
	unguarded                // changes a video, but cannot widen its audience
)

// rule says how a kind of command is queued.
type rule struct {
	subject subject
	label   string // names a refused change to users; "" if they need not know
	idField string // the field with the video's numeric ID, if it has no UUID

	released    bool // works before eventCommandSet
	automatic   bool // is also proposed without a user
	anyCluster  bool // is also queued with automatic voters
	bulky       bool // may fill only half of the queue
	hasDeadline bool // see basis.InTime
}

// rules lists the commands that can wait for quorum, by their kinds without the version. A batch
// cannot roll back a single command, so none of them may widen an audience and then be refused.
var rules = map[string]rule{
	"moderation.log.note": {released: true, automatic: true, bulky: true},
	"attendance.save":     {automatic: true, bulky: true},
	"stations.plays.add":  {released: true, automatic: true, bulky: true},

	"catalog.live.create": {subject: newStream, label: "new stream", released: true},
	"catalog.live.update": {subject: stream, label: "stream details", released: true},
	"catalog.live.reopen": {subject: video, label: "continued stream", hasDeadline: true},
	"streamconfig.set":    {subject: setting, released: true},
	"shortlinks.add":      {subject: stream, label: "short link", idField: "video", released: true},
	"shortlinks.remove":   {subject: unguarded, label: "short link", idField: "video", released: true},

	"talks.program.save": {subject: stream, label: "program", idField: "stream"},
	"talks.talk.start":   {subject: unguarded, label: "talk", released: true, automatic: true, anyCluster: true},

	"catalog.session.begin":     {subject: session, label: "broadcast", automatic: true},
	"catalog.session.rollover":  {subject: session, label: "broadcast", automatic: true},
	"catalog.session.end":       {subject: session, automatic: true},
	"catalog.session.end-empty": {subject: session, automatic: true},
	"catalog.session.withhold":  {subject: session, automatic: true},
	"stations.episode.set":      {automatic: true},

	"catalog.video.update":    {subject: video, label: "stream details", released: true, automatic: true},
	"catalog.video.delete":    {subject: unguarded},
	"copies.recording.forget": {automatic: true},
	"catalog.caption.put":     {subject: unguarded, label: "captions", automatic: true, bulky: true},
	"catalog.caption.drop":    {subject: unguarded},
	"trim.set":                {subject: trim, label: "trim"},
}

// nameOf returns a command's kind without its version.
func nameOf(c state.Command) string {
	name, _, _ := strings.Cut(c.Kind(), "/")
	return name
}

// errNeedsQuorum refuses a change that cannot wait, such as making a video of the cluster more public.
var errNeedsQuorum = errors.Join(state.ErrUnavailable, state.ErrNoQuorum)

// commandFields are the parts of a command's encoding that say what it changes. A released encoding
// never changes.
type commandFields struct {
	UUID, Session, Name string
	Create, Update      struct{ UUID string }
	// These are a UUID, a numeric ID or a setting's value, depending on the command.
	Stream, Video, Value json.RawMessage
}

// describe fills in the video that an entry's command changes, and the state that it relies on.
func (e *entry) describe(q state.Querier, r rule, user int64) error {
	if r.subject == nothing {
		return nil
	}
	var fields commandFields
	text, err := json.Marshal(e.command)
	if err == nil {
		err = json.Unmarshal(text, &fields)
	}
	if err != nil {
		return err
	}
	if e.Video, err = e.findVideo(q, r, &fields); err != nil {
		return err
	}
	e.ByID, e.Label = r.idField != "", r.label
	name := ""
	if r.subject == setting {
		name = fields.Name
		e.Label, _, _ = strings.Cut(name, "/")
	}
	g, err := readGuard(q, user, e.Video, name)
	if err != nil {
		return err
	}
	isStream := g.Audience != ""
	isAboutStream := r.subject == stream || r.subject == setting
	lacksBasis := e.Basis == nil && r.subject != newStream
	needsStream := isAboutStream || lacksBasis
	if needsStream && !isStream {
		return errNeedsQuorum
	}
	switch r.subject {
	case newStream, stream, video:
		e.Guard = &g
	case setting:
		if !takesOffAir(name, string(fields.Value)) {
			e.Guard = &g
		}
	}
	if e.Basis == nil {
		return nil
	}
	if user == 0 && r.subject != session {
		e.Label = ""
	}
	return e.readBasis(q, r)
}

// takesOffAir reports whether a setting's new value, in JSON, can only take media off the air.
func takesOffAir(name, value string) bool {
	removed := value == "" || value == `""`
	if name == "break" {
		return !removed
	}
	return removed
}

// findVideo returns the UUID of the video that a command changes, or "" if there is none.
func (e *entry) findVideo(q state.Querier, r rule, f *commandFields) (string, error) {
	find := func(query string, arg any) (string, error) {
		return state.One(context.Background(), q, "video", nil, state.ScanColumn[string], query, arg)
	}
	ended, begun := e.sessions()
	switch {
	case r.subject == trim:
		return find(`SELECT v.uuid FROM recording r JOIN video v ON v.id = r.video_id WHERE r.session = ?`, f.Session)
	case r.subject == session && (ended != "" || begun == ""):
		return find(`SELECT v.uuid FROM session s JOIN video v ON v.id = s.video_id WHERE s.uuid = ?`, cmp.Or(ended, f.Session))
	}
	ref := cmp.Or(string(f.Video), string(f.Stream))
	uuid, isUUID := strings.CutPrefix(ref, `"`)
	if ref != "" && !isUUID {
		return find(`SELECT uuid FROM video WHERE id = ?`, ref)
	}
	return cmp.Or(strings.TrimSuffix(uuid, `"`), f.UUID, f.Create.UUID, f.Update.UUID), nil
}

// readBasis fills in the parts of e.Basis that describe the state before the command.
func (e *entry) readBasis(q state.Querier, r rule) error {
	ctx, b := context.Background(), e.Basis
	id, err := videoID(q, e.Video)
	if err != nil {
		return err
	}
	b.New, b.IDField = id >= catalog.FirstProvisionalID, r.idField
	if r.subject == session {
		_, b.Epoch, err = readClaim(q, e.Video)
		return err
	}
	b.Session, err = state.One(ctx, q, "recording", nil, state.ScanColumn[string],
		`SELECT session FROM recording WHERE video_id = ? ORDER BY position LIMIT 1`, id)
	if err != nil || b.Session == "" {
		return err
	}
	switch r.subject {
	case trim:
		b.Trim, err = readTrim(q, b.Session)
	case video:
		var a catalog.Audience
		a, err = catalog.ReadAudience(ctx, q, e.Video, b.Session)
		b.Audience = &a
	}
	return err
}
