package app

import (
	"net/http"
	"net/url"
	"strings"
	"time"

	"shoal/federation/rest"
	"shoal/internal/catalog/attendance"
	"shoal/internal/catalog/shortlinks"
	"shoal/internal/network/httpd"
	"shoal/internal/storage/trim"
)

// attachTrim serves the API that trims replays.
func attachTrim(n *Node) error {
	editor := &trim.Editor{Store: n.trims, Catalog: n.catalog, Thumbnails: n.gallery}
	n.mountSetting(rest.Trimming{Editor: editor, Copies: n.copies})
	return nil
}

// attachAttendance records the audience of broadcasts and reports it to their owners.
func attachAttendance(n *Node) error {
	recorder := attendance.New(attendance.Options{
		Proposer: n.cluster, Reader: n.cluster, Sessions: n.catalog.OpenSessions, Leads: n.cluster.Leads, Now: n.cluster.Now, Log: n.log,
		Viewers: func(video string) int { return n.board.Watching(video, n.audience.Count(video, time.Now())) },
	})
	n.mountSetting(rest.AudienceHistory{Recorder: recorder})
	n.serve(untilCanceled("audience history", recorder.Run))
	return nil
}

// mountShortLinks serves short links and their API. Unknown names get the pages' "not found".
func (n *Node) mountShortLinks(pages http.Handler) {
	store := shortlinks.New(n.cluster, n.cluster)
	n.mountSetting(rest.ShortLinks{Store: store})
	n.mux.Handle("GET "+shortlinks.Prefix+"{name...}", httpd.HandlerFunc(func(w http.ResponseWriter, r *http.Request) error {
		// A link at the end of a sentence often takes the punctuation along.
		uuid, err := store.Resolve(r.Context(), strings.TrimRight(r.PathValue("name"), "/.,!)"))
		if err != nil {
			return err
		}
		if uuid == "" {
			pages.ServeHTTP(w, r)
			return nil
		}
		// Browsers keep the fragment, which may hold an access key.
		target := url.URL{Path: "/w/" + uuid, RawQuery: r.URL.RawQuery}
		w.Header().Set("Cache-Control", "no-store")
		http.Redirect(w, r, target.String(), http.StatusFound)
		return nil
	}))
}
