package peertube

import (
	"encoding/json"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/google/uuid"
)

// Fields are the parts of a video that requests set.
type Fields struct {
	Name                  string
	Description           *string
	Tags                  []string
	Language              string
	Licence, Category     int
	CommentsPolicy        int
	Privacy               int // 1 public, 2 unlisted, 3 private, 4 internal, 5 password protected
	VideoPasswords        []string
	ChannelID             int
	OriginallyPublishedAt time.Time
	Filename              string
	LastModified          int64
	PermanentLive         bool
	SaveReplay            bool
}

// The states of a video.
const Published, Transcoding, TranscodingFailed = 1, 2, 7

// Video is an uploaded video or a live stream.
type Video struct {
	Fields
	ID        int
	UUID      string
	State     int
	Size      int64
	Checksum  uint32 // CRC-32
	Thumbnail string
	Captions  map[string]string
	Chapters  []Chapter
	Blocked   bool
	StreamKey string // "" unless it is a live stream
	OnAir     bool   // set by the test

	jobs jobs
}

// Chapter is a section of a video.
type Chapter struct {
	Timecode int
	Title    string
}

// newVideo returns a video with the defaults: private (3), and with comments enabled (1).
func newVideo() *Video {
	return &Video{Fields: Fields{Privacy: 3, CommentsPolicy: 1}, State: Published, UUID: uuid.NewString(), Captions: map[string]string{}}
}

var variationSelector = regexp.MustCompile("[\ufe0e\ufe0f]")

// hasLength checks a text's length in characters, not counting emoji variation selectors.
func hasLength(text string, least, most int) bool {
	n := utf8.RuneCountInString(variationSelector.ReplaceAllString(text, ""))
	return least <= n && n <= most
}

func isLanguage(code string) bool { return len(code) == 2 || code == "pt-PT" }

// valid applies PeerTube's limits on a video's fields. Privacy 5 requires a password.
func (f *Fields) valid() bool {
	validName := hasLength(strings.TrimSpace(f.Name), 3, 120)
	validDescription := f.Description == nil || hasLength(*f.Description, 3, 10_000)
	validTags := len(f.Tags) <= 5 && allHaveLength(f.Tags, 2, 30)
	validLanguage := f.Language == "" || isLanguage(f.Language)
	validPasswords := allHaveLength(f.VideoPasswords, 2, 100)
	validPolicy := f.CommentsPolicy >= 1 && f.CommentsPolicy <= 3
	validPrivacy := f.Privacy >= 1 && f.Privacy <= 4 || f.Privacy == 5 && len(f.VideoPasswords) > 0
	return validName && validDescription && validTags && validLanguage && validPasswords && validPolicy && validPrivacy &&
		f.ChannelID > 0
}

func allHaveLength(texts []string, least, most int) bool {
	return !slices.ContainsFunc(texts, func(text string) bool { return !hasLength(text, least, most) })
}

func (v *Video) reply() object {
	return object{
		"id": v.ID, "uuid": v.UUID, "name": v.Name, "isLive": v.StreamKey != "", "blacklisted": v.Blocked,
		"privacy": object{"id": v.Privacy}, "state": object{"id": v.State},
	}
}

func (s *Server) add(v *Video) (int, any) {
	s.lastID++
	v.ID, v.Blocked = s.lastID, s.state.AutoBlock
	s.state.Videos = append(s.state.Videos, v)
	return 200, object{"video": object{"id": v.ID, "uuid": v.UUID}}
}

func (s *Server) video(id string) *Video {
	for _, v := range s.state.Videos {
		if v.UUID == id {
			return v
		}
	}
	return nil
}

func (x *exchange) page(all []object) (int, any) {
	start, _ := strconv.Atoi(x.FormValue("start"))
	count, _ := strconv.Atoi(x.FormValue("count"))
	if count > 100 {
		return problem(400, "")
	}
	return 200, object{"total": len(all), "data": all[min(start, len(all)):min(start+count, len(all))]}
}

func (s *Server) listVideos(x *exchange) (int, any) {
	all := []object{}
	for _, v := range slices.Backward(s.state.Videos) {
		all = append(all, v.reply())
	}
	return x.page(all)
}

// getSourceOrLive serves two routes whose patterns would conflict.
func (s *Server) getSourceOrLive(x *exchange) (int, any) {
	first, second := x.PathValue("first"), x.PathValue("second")
	if v := s.video(first); v != nil && second == "source" {
		return 200, object{"inputFilename": v.Filename}
	}
	if v := s.video(second); v != nil && first == "live" {
		return 200, object{"rtmpUrl": s.state.RTMP, "rtmpsUrl": nil, "streamKey": v.StreamKey}
	}
	return problem(404, "")
}

