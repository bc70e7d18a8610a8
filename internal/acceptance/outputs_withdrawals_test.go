//go:build linux

package acceptance

import (
	"cmp"
	"errors"
	"fmt"
	"image/color"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
)

// A withdrawal is one way in which a user takes content away.
type withdrawal struct {
	name string
	// declarations lists the commands and settings that it tries. See checkCoverage.
	declarations []string
	phases       []phase

	// hides lists the marks that must disappear from the outputs in from.
	hides []mark
	from  outputKind

	prepare func(*subject) // before the broadcast; may be nil
	apply   func(*subject)

	group          string // withdrawals of one group share a subject, to save time
	worksOffline   bool
	isRace         bool
	affectsSite    bool // it needs a site of its own
	stopsStream    bool // nobody clicks Go live afterwards
	keepsPlaylists bool // they may go on listing the broadcast
	keepsBuffer    bool // the rewind playlist may go on listing the live buffer
	duringReview   bool // it follows a restore
}

func (w *withdrawal) subjectName() string { return cmp.Or(w.group, w.name) }

func (w *withdrawal) covers(kind outputKind, m mark) bool {
	if w.from&kind == 0 {
		return false
	}
	// A recorded voice goes with the media that it accompanies.
	media, isVoice := mediaOfVoice[m]
	return slices.Contains(w.hides, m) || isVoice && slices.Contains(w.hides, media)
}

var (
	onlyOnAir      = []phase{duringStream}
	onlyAfterwards = []phase{afterStream}
	bothPhases     = []phase{duringStream, afterStream}

	allMedia   = []mark{earlyMedia, laterMedia, framePicture}
	wholeVideo = append([]mark{titleText, descriptionText, captionsText, commentText}, allMedia...)
)

// recorded is where media must not appear that may be broadcast, but not recorded.
const recorded = rewinding | replayFiles | pagesAndAPI | copies

var allWithdrawals = slices.Concat(
	audienceWithdrawals, broadcastWithdrawals, recordingWithdrawals, languageWithdrawals, archiveWithdrawals, detailWithdrawals,
)

// ownerSends returns an action that sends one request as the subject's owner. A string is JSON.
func ownerSends(method, path string, body any) func(*subject) {
	if text, ok := body.(string); ok {
		body = node.JSON(text)
	}
	return func(s *subject) { s.call(method, path, body, nil) }
}

var makePrivate = ownerSends(http.MethodPut, "/videos/{uuid}", `{"privacy": 3}`)

// deleteSubject deletes the subject's video. While a stream's end waits for quorum or for a slow
// disk, that only makes it private, and the owner repeats it later.
func deleteSubject(s *subject) {
	s.t.Helper()
	err := s.owner.Call(waitContext(s.t), http.MethodDelete, "/api/v1/videos/"+s.uuid, nil, nil)
	s.deletionWaits = err != nil && strings.Contains(err.Error(), "end_not_saved")
	if s.deletionWaits {
		s.t.Log("the deletion must be repeated")
		return
	}
	assert.NoError(s.t, err)
}

func (s *subject) repeatDeletion() {
	s.owner.waitFor("the deletion", func() bool {
		if s.deletionWaits {
			deleteSubject(s)
		}
		return !s.deletionWaits
	})
}

