package web

import (
	"net/http"
	"strconv"
)

// Playlist is the kind of a playlist's page and embed.
const Playlist Kind = "playlist"

// playlistBlock is the number of consecutive playlist entries that one embed page can play. The
// page's Content-Security-Policy allows the remote media of those entries only. It must equal the
// constant "block" in ui/embed/sequence.ts.
const playlistBlock = 100

// playlistPage serves a playlist's page or embed. Whether the playlist exists depends on the user,
// so the page's script checks that through the API.
func (h *Handler) playlistPage(name string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		ref := r.PathValue("ref")
		if name == "embed" {
			h.allowFraming(w.Header(), r)
		}
		if name == "embed" && h.opts.Playlists != nil {
			// A missing or invalid position means the start.
			position, _ := strconv.Atoi(r.URL.Query().Get("playlistPosition"))
			// Positions count from 1. Find the index at which the position's block begins.
			start := (max(position, 1) - 1) / playlistBlock * playlistBlock
			h.allowMedia(w, r, h.opts.Playlists.SharedVideos(r.Context(), ref, start, playlistBlock)...)
		}
		if h.opts.Metadata != nil {
			if head := h.opts.Metadata(r, Playlist, ref); head != "" {
				h.sendCustomized(w, r, h.localizedPage(w, r, name), h.customize(r, head), nil, http.StatusOK)
				return
			}
		}
		h.servePage(w, r, name, http.StatusOK)
	}
}
