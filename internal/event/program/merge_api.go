package program

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"shoal/internal/api"
	"shoal/internal/api/schema"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/event/talks"
)

const (
	maxRoomTalks     = 120
	maxImportedRooms = 24
	// maxMergeValues limits the commas and colons in a mergeRequest. A talk has up to 22, with its consent and an answer.
	maxMergeValues = 30 * maxFileTalks
)

type mergeRequest struct {
	Rooms          []fileRoom      `json:"rooms" rule:"required" doc:"All rooms of the file, as readProgram returns them."`
	Answers        []refusalAnswer `json:"answers"`
	ConsentAnswers []consentAnswer `json:"consentAnswers" doc:"Optional. A talk without an answer is saved in doubt."`
	Save           bool            `json:"save" doc:"False for a preview."`

	EventName *string `json:"eventName" rule:"line,max=200" doc:"The name of the event, or empty for none. Omit it to keep the stored name."`
}

type doubtDecision struct {
	Talk    string   `json:"talk" rule:"required,max=64" doc:"The ID of a talk that getTalks lists under doubts."`
	Others  []string `json:"others" rule:"max=120" doc:"The IDs of further talks that get the same answer."`
	Refused bool     `json:"refused" doc:"True marks the talk doNotRecord. False lets it be published; a replay that exists stays private."`
}

// mergeOperation has a handler of its own, because a whole conference exceeds the usual limits of a body.
func (r *Routes) mergeOperation() api.Operation {
	return api.Operation{
		ID:        "mergeProgram",
		Method:    "POST",
		Path:      "/video-channels/{id}/program",
		Summary:   "Merge imported rooms into the programs of a channel's streams. Refusals to be recorded follow their talks.",
		Access:    api.User,
		Subject:   api.ChannelSubject,
		Status:    http.StatusOK,
		Body:      api.TypeOf[mergeRequest](),
		BodyTypes: []string{api.TypeJSON},
		Reply:     api.TypeOf[mergedProgram](),
		ReplyType: api.TypeJSON,
		Run:       r.merge,
	}
}

func (r *Routes) merge(c *api.Call) error {
	if !auth.CanStream(c.Caller(), &c.Channel) && !auth.CanAdminister(c.Caller()) {
		return api.Errorf(http.StatusForbidden, "Only the channel's owner, its crew or an administrator can import its program.")
	}
	if err := throttle(c, r.changes); err != nil {
		return err
	}
	release, err := r.acquireImport()
	if err != nil {
		return err
	}
	defer release()
	request, err := readMergeRequest(c)
	if err != nil {
		return err
	}
	event, err := r.o.Store.Event(c.Context(), c.Channel.ID)
	if err != nil {
		return err
	}
	if !request.Save {
		findStreams(event, request.Rooms)
	}
	streams, err := streamsOf(c, request)
	if err != nil {
		return err
	}
	merged, change := mergeFile(event, request, streams)
	merged.EventName, err = r.storedEventName(c.Context(), c.Channel.ID, change)
	if err != nil {
		return err
	}
	if !request.Save || merged.hasOpenQuestions() {
		return c.Finish(merged)
	}
	for i, room := range merged.Rooms {
		if len(room.Talks) > maxRoomTalks {
			return api.Invalid(fmt.Sprintf("rooms[%d].talks", i), fmt.Sprintf("must not have more than %d talks", maxRoomTalks))
		}
	}
	if err := saveChange(c.Context(), r.o.Store, event, change); err != nil {
		return err
	}
	if err := moveStartTimes(c, event, change); err != nil {
		return err
	}
	if err := r.saveEventName(c.Context(), c.Channel.ID, change, request.EventName); err != nil {
		return err
	}
	merged.Saved = true
	return c.Finish(merged)
}