// audienceWithdrawals take a whole video away from guests.
var audienceWithdrawals = []*withdrawal{
	{
		name:         "private",
		declarations: []string{"command catalog.video.update", "command withdrawals.audience.enforce"},
		phases:       bothPhases,
		hides:        wholeVideo,
		from:         everywhere,
		apply:        makePrivate,
		worksOffline: true,
	},
	{
		name:         "password",
		phases:       onlyOnAir,
		hides:        wholeVideo,
		from:         everywhere,
		apply:        ownerSends(http.MethodPut, "/videos/{uuid}", privacyFields(privacyPassword)),
		worksOffline: true,
	},
	{
		name:         "delete",
		declarations: []string{"command catalog.video.delete", "command copies.recording.forget"},
		phases:       bothPhases,
		hides:        wholeVideo,
		from:         everywhere | restreams | controlLinks,
		apply:        deleteSubject,
		worksOffline: true,
	},
	{
		name:         "delete the channel",
		declarations: []string{"command catalog.channel.delete"},
		phases:       onlyAfterwards,
		hides:        append([]mark{playlistText}, wholeVideo...),
		from:         everywhere,
		prepare:      ownerSends(http.MethodPost, "/video-channels", `{"name": "spare", "displayName": "Spare"}`), // a user needs one
		apply:        ownerSends(http.MethodDelete, "/video-channels/concerts", nil),
	},
	{
		name:         "delete the user",
		declarations: []string{"command catalog.user.delete"},
		phases:       onlyAfterwards,
		hides:        append([]mark{playlistText}, wholeVideo...),
		from:         everywhere,
		apply:        deleteOwner,
	},
	{
		name:        "delete the user after a storage limit",
		phases:      onlyAfterwards,
		hides:       []mark{titleText, earlyMedia},
		from:        copies,
		apply:       deleteOwnerAfterLimit,
		affectsSite: true,
	},
	{
		name:        "private without a recording",
		phases:      onlyAfterwards,
		hides:       []mark{titleText, earlyMedia},
		from:        copies,
		apply:       restrictLastCopy,
		affectsSite: true,
	},
	{
		name:         "remove the copies",
		declarations: []string{"command publishing.set"},
		phases:       onlyAfterwards,
		hides:        []mark{titleText, earlyMedia},
		from:         copies,
		apply:        removeCopies,
	},
}

func deleteOwner(s *subject) {
	s.admin(s.site.source.node).mustCall(http.MethodDelete, fmt.Sprint("/api/v1/users/", s.userID), nil, nil)
}

// deleteOwnerAfterLimit first lets a storage limit delete the replay, which leaves its copies.
func deleteOwnerAfterLimit(s *subject) {
	s.owner.editSettings(func(settings map[string]any) { settings["replays"].(map[string]any)["maxBytes"] = 1 })
	s.await("the limit deletes the replay", func() bool {
		return s.owner.Call(waitContext(s.t), http.MethodGet, "/api/v1/videos/"+s.uuid, nil, nil) != nil
	})
	time.Sleep(watchTime) // for the publisher to notice
	if !slices.Contains(s.folder.marks(s), earlyMedia) {
		s.t.Fatal("the limit has deleted the copy too")
	}
	deleteOwner(s)
}

// restrictLastCopy makes a replay private whose recording is lost, and whose owner has no quota in
// which to save the copy.
func restrictLastCopy(s *subject) {
	files, err := filepath.Glob(filepath.Join(s.site.source.node.Data, "recordings", "[^.]*"))
	assert.NoError(s.t, err)
	for _, file := range files {
		assert.NoError(s.t, os.RemoveAll(file))
	}
	s.call(http.MethodPut, fmt.Sprint("/users/", s.userID), map[string]any{"videoQuota": 1}, nil)
	makePrivate(s)
}

func removeCopies(s *subject) {
	for _, destination := range s.publishings {
		destination.act("remove", s.uuid)
	}
}

// endStream accepts the reply that the stream is not live, which its calendar can cause by ending it first.
func endStream(s *subject) {
	err := s.owner.Call(waitContext(s.t), http.MethodPost, "/api/v1/shoal/studio/"+s.uuid+"/end", nil, nil)
	if s.isScheduled && hasStatus(err, http.StatusConflict) {
		return
	}
	assert.NoError(s.t, err)
}

func hasStatus(err error, status int) bool {
	refusal, ok := errors.AsType[*node.StatusError](err)
	return ok && refusal.Status == status
}

