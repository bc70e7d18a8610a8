package peertube

import (
	"encoding/json"
	"slices"
	"strconv"

	"github.com/google/uuid"
)

// Playlist is a list of videos.
type Playlist struct {
	DisplayName    string
	Privacy        int
	VideoChannelID int
	Videos         []Element

	uuid string
}

// Element is a video's place in a playlist. It outlives the video.
type Element struct{ ID, Video int }

// Entries returns the names that a visitor sees in a playlist, which include those of unlisted videos.
func (s *State) Entries(p *Playlist) (names []string) {
	for _, e := range p.Videos {
		switch v := s.videoByID(e.Video); {
		case v == nil:
			names = append(names, "(deleted)")
		case v.Privacy > 2: // neither public (1) nor unlisted (2)
			names = append(names, "(private)")
		default:
			names = append(names, v.Name)
		}
	}
	return names
}

func (s *State) videoByID(id int) *Video {
	for _, v := range s.Videos {
		if v.ID == id {
			return v
		}
	}
	return nil
}

func (s *Server) playlist(id string) *Playlist {
	for _, p := range s.state.Playlists {
		if p.uuid == id {
			return p
		}
	}
	return nil
}

func (p *Playlist) reply() object { return object{"uuid": p.uuid, "displayName": p.DisplayName} }

func (s *Server) listPlaylists(x *exchange) (int, any) {
	if status, reply := s.getChannel(x); status != 200 {
		return status, reply
	}
	all := []object{}
	for _, p := range s.state.Playlists {
		if channelName(p.VideoChannelID) == x.PathValue("name") {
			all = append(all, p.reply())
		}
	}
	return x.page(all)
}

func (s *Server) createPlaylist(x *exchange) (int, any) {
	p := &Playlist{uuid: uuid.NewString()}
	switch {
	// A public playlist (privacy 1) must belong to a channel.
	case json.Unmarshal(x.body, p) != nil, !hasLength(p.DisplayName, 1, 120), p.Privacy == 1 && p.VideoChannelID == 0:
		return problem(400, "")
	case !s.hasChannel(p.VideoChannelID):
		return problem(404, "")
	}
	s.state.Playlists = append(s.state.Playlists, p)
	return 200, object{"videoPlaylist": p.reply()}
}

func renamePlaylist(x *exchange) (int, any) {
	var body struct{ DisplayName string }
	if json.Unmarshal(x.body, &body) != nil || !hasLength(body.DisplayName, 1, 120) {
		return problem(400, "")
	}
	x.playlist.DisplayName = body.DisplayName
	return 204, nil
}

// listElements answers the playlist's owner, who sees private videos too.
func (s *Server) listElements(x *exchange) (int, any) {
	all := []object{}
	for i, e := range x.playlist.Videos {
		// Type 0 is a regular element, and type 1 is one whose video was deleted.
		reply := object{"id": e.ID, "position": i + 1, "type": 1, "video": nil}
		if v := s.state.videoByID(e.Video); v != nil {
			reply["type"], reply["video"] = 0, v.reply()
		}
		all = append(all, reply)
	}
	return x.page(all)
}

// addElement always appends, even a video that the playlist already has.
func (s *Server) addElement(x *exchange) (int, any) {
	var body struct{ VideoID int }
	if json.Unmarshal(x.body, &body) != nil {
		return problem(400, "")
	}
	if s.state.videoByID(body.VideoID) == nil {
		return problem(404, "")
	}
	s.lastID++
	x.playlist.Videos = append(x.playlist.Videos, Element{ID: s.lastID, Video: body.VideoID})
	return 200, object{"videoPlaylistElement": object{"id": s.lastID}}
}

func removeElement(x *exchange) (int, any) {
	i := slices.IndexFunc(x.playlist.Videos, func(e Element) bool { return strconv.Itoa(e.ID) == x.PathValue("element") })
	if i < 0 {
		return problem(404, "")
	}
	x.playlist.Videos = slices.Delete(x.playlist.Videos, i, i+1)
	return 204, nil
}

func reorder(x *exchange) (int, any) {
	var body struct{ StartPosition, InsertAfterPosition int }
	err := json.Unmarshal(x.body, &body)
	if err != nil {
		return problem(400, "")
	}
	// Positions count from 1. Removing the element shifts the later ones down by one.
	all, from, to := x.playlist.Videos, body.StartPosition-1, body.InsertAfterPosition
	if from < 0 || to < 0 || from >= len(all) || to > len(all) {
		return problem(400, "")
	}
	if to > from {
		to--
	}
	moved := all[from]
	x.playlist.Videos = slices.Insert(slices.Delete(all, from, from+1), to, moved)
	return 204, nil
}
