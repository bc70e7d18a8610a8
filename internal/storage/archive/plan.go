package archive

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"time"

	"golang.org/x/text/unicode/norm"

	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/displayname"
	"shoal/internal/event/talks"
	"shoal/internal/media/captions"
	"shoal/internal/sys/filename"
	"shoal/internal/sys/spreadsheet"
)

// indexColumns is the header of videos.csv. Scripts may rely on the order, so add only at the end.
var indexColumns = []string{
	"file", "title", "speakers", "room", "date_utc", "seconds", "privacy", "url", "description", "may_contain_refused_talk",
}

var privacyNames = map[catalog.Privacy]string{
	catalog.Public:            "public",
	catalog.Unlisted:          "unlisted",
	catalog.Private:           "private",
	catalog.Internal:          "internal",
	catalog.PasswordProtected: "password",
}

// plan is the contents of one ZIP file.
type plan struct {
	routes Routes
	call   *api.Call

	title    string
	files    []file
	names    names
	index    [][]string
	included []int64  // video IDs
	missing  []string // titles
	marked   []string // titles
}

// plan lists the files of the ZIP file for the requested videos: each video, its captions and
// finally the index, videos.csv. The ZIP file is named after the first video's channel.
func (r Routes) plan(c *api.Call, q *archiveQuery) (*plan, error) {
	videos, err := q.load(c)
	if err != nil {
		return nil, err
	}
	p := &plan{routes: r, call: c, title: displayname.Channel(videos[0].Channel, "Videos"), names: names{}, index: [][]string{indexColumns}}
	for _, v := range videos {
		add := p.addVideo
		if v.MayContainRefusedTalk {
			p.marked = append(p.marked, v.Name)
			if !q.IncludeMarked {
				add = p.leaveOut
			}
		}
		if err := add(v); err != nil {
			return nil, err
		}
	}
	var index bytes.Buffer
	if err := spreadsheet.NewWriter(&index).WriteAll(p.index); err != nil {
		return nil, err
	}
	return p, p.addText("videos.csv", c.Now, func() ([]byte, error) { return index.Bytes(), nil })
}

// addVideo adds a video, its captions and its row of the index. An unavailable video is listed in
// p.missing instead, which is no error.
func (p *plan) addVideo(v *catalog.Video) error {
	ctx := p.call.Context()
	f, err := p.mp4File(v.UUID)
	if err != nil {
		p.routes.Log.Debug("video is not available for a ZIP download", "video", v.UUID, "error", err)
		p.missing = append(p.missing, v.Name)
		// The lookup also fails if the request was canceled. Only that is returned as an error.
		return ctx.Err()
	}
	details, err := p.details(v)
	if err != nil {
		return err
	}
	stem := p.names.add(fileTitle(v))
	f.name, f.modified = stem+extension(v), details.Date
	p.files = append(p.files, f)
	p.included = append(p.included, v.ID)
	p.addRow(f.name, v, details)
	return p.addCaptions(v, stem, details.Date)
}

// leaveOut adds only a video's row of the index, without a file.
func (p *plan) leaveOut(v *catalog.Video) error {
	details, err := p.details(v)
	if err == nil {
		p.addRow("", v, details)
	}
	return err
}

// details returns those of a conference talk, or else the video's own description and date.
func (p *plan) details(v *catalog.Video) (*talks.Details, error) {
	details, err := p.routes.Talks.Details(p.call.Context(), v)
	if details == nil {
		details = &talks.Details{Abstract: v.Description, Date: v.Created}
		if !v.Published.IsZero() {
			details.Date = v.Published
		}
	}
	return details, err
}

func (p *plan) addRow(file string, v *catalog.Video, details *talks.Details) {
	marked := ""
	if v.MayContainRefusedTalk {
		marked = "yes"
	}
	p.index = append(p.index, []string{
		spreadsheet.Text(file),
		spreadsheet.Text(v.Name),
		spreadsheet.Text(details.Speakers),
		spreadsheet.Text(details.Room),
		details.Date.UTC().Format(time.DateTime),
		fmt.Sprintf("%.0f", v.Duration.Seconds()),
		privacyNames[v.Privacy],
		p.call.Origin.String() + "/w/" + v.UUID,
		spreadsheet.Text(details.Abstract),
		marked,
	})
}

// addCaptions names the files so that players find them beside the video.
func (p *plan) addCaptions(v *catalog.Video, stem string, date time.Time) error {
	tracks, err := p.call.Server.Catalog.Captions(p.call.Context(), v.UUID)
	if err != nil {
		return err
	}
	languages := names{}
	for _, track := range tracks {
		name := stem + "." + languages.add(track.Language) + ".vtt"
		err := p.addText(name, date, func() ([]byte, error) { return p.readCaptions(v, track.Language) })
		if err != nil {
			return err
		}
	}
	return nil
}

// readCaptions returns a WebVTT track whose times match the video as it is trimmed now.
func (p *plan) readCaptions(v *catalog.Video, language string) ([]byte, error) {
	ctx := p.call.Context()
	packed, err := p.call.Server.Catalog.Caption(ctx, v.UUID, language)
	if err != nil {
		return nil, err
	}
	text, err := captions.Decompress(packed)
	if err != nil {
		return text, err
	}
	if len(v.Recordings) == 0 {
		return text, nil
	}
	trim, err := p.routes.Trims.Get(ctx, v.Recordings[0].Session)
	return trim.Captions(text), err
}

// addText calls read once for the size and again for the contents, so that only one file is in
// memory at a time.
func (p *plan) addText(name string, modified time.Time, read func() ([]byte, error)) error {
	text, err := read()
	if err != nil {
		return err
	}
	write := func(w io.Writer) error {
		text, err := read()
		if err == nil {
			_, err = w.Write(text)
		}
		return err
	}
	p.files = append(p.files, file{name: name, size: int64(len(text)), modified: modified, write: write})
	return nil
}

// names is a set of file names, as Windows and macOS compare them.
type names map[string]bool

// add returns a safe name for a title that differs from all earlier ones. It does not begin like a
// command's option or a spreadsheet's formula.
func (n names) add(title string) string {
	base := filename.Safe(norm.NFC.String(title))
	if strings.ContainsAny(base[:1], "-=+@") {
		base = "_" + base
	}
	name := base
	for i := 2; n[strings.ToUpper(name)]; i++ {
		name = fmt.Sprintf("%s (%d)", base, i)
	}
	n[strings.ToUpper(name)] = true
	return name
}