// broadcastWithdrawals stop a running stream from reaching some or all outputs.
var broadcastWithdrawals = []*withdrawal{
	{
		name:         "end",
		declarations: []string{"command catalog.event.update"},
		phases:       onlyOnAir,
		hides:        []mark{laterMedia},
		from:         everywhere | restreams,
		apply:        endStream,
		worksOffline: true,
		stopsStream:  true,
	},
	{
		name:         "end a scheduled stream",
		declarations: []string{"setting calendar", "grant calendar"},
		phases:       onlyOnAir,
		hides:        []mark{laterMedia},
		from:         everywhere | restreams,
		prepare:      scheduleAllDay,
		apply:        endStream,
		worksOffline: true,
		stopsStream:  true,
	},
	{
		name:         "break",
		declarations: []string{"setting break"},
		phases:       onlyOnAir,
		hides:        []mark{laterMedia},
		from:         everywhere | restreams,
		apply:        ownerSends(http.MethodPut, "/shoal/lives/{uuid}/break", `{"message": "Back soon"}`),
		worksOffline: true,
		stopsStream:  true,
	},
	{
		name:         "turn off the restream",
		declarations: []string{"command streamconfig.set"},
		phases:       onlyOnAir,
		hides:        allMedia,
		from:         restreams,
		apply:        turnOffRestream,
		worksOffline: true,
		isRace:       true,
	},
	{
		name:         "revoke the waiting restream",
		phases:       onlyOnAir,
		hides:        allMedia,
		from:         restreams,
		apply:        revokeRestream,
		isRace:       true,
		duringReview: true,
	},
	{
		name:         "turn off sharing",
		declarations: []string{"command siteconfig.set"},
		phases:       onlyOnAir,
		hides:        []mark{earlyMedia},
		from:         viewerMesh,
		apply:        func(s *subject) { s.owner.editSettings(func(settings map[string]any) { settings["sharing"] = "off" }) },
		group:        "site settings",
		affectsSite:  true,
	},
}

func scheduleAllDay(s *subject) {
	start := time.Now().UTC().Add(-time.Hour).Format("15:04")
	times := []map[string]any{{"days": []int{1, 2, 3, 4, 5, 6, 7}, "start": start, "end": start}}
	s.call(http.MethodPut, "/shoal/lives/{uuid}/calendar", map[string]any{"timeZone": "UTC", "times": times}, nil)
	s.isScheduled = true
}

// turnOffRestream also makes the stream private, as before a session that must stay in the room.
func turnOffRestream(s *subject) {
	s.owner.saveIdleRestream(s.uuid, true)
	makePrivate(s)
}

// revokeRestream revokes the restream on the Access page, while the stream is on the air.
func revokeRestream(s *subject) {
	h := s.admin(s.site.source.node)
	h.awaitVideo(s.uuid, "on the air", onAir)
	h.awaitRecorded(s.uuid, 2)
	grants := h.listGrants()
	i := slices.IndexFunc(grants, func(g listedGrant) bool { return g.Kind == "restream" && g.Video == s.uuid })
	if i < 0 {
		s.t.Fatalf("the Access page lacks the restream: %+v", grants)
	}
	h.mustCall(http.MethodDelete, "/api/v1/shoal/access/"+grants[i].ID, nil, nil)
}