// file returns the content of a form's file, or "".
func (x *exchange) file(field, extension string) string {
	x.rewind()
	f, header, err := x.FormFile(field)
	if err != nil {
		return ""
	}
	if !strings.HasSuffix(header.Filename, extension) {
		return ""
	}
	data, _ := io.ReadAll(f)
	return string(data)
}

// change applies an update. A field that is omitted keeps its value, and null clears it.
func (f *Fields) change(body []byte) error {
	var given map[string]any
	if err := json.Unmarshal(body, &given); err != nil {
		return err
	}
	isNull := func(name string) bool {
		value, ok := given[name]
		return ok && value == nil
	}
	if isNull("licence") {
		f.Licence = 0
	}
	if isNull("category") {
		f.Category = 0
	}
	if isNull("language") {
		f.Language = ""
	}
	// Unmarshal would overwrite the array that f shares with the stored video, even if the update is
	// refused.
	f.Tags = slices.Clone(f.Tags)
	f.VideoPasswords = nil // required in every update
	return json.Unmarshal(body, f)
}

// updateVideo replaces a video's thumbnail if the request has one, and otherwise changes its fields.
// A video without chapters gets those that its description lists.
func (s *Server) updateVideo(x *exchange) (int, any) {
	if image := x.file("thumbnailfile", ".jpg"); image != "" {
		isImage := slices.Contains([]string{"image/jpeg", "image/png", "image/webp"}, http.DetectContentType([]byte(image)))
		if !isImage || len(image) > 8<<20 {
			return problem(400, "")
		}
		x.video.Thumbnail = image
		return 204, nil
	}
	changed := x.video.Fields
	err := changed.change(x.body)
	if err != nil {
		return problem(400, "")
	}
	changesLivePrivacy := x.video.OnAir && changed.Privacy != x.video.Privacy
	if !changed.valid() || changesLivePrivacy {
		return problem(400, "")
	}
	if !s.hasChannel(changed.ChannelID) {
		return problem(404, "")
	}
	// PeerTube moves a video's files when it changes between public or unlisted and a more private
	// level.
	movesFile := (changed.Privacy <= 2) != (x.video.Privacy <= 2)
	if movesFile {
		x.video.moveFile()
	}
	x.video.Fields = changed
	if changed.Description != nil && len(x.video.Chapters) == 0 {
		x.video.Chapters = parseChapters(*changed.Description)
	}
	return 204, nil
}

var chapterLine = regexp.MustCompile(`(?m)^(\d+):(\d\d) (.+)$`)

func parseChapters(description string) (chapters []Chapter) {
	for _, match := range chapterLine.FindAllStringSubmatch(description, -1) {
		minutes, _ := strconv.Atoi(match[1])
		seconds, _ := strconv.Atoi(match[2])
		chapters = append(chapters, Chapter{Timecode: 60*minutes + seconds, Title: match[3]})
	}
	return chapters
}

func (s *Server) deleteVideo(x *exchange) (int, any) {
	s.state.Videos = slices.DeleteFunc(s.state.Videos, func(v *Video) bool { return v == x.video })
	return 204, nil
}

func putChapters(x *exchange) (int, any) {
	var body struct{ Chapters []Chapter }
	if json.Unmarshal(x.body, &body) != nil || body.Chapters == nil {
		return problem(400, "")
	}
	for i, c := range body.Chapters {
		isRepeated := slices.ContainsFunc(body.Chapters[:i], func(earlier Chapter) bool { return earlier.Timecode == c.Timecode })
		if !hasLength(c.Title, 1, 100) || isRepeated {
			return problem(400, "")
		}
	}
	x.video.Chapters = body.Chapters
	return 204, nil
}

func changeCaption(x *exchange) (int, any) {
	language, text := x.PathValue("language"), x.file("captionfile", ".vtt")
	switch {
	case !isLanguage(language) || x.Method == "PUT" && !strings.HasPrefix(text, "WEBVTT"):
		return problem(400, "")
	case x.Method == "PUT":
		x.video.Captions[language] = text
	default:
		delete(x.video.Captions, language)
	}
	return 204, nil
}

// createLive creates a live stream. The simulated instance allows no replays, and three streams per
// user.
func (s *Server) createLive(x *exchange) (int, any) {
	v := newVideo()
	v.StreamKey = SecretPrefix + uuid.NewString()
	lives := slices.DeleteFunc(slices.Clone(s.state.Videos), func(v *Video) bool { return v.StreamKey == "" })
	switch {
	case json.Unmarshal(x.body, &v.Fields) != nil || !v.valid():
		return problem(400, "")
	case !s.hasChannel(v.ChannelID):
		return problem(404, "")
	case s.state.RTMP == "":
		return problem(403, "live_not_enabled")
	case v.SaveReplay:
		return problem(403, "live_not_allowing_replay")
	case len(lives) >= 3:
		return problem(403, "max_user_lives_limit_reached")
	}
	return s.add(v)
}
