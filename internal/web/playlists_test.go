package web_test

import "net/http"

// boatsUUID is the one playlist that the fake node has, with all that is public. TestPlaylistPages of internal/acceptance changes real ones.
const boatsUUID = "9c3f7a1e-6b52-4d0e-8f5e-2f6a1c0d9e77"

func (a *api) playlistCalls() map[string]func(*call) {
	all := func(c *call) { c.answer(map[string]any{"total": 1, "data": []any{a.boats()}}) }
	const at = "/api/v1/video-playlists/{id}"
	return map[string]func(*call){
		"GET /api/v1/accounts/{name}/video-playlists": all, "GET /api/v1/video-channels/{name}/video-playlists": all,
		"GET /api/v1/search/video-playlists": func(c *call) { c.answer(map[string]any{"total": 0, "data": []any{}}) },
		"GET " + at: func(c *call) {
			if c.r.PathValue("id") != boatsUUID {
				c.refuse(http.StatusNotFound, "playlist_not_found", "There is no such playlist.")
				return
			}
			c.answer(a.boats())
		},
		"GET " + at + "/videos": func(c *call) {
			elements := []map[string]any{{"id": 99, "position": 1, "video": nil}}
			for _, l := range a.lives {
				if published(l) {
					elements = append(elements, map[string]any{"id": len(elements), "position": len(elements) + 1, "video": a.video(l)})
				}
			}
			c.page(len(elements), func(from, to int) any { return elements[from:to] })
		},
	}
}

func (a *api) boats() map[string]any {
	return map[string]any{
		"id": 1, "uuid": boatsUUID, "displayName": "Boats", "description": "What floats.", "privacy": labelled(public), "type": labelled(1), "videosLength": 3,
		"thumbnailPath": "/lazy-static/thumbnails/boats-1.jpg", "ownerAccount": named{"root", "Harbour master"}, "videoChannel": map[string]any{"id": 1, "name": "town", "displayName": "Town channel"},
	}
}