// recordingWithdrawals take media out of what is kept of a broadcast.
var recordingWithdrawals = []*withdrawal{
	{
		name:           "trim",
		declarations:   []string{"command trim.set"},
		phases:         onlyAfterwards,
		hides:          append([]mark{captionsText}, allMedia...),
		from:           everywhere,
		apply:          trimMarkedPart,
		worksOffline:   true,
		keepsPlaylists: true,
	},
	{
		name:           "split on the timeline",
		declarations:   []string{"command trim.recut"},
		phases:         onlyAfterwards,
		hides:          append([]mark{captionsText}, allMedia...),
		from:           everywhere,
		apply:          splitOffMarkedPart,
		worksOffline:   true,
		keepsPlaylists: true,
	},
	{
		name: "do not record the running talk",
		declarations: []string{
			"setting talks", "command talks.program.edit", "command talks.program.save", "command talks.session.hold",
			"command catalog.session.withhold",
		},
		phases:         onlyOnAir,
		hides:          allMedia,
		from:           recorded,
		prepare:        startRecordedTalk,
		apply:          func(s *subject) { s.saveProgram(s.uuid, s.talk(true)) },
		worksOffline:   true,
		keepsPlaylists: true,
	},
	{
		name:           "do not record the next talk",
		declarations:   []string{"command talks.replays.suspect", "command talks.suspicion.restore"},
		phases:         onlyOnAir,
		hides:          allMedia,
		from:           recorded,
		prepare:        startFirstOfTwoTalks,
		apply:          func(s *subject) { s.saveProgram(s.uuid, s.talk(false), s.secondTalk(true)) },
		worksOffline:   true,
		keepsPlaylists: true,
		keepsBuffer:    true,
	},
	{
		name:         "move an unrecorded talk here",
		declarations: []string{"command talks.talk.start", "command talks.refusals.change"},
		phases:       onlyOnAir,
		hides:        []mark{laterMedia},
		from:         replayFiles | copies,
		apply:        moveUnrecordedTalk,
	},
	{
		// Viewers who have rewound may finish, so this leaves out rewinding.
		name:         "make the replay private",
		declarations: []string{"command catalog.live.update"},
		phases:       onlyOnAir,
		hides:        allMedia,
		from:         replayFiles | copies,
		apply:        ownerSends(http.MethodPut, "/videos/live/{uuid}", `{"replaySettings": {"privacy": 3}}`),
		worksOffline: true,
	},
	{
		name:         "publish only shows",
		declarations: []string{"setting station"},
		phases:       []phase{betweenShows},
		hides:        []mark{earlyMedia},
		from:         replayFiles,
		apply:        publishOnlyShows,
	},
}

func trimMarkedPart(s *subject) {
	start := time.Duration(s.owner.video(s.uuid).Duration)*time.Second - harmlessLength/2
	s.call(http.MethodPut, "/shoal/videos/{uuid}/trim", map[string]any{"start": start.Milliseconds()}, nil)
}

func publishOnlyShows(s *subject) {
	s.call(http.MethodPut, "/shoal/lives/{uuid}/station", map[string]any{"name": s.name, "codec": "aac", "publish": "shows"}, nil)
}

// talk returns the subject's first talk, which is usually its only one.
func (s *subject) talk(doNotRecord bool) map[string]any {
	start := time.Date(2030, 5, 17, 9, 0, 0, 0, time.UTC)
	return map[string]any{
		"id":          "keynote",
		"title":       s.name + " keynote",
		"speakers":    s.word(speakerText),
		"start":       start,
		"end":         start.Add(time.Hour),
		"doNotRecord": doNotRecord,
	}
}

func (s *subject) secondTalk(doNotRecord bool) map[string]any {
	start := s.talk(false)["end"].(time.Time)
	return map[string]any{"id": "panel", "title": "Closed panel", "start": start, "end": start.Add(time.Hour), "doNotRecord": doNotRecord}
}

func (s *subject) saveProgram(room string, talks ...map[string]any) {
	path := "/shoal/lives/" + room + "/talks"
	var program struct{ Revision int64 }
	s.call(http.MethodGet, path, nil, &program)
	s.call(http.MethodPut, path, map[string]any{"revision": program.Revision, "talks": talks}, nil)
}

var startTalk = ownerSends(http.MethodPut, "/shoal/lives/{uuid}/talks/now", `{"talk": "keynote"}`)

func startRecordedTalk(s *subject) {
	s.saveProgram(s.uuid, s.talk(false))
	if s.phase == duringStream && !s.isScheduled { // before Go live, a press is only practice
		s.call(http.MethodPost, "/shoal/studio/{uuid}/release", nil, nil)
	}
	startTalk(s)
}

func startFirstOfTwoTalks(s *subject) {
	startRecordedTalk(s)
	s.saveProgram(s.uuid, s.talk(false), s.secondTalk(false))
}

// moveUnrecordedTalk marks a talk in another room, imports a program that has it in this room, and
// starts it.
func moveUnrecordedTalk(s *subject) {
	other, _ := s.owner.createLive("Workshop", map[string]any{"permanentLive": true})
	s.saveProgram(other.UUID, s.talk(true))
	rooms := []map[string]any{
		{"name": "Workshop", "stream": other.UUID, "talks": []map[string]any{}},
		{"name": "Main hall", "stream": s.uuid, "talks": []map[string]any{s.talk(false)}},
	}
	path := s.expand("/api/v1/shoal/video-channels/concerts/program", s.uuid)
	err := s.owner.Call(waitContext(s.t), http.MethodPost, path, map[string]any{"rooms": rooms, "save": true}, nil)
	if hasStatus(err, http.StatusNotFound) {
		s.saveProgram(s.uuid, s.talk(false)) // in 0.6.0, the browser saved each room by itself
	} else {
		assert.NoError(s.t, err)
	}
	startTalk(s)
}

