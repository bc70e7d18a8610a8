package socket

import (
	"context"
	"slices"
	"time"

	"shoal/internal/sys/retry"
)

// Once connected to each other, players exchange segments without the node, and they ask for a
// replay's status only twice a minute. Shoal's player therefore names its video in the socket's URL,
// and the tracker notifies it when that video is withdrawn, which means that it may no longer be shared.
const (
	videoParameter = "video"
	maxVideoLength = 36 // a UUID
	// withdrawnMessage is not part of the WebTorrent protocol. The player's library reports it as a
	// warning, and closes the socket.
	withdrawnMessage = `{"action":"withdrawn"}`

	withdrawalInterval = time.Second
)

// Videos decides which videos may be shared.
type Videos interface {
	// MayShare reports whether viewers may exchange a video. It must answer from memory.
	MayShare(uuid string) bool
}

// watch remembers that a client shares a video. The caller must hold s.mu.
func (s *Server) watch(c *client) {
	if s.Videos == nil || c.video == "" || len(c.video) > maxVideoLength {
		return
	}
	s.sharers[c.video] = append(s.sharers[c.video], c)
	select {
	case s.sharerJoined <- struct{}{}:
	default:
	}
}

// unwatch undoes watch. The caller must hold s.mu.
func (s *Server) unwatch(c *client) {
	rest := slices.DeleteFunc(s.sharers[c.video], func(other *client) bool { return other == c })
	if len(rest) == 0 {
		delete(s.sharers, c.video)
		return
	}
	s.sharers[c.video] = rest
}

func (s *Server) sharedVideos() (all []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for video := range s.sharers {
		all = append(all, video)
	}
	return all
}

// notifyWithdrawals notifies the players whose video may no longer be shared as it was when they
// connected, until ctx ends.
func (s *Server) notifyWithdrawals(ctx context.Context) {
	isBusy := func() bool { return len(s.sharedVideos()) > 0 }
	for range retry.WhileBusy(ctx, withdrawalInterval, isBusy, s.sharerJoined) {
		mode := s.Mode()
		for _, video := range s.sharedVideos() {
			for _, c := range s.takeWithdrawn(video, s.Videos.MayShare(video), mode) {
				c.send([]byte(withdrawnMessage))
			}
		}
	}
}

// takeWithdrawn removes and returns a video's players that must stop sharing it.
func (s *Server) takeWithdrawn(video string, mayShare bool, mode Mode) (withdrawn []*client) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.sharers[video] {
		// c.mode is the tracker's mode when the player connected. A change of mode may forbid the
		// player's connections, unless it is to On, which allows all viewers to connect.
		modeMayForbid := mode != c.mode && mode != On
		if !mayShare || modeMayForbid {
			withdrawn = append(withdrawn, c)
		}
	}
	for _, c := range withdrawn {
		s.unwatch(c)
	}
	return withdrawn
}
