package icecast

import (
	"cmp"
	"context"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"strings"

	"shoal/ingest/limit"
	"shoal/internal/media"
	"shoal/internal/media/charset"
)

const (
	metadataPath = "/admin/metadata"
	maxFormSize  = 16 << 10

	metadataUpdated = "<?xml version=\"1.0\"?>\n" +
		"<iceresponse><message>Metadata update successful</message><return>1</return></iceresponse>\n"
)

// serveMetadata sets the title of the stream identified by the request's password.
func (s *Server) serveMetadata(w http.ResponseWriter, r *http.Request, body io.Reader, peer *limit.Peer) {
	key := streamKey(r)
	if key == "" {
		requestPassword(w)
		return
	}
	var id media.LiveID
	if err := peer.Verify(r.Context(), func(ctx context.Context) (err error) {
		id, err = s.opts.Lookup(ctx, key)
		return err
	}); err != nil {
		refuse(w, err)
		return
	}
	form := r.URL.RawQuery
	if size, _ := strconv.Atoi(r.Header.Get("Content-Length")); r.Method == http.MethodPost && size > 0 {
		if size > maxFormSize {
			http.Error(w, "the form is larger than 16 KiB", http.StatusRequestEntityTooLarge)
			return
		}
		b := make([]byte, size)
		if _, err := io.ReadFull(body, b); err != nil {
			http.Error(w, "the form is incomplete", http.StatusBadRequest)
			return
		}
		form += "&" + string(b)
	}
	switch title, ok := parseTitle(form); {
	case !ok:
		http.Error(w, "missing parameter: send mode=updinfo with song, or with artist and title", http.StatusBadRequest)
	case !s.opts.SetTitle(id, title):
		http.Error(w, "the stream is not live", http.StatusBadRequest)
	default:
		w.Header().Set("Content-Type", "text/xml; charset=utf-8")
		_, _ = io.WriteString(w, metadataUpdated)
	}
}

var formEscape = regexp.MustCompile(`\+|%[[:xdigit:]]{2}`)

// parseTitle returns the title in a metadata form, and whether the form sets one. Unlike
// url.ParseQuery, it keeps the values in which a client left a ";" or "%" unescaped.
func parseTitle(form string) (title string, ok bool) {
	values := map[string]string{}
	for pair := range strings.SplitSeq(form, "&") {
		name, value, _ := strings.Cut(pair, "=")
		values[name] = formEscape.ReplaceAllStringFunc(value, func(escape string) string {
			if escape == "+" {
				return " "
			}
			b, _ := strconv.ParseUint(escape[1:], 16, 8)
			return string([]byte{byte(b)})
		})
	}
	_, hasSong := values["song"]
	text := func(name string) string { return charset.DecodeDeclared([]byte(values[name]), values["charset"]) }
	title = cmp.Or(text("song"), joinTitle(text("artist"), text("title")))
	return title, values["mode"] == "updinfo" && (hasSong || title != "")
}

func joinTitle(artist, title string) string {
	if artist == "" || title == "" {
		return artist + title
	}
	return artist + " - " + title
}