// detailWithdrawals remove a name or a picture, and leave the video public.
var detailWithdrawals = []*withdrawal{
	{
		name:         "title",
		phases:       bothPhases,
		hides:        []mark{titleText},
		from:         everywhere | controlLinks,
		apply:        editVideo("name", func(s *subject) string { return s.name + " with a guest who has no name" }),
		group:        "remove names",
		worksOffline: true,
	},
	{
		name:         "description",
		phases:       bothPhases,
		hides:        []mark{descriptionText},
		from:         everywhere,
		apply:        editVideo("description", func(*subject) string { return "0:00 Welcome\n0:04 Talk by a guest who has no name" }),
		group:        "remove names",
		worksOffline: true,
	},
	{
		name:         "speaker",
		phases:       onlyOnAir,
		hides:        []mark{speakerText},
		from:         everywhere | controlLinks,
		prepare:      startRecordedTalk,
		apply:        removeSpeaker,
		group:        "remove a speaker",
		worksOffline: true,
	},
	{
		name:         "event name",
		declarations: []string{"command eventname.set"},
		phases:       onlyOnAir,
		hides:        []mark{channelText},
		from:         everywhere,
		prepare:      nameEvent,
		apply:        ownerSends(http.MethodPut, "/shoal/videos/{uuid}/event-name", `{"name": "Days of a sponsor who has no name"}`),
		group:        "remove a speaker",
		worksOffline: true,
	},
	{
		name:         "captions",
		declarations: []string{"command catalog.caption.drop"},
		phases:       onlyAfterwards,
		hides:        []mark{captionsText},
		from:         everywhere,
		apply:        ownerSends(http.MethodDelete, "/videos/{uuid}/captions/fr", nil),
		group:        "remove details",
		worksOffline: true,
	},
	{
		name:         "short link",
		declarations: []string{"command shortlinks.remove"},
		phases:       onlyAfterwards,
		hides:        []mark{titleText},
		from:         shortLinks,
		apply:        ownerSends(http.MethodDelete, "/shoal/videos/{uuid}/links/streamer", nil),
		group:        "remove details",
		worksOffline: true,
	},
	{
		name:         "control link",
		declarations: []string{"setting control", "grant control link"},
		phases:       onlyOnAir,
		hides:        []mark{titleText},
		from:         controlLinks,
		apply:        func(s *subject) { s.owner.replaceControlLink(s.uuid) },
		group:        "remove a speaker",
		worksOffline: true,
	},
	{
		name:    "thumbnail",
		phases:  onlyAfterwards,
		hides:   []mark{posterPicture},
		from:    everywhere,
		prepare: uploadThumbnail(pictureColors[posterPicture]),
		apply:   uploadThumbnail(color.Black),
		group:   "remove details",
	},
	{
		name:         "comment",
		declarations: []string{"command remarks.comment.delete"},
		phases:       onlyAfterwards,
		hides:        []mark{commentText},
		from:         everywhere,
		apply:        ownerSends(http.MethodDelete, "/videos/{uuid}/comments/{comment.id}", nil),
		group:        "remove details",
	},
	{
		name:         "private playlist",
		declarations: []string{"command playlists.change"},
		phases:       onlyAfterwards,
		hides:        []mark{playlistText},
		from:         everywhere,
		apply:        ownerSends(http.MethodPut, "/video-playlists/{playlist}", `{"privacy": 3}`),
		group:        "remove details",
	},
	{
		name:         "deleted playlist",
		declarations: []string{"command playlists.drop"},
		phases:       onlyAfterwards,
		hides:        []mark{playlistText},
		from:         everywhere,
		apply:        ownerSends(http.MethodDelete, "/video-playlists/{playlist}", nil),
		group:        "remove names",
	},
	{
		name:         "channel description",
		declarations: []string{"command catalog.channel.update"},
		phases:       onlyAfterwards,
		hides:        []mark{channelText},
		from:         everywhere,
		prepare:      describe("/video-channels/concerts", channelText),
		apply:        ownerSends(http.MethodPut, "/video-channels/concerts", `{"description": "Concerts and talks"}`),
		group:        "remove details",
	},
	{
		name:         "account description",
		declarations: []string{"command catalog.account.update"},
		phases:       onlyAfterwards,
		hides:        []mark{accountText},
		from:         everywhere,
		prepare:      describe("/users/me", accountText),
		apply:        ownerSends(http.MethodPut, "/users/me", `{"description": "An organizer of events"}`),
		group:        "remove details",
	},
	{
		name:         "podcast address",
		declarations: []string{"command podcasts.set"},
		phases:       onlyAfterwards,
		hides:        []mark{emailText},
		from:         everywhere,
		prepare:      func(s *subject) { s.setPodcastEmail(s.word(emailText) + "@example.org") },
		apply:        func(s *subject) { s.setPodcastEmail("") },
		group:        "remove details",
	},
	{
		name:         "avatar and banner",
		declarations: []string{"command faces.drop"},
		phases:       onlyAfterwards,
		hides:        []mark{avatarPicture},
		from:         everywhere,
		prepare:      uploadChannelImages,
		apply:        deleteChannelImages,
		group:        "remove details",
	},
	{
		name:         "site description",
		declarations: []string{"command catalog.settings.update"},
		phases:       onlyOnAir,
		hides:        []mark{siteText},
		from:         everywhere,
		prepare:      func(s *subject) { s.describeSite("Run by " + s.word(siteText)) },
		apply:        func(s *subject) { s.describeSite("Run by a group of volunteers") },
		group:        "site settings",
		affectsSite:  true,
	},
}