func readMergeRequest(c *api.Call) (request mergeRequest, err error) {
	if contentType, _, _ := strings.Cut(c.Request.Header.Get("Content-Type"), ";"); contentType != api.TypeJSON {
		return request, c.UnsupportedMediaType()
	}
	data, err := api.ReadAtMost(c.Request.Body, maxFileBytes)
	if err != nil {
		return request, err
	}
	tree, err := schema.FromLargeJSON(data, maxMergeValues)
	if err == nil {
		err = schema.Decode(tree, &request, schema.Mode{Strict: true})
	}
	if err != nil {
		return request, api.ConvertDecodeError(err, "body")
	}
	for _, room := range request.Rooms {
		room.removeUnclearSuffixes()
		if err := normalize(room.Talks); err != nil {
			return request, err
		}
	}
	return request, nil
}

// streamsOf checks the streams of a request's rooms, and returns their video IDs by UUID.
func streamsOf(c *api.Call, request mergeRequest) (map[string]int64, error) {
	streams := map[string]int64{}
	for i, room := range request.Rooms {
		// A preview may include rooms whose streams have yet to be created.
		if room.Skip || room.Stream == "" && !request.Save {
			continue
		}
		field := fmt.Sprintf("rooms[%d].stream", i)
		v, err := c.Server.Catalog.Video(c.Context(), room.Stream)
		switch {
		case catalog.IgnoreNotFound(err) != nil:
			return nil, err
		case err != nil, v.UUID != room.Stream, !v.IsLive, v.Channel.ID != c.Channel.ID, !c.CanHoldKey(&v):
			return nil, api.Invalid(field, "must be the UUID of a stream in this channel")
		case streams[v.UUID] != 0:
			return nil, api.Invalid(field, "is used by another room")
		case len(streams) == maxImportedRooms:
			return nil, api.Invalid("rooms", fmt.Sprintf("must not have more than %d rooms that are imported", maxImportedRooms))
		}
		streams[v.UUID] = v.ID
	}
	return streams, nil
}

// decide stores a person's answer about talks in doubt. If their speakers have refused, they get
// DoNotRecord. Otherwise they may be published.
func (r *Routes) decide(c *api.Call, _ *api.None, body *doubtDecision) (talkList, error) {
	refuses := func(p *snapshot) bool { return body.Refused && !isUnrecorded(p.Talks, body.Talk) }
	if err := r.admitWithdrawal(c, refuses); err != nil {
		return talkList{}, err
	}
	event, err := r.o.Store.Event(c.Context(), c.Video.Channel.ID)
	if err != nil {
		return talkList{}, err
	}
	program, ids := programOf(event, c.Video.UUID), append(body.Others, body.Talk)
	for _, id := range ids {
		if !slices.ContainsFunc(program.Talks, func(t talks.Talk) bool { return t.ID == id }) {
			return talkList{}, api.Invalid("talk", "is not in the program")
		}
	}
	if body.Refused {
		var edited []fileTalk
		for _, t := range program.Talks {
			t.DoNotRecord = t.DoNotRecord || slices.Contains(ids, t.ID)
			edited = append(edited, fileTalk{Talk: t})
		}
		return r.saveEdit(c, program.Revision, edited)
	}
	if err := allowTalks(c.Context(), r.o.Store, event, &c.Video, ids); err != nil {
		return talkList{}, err
	}
	return r.list(c, &viewQuery{Preview: true}, nil)
}

// allowTalks answers the question that talks.Store.OpenDoubts lists for each talk. A talk that is told
// apart from a refusal may then still have an unclear consent.
func allowTalks(ctx context.Context, store *talks.Store, e talks.Event, room *catalog.Video, ids []string) error {
	doubts, err := store.OpenDoubts(ctx, room.ID)
	if err != nil {
		return err
	}
	change := eventChange{allowed: map[roomTalk]bool{}, consented: map[roomTalk]bool{}}
	for _, id := range ids {
		key := roomTalk{room: room.UUID, talk: id}
		change.consented[key] = slices.ContainsFunc(doubts, func(d talks.OpenDoubt) bool { return d.Talk == id && d.UnclearConsent })
		change.allowed[key] = !change.consented[key]
	}
	return saveChange(ctx, store, e, change)
}