// editVideo returns an action that replaces one of the video's texts. The new texts are longer than
// the old ones, so that their length does not show that something was removed.
func editVideo(field string, text func(*subject) string) func(*subject) {
	return func(s *subject) { s.call(http.MethodPut, "/videos/{uuid}", map[string]any{field: text(s)}, nil) }
}

// nameEvent needs the program that startRecordedTalk has saved.
func nameEvent(s *subject) {
	s.call(http.MethodPut, "/shoal/videos/{uuid}/event-name", map[string]any{"name": "Days of " + s.word(channelText)}, nil)
}

func removeSpeaker(s *subject) {
	talk := s.talk(false)
	talk["speakers"] = "A guest who has no name"
	s.saveProgram(s.uuid, talk)
}

func uploadThumbnail(fill color.Color) func(*subject) {
	return func(s *subject) { s.call(http.MethodPut, "/shoal/videos/{uuid}/poster", markedImage(s.t, fill), nil) }
}

func describe(path string, m mark) func(*subject) {
	return func(s *subject) { s.call(http.MethodPut, path, map[string]any{"description": "By " + s.word(m)}, nil) }
}

func (s *subject) describeSite(text string) {
	s.owner.editSettings(func(settings map[string]any) { settings["description"], settings["short"] = text, text })
}

func (s *subject) setPodcastEmail(address string) {
	s.call(http.MethodPut, "/shoal/video-channels/concerts/podcast", map[string]any{"category": "Music", "ownerEmail": address}, nil)
}

func uploadChannelImages(s *subject) {
	file := markedImage(s.t, pictureColors[avatarPicture])
	s.call(http.MethodPost, "/video-channels/concerts/avatar/pick", node.Files{"avatarfile": file}, nil)
	s.call(http.MethodPost, "/video-channels/concerts/banner/pick", node.Files{"bannerfile": file}, nil)
}

func deleteChannelImages(s *subject) {
	s.call(http.MethodDelete, "/video-channels/concerts/avatar", nil, nil)
	s.call(http.MethodDelete, "/video-channels/concerts/banner", nil, nil)
}
