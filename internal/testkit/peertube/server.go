// Package peertube imitates the REST API that a user of PeerTube 8.2.1 sees behind nginx, including
// the behavior that misleads clients. Package tube imitates its federation.
package peertube

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync"
	"time"
)

// The only account. Code is its two-factor code. Its channels have the IDs 1 and 2 at first.
const Username, Email, Password, Code = "organizer", "organizer@example.org", "remote-pass-phrase", "314159"

// State is what a test may read and change through Server.Do.
type State struct {
	TwoFactor    bool
	SingleSignOn bool   // the account logs in through a plugin, so no password is right
	Blocked      bool   // an administrator has blocked the account
	AutoBlock    bool   // new videos await a moderator
	QuotaUsed    bool   // no upload can begin
	Corrupt      bool   // finished uploads are unreadable
	Busy         bool   // new uploads stay in the state Transcoding until the test changes it
	Overloaded   bool   // new videos are published while their smaller resolutions wait; see FinishJobs
	FileUpdates  bool   // a video's file may be replaced
	Channels     []int  // the IDs of the account's channels
	RTMP         string // "" turns live streams off
	// RateWindow, if set, limits the server to 50 requests in each period of this length. It is 10 s
	// on a real server.
	RateWindow time.Duration
	// Fault, if set, chooses what happens to a request.
	Fault func(*http.Request) Fault

	Access, Refresh string             // the OAuth tokens; clear them to let them expire
	Uploads         map[string]*Upload // clear it to imitate a restart
	Videos          []*Video           // oldest first
	Playlists       []*Playlist
	Begun, Created  int   // how many uploads were begun, and how many became a video
	Received        int64 // bytes of chunks
}

// Fault is a failure of the network or the proxy.
type Fault int

// The faults.
const (
	None      Fault = iota
	Cut             // the connection breaks halfway through the request
	LostReply       // the request takes effect, but the connection breaks before the reply
	TooMany         // 429
	ProxyDown       // an HTML page with the status 404
	Damaged         // a chunk arrives with a wrong byte
)

// Server is an http.Handler. It is safe for concurrent use.
type Server struct {
	mux http.ServeMux

	mu            sync.Mutex
	state         State
	lastID        int
	windowStart   time.Time
	requests      int         // since windowStart, for the rate limit
	tokenRequests []time.Time // when tokens were requested
}

type object = map[string]any

// exchange is a request whose body has been read.
type exchange struct {
	*http.Request
	header   http.Header // of the reply
	body     []byte
	chunk    chunk
	video    *Video
	playlist *Playlist
}

type handler func(*exchange) (status int, reply any)

// New returns a Server.
func New(initial State) *Server {
	s := &Server{state: initial}
	s.state.Uploads, s.state.Channels = map[string]*Upload{}, []int{1, 2}
	for pattern, h := range map[string]handler{
		"GET oauth-clients/local": func(*exchange) (int, any) { return 200, object{"client_id": "id", "client_secret": "secret"} },
		"GET config":              s.config,
		"POST videos/{video}/source/replace-resumable":   s.beginReplacement,
		"PUT videos/{video}/source/replace-resumable":    s.continueUpload,
		"DELETE videos/{video}/source/replace-resumable": s.cancelUpload,
		"POST users/token":                                   s.grant,
		"POST users/revoke-token":                            s.revoke,
		"GET users/me":                                       s.me,
		"GET users/me/videos":                                s.listVideos,
		"POST videos/upload-resumable":                       s.beginUpload,
		"PUT videos/upload-resumable":                        s.continueUpload,
		"DELETE videos/upload-resumable":                     s.cancelUpload,
		"GET videos/{video}":                                 func(x *exchange) (int, any) { return 200, x.video.reply() },
		"GET videos/{first}/{second}":                        s.getSourceOrLive,
		"PUT videos/{video}":                                 s.updateVideo,
		"DELETE videos/{video}":                              s.deleteVideo,
		"PUT videos/{video}/chapters":                        putChapters,
		"PUT videos/{video}/captions/{language}":             changeCaption,
		"DELETE videos/{video}/captions/{language}":          changeCaption,
		"POST videos/live":                                   s.createLive,
		"GET video-channels/{name}/video-playlists":          s.listPlaylists,
		"POST video-playlists":                               s.createPlaylist,
		"POST video-playlists/{playlist}/videos":             s.addElement,
		"GET video-channels/{name}":                          s.getChannel,
		"GET video-playlists/{playlist}":                     func(x *exchange) (int, any) { return 200, x.playlist.reply() },
		"PUT video-playlists/{playlist}":                     renamePlaylist,
		"GET video-playlists/{playlist}/videos":              s.listElements,
		"POST video-playlists/{playlist}/videos/reorder":     reorder,
		"DELETE video-playlists/{playlist}/videos/{element}": removeElement,
	} {
		// Insert the prefix of the API between the method and the path.
		s.mux.HandleFunc(strings.Replace(pattern, " ", " /api/v1/", 1), func(w http.ResponseWriter, r *http.Request) { s.serve(w, r, h) })
	}
	return s
}

// Do calls f while no request takes effect.
func (s *Server) Do(f func(*State)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f(&s.state)
}

func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) { s.mux.ServeHTTP(w, r) }

// faultOf counts a request and chooses its fault. The rate limits come first: 50 requests per
// RateWindow, and 15 token requests in 5 minutes.
func (s *Server) faultOf(r *http.Request) Fault {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.windowStart) >= s.state.RateWindow {
		s.windowStart, s.requests = time.Now(), 0
	}
	s.requests++
	s.tokenRequests = slices.DeleteFunc(s.tokenRequests, func(at time.Time) bool { return time.Since(at) > 5*time.Minute })
	switch {
	case s.requests > 50 || len(s.tokenRequests) >= 15 && strings.HasSuffix(r.URL.Path, "/token"):
		return TooMany
	case s.state.Fault != nil:
		return s.state.Fault(r)
	}
	return None
}

// serve handles one request with h, and simulates the fault that faultOf chooses. A chunk is a
// request that carries a part of a resumable upload.
func (s *Server) serve(w http.ResponseWriter, r *http.Request, h handler) {
	fault := s.faultOf(r)
	isChunk := r.Header.Get("Content-Range") != ""
	switch {
	case fault == Cut:
		_, _ = io.CopyN(io.Discard, r.Body, r.ContentLength/2)
		// This panic makes net/http drop the connection without a reply.
		panic(http.ErrAbortHandler)
	case fault == TooMany:
		w.Header().Set("Retry-After", "1")
		http.Error(w, "Too many requests", http.StatusTooManyRequests)
		return
	case fault == ProxyDown:
		http.Error(w, "<html>Not found</html>", http.StatusNotFound)
		return
	case !isChunk && r.ContentLength > bodyLimit(r):
		http.Error(w, "<html>Too large</html>", http.StatusRequestEntityTooLarge)
		return
	}
	x := &exchange{Request: r, header: w.Header()}
	var err error
	if isChunk {
		x.chunk, err = s.readChunk(r, fault == Damaged)
	} else {
		x.body, err = io.ReadAll(r.Body)
	}
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	status, reply := s.apply(x, h)
	if fault == LostReply {
		panic(http.ErrAbortHandler)
	}
	w.WriteHeader(status)
	if reply != nil {
		_ = json.NewEncoder(w).Encode(reply)
	}
}

// bodyLimit returns nginx's limit for a request that is not a chunk.
func bodyLimit(r *http.Request) int64 {
	if strings.HasPrefix(r.URL.Path, "/api/v1/video") { // also playlists and channels
		return 12 << 20
	}
	return 100 << 10
}

func (s *Server) config(*exchange) (int, any) {
	logins := []object{}
	if s.state.SingleSignOn {
		logins = append(logins, object{"authName": "openid-connect"})
	}
	return 200, object{
		"plugin":        object{"registeredExternalAuths": logins},
		"autoBlacklist": object{"videos": object{"ofUsers": object{"enabled": s.state.AutoBlock}}},
		"videoFile":     object{"update": object{"enabled": s.state.FileUpdates}},
		"video":         object{"file": object{"extensions": []string{".mp4", ".ogv", ".webm"}}},
	}
}

// apply checks the login, looks up the video or playlist in the path, and calls the handler.
func (s *Server) apply(x *exchange, h handler) (int, any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	isPublic := slices.Contains([]string{"config", "local", "token"}, path.Base(x.URL.Path))
	isLoggedIn := !s.state.Blocked && x.Header.Get("Authorization") == "Bearer "+s.state.Access
	if !isPublic && !isLoggedIn {
		return problem(401, "invalid_token")
	}
	x.video = s.video(x.PathValue("video"))
	x.playlist = s.playlist(x.PathValue("playlist"))
	isUnknownVideo := x.video == nil && x.PathValue("video") != ""
	isUnknownPlaylist := x.playlist == nil && x.PathValue("playlist") != ""
	if isUnknownVideo || isUnknownPlaylist {
		return problem(404, "")
	}
	return h(x)
}

func problem(status int, code string) (int, any) {
	return status, object{"status": status, "code": code, "detail": fmt.Sprint(http.StatusText(status), " ", code)}
}

// grant issues OAuth tokens for a password or a refresh token.
func (s *Server) grant(x *exchange) (int, any) {
	s.tokenRequests = append(s.tokenRequests, time.Now())
	x.rewind()
	name := x.PostFormValue("username")
	hasCredentials := (name == Username || name == Email) && x.PostFormValue("password") == Password
	code := x.Header.Get("X-Peertube-Otp")
	switch {
	case x.PostFormValue("client_id") != "id" || x.PostFormValue("client_secret") != "secret":
		return problem(400, "invalid_client")
	case x.PostFormValue("grant_type") == "refresh_token":
		if x.PostFormValue("refresh_token") != s.state.Refresh || s.state.Blocked {
			return problem(400, "invalid_grant")
		}
	// The remaining cases concern a login with a password.
	case s.state.SingleSignOn || !hasCredentials:
		return problem(400, "invalid_grant")
	case s.state.Blocked:
		return problem(400, "account_blocked")
	case s.state.TwoFactor && code == "":
		return problem(401, "missing_two_factor")
	case s.state.TwoFactor && code != Code:
		return problem(400, "invalid_two_factor")
	}
	s.state.Access, s.state.Refresh = SecretPrefix+rand.Text(), SecretPrefix+rand.Text()
	return 200, object{"access_token": s.state.Access, "refresh_token": s.state.Refresh}
}

// SecretPrefix starts all tokens and stream keys.
const SecretPrefix = "remotesecret"

// rewind lets the request's form be parsed.
func (x *exchange) rewind() { x.Body = io.NopCloser(strings.NewReader(string(x.body))) }

func (s *Server) revoke(*exchange) (int, any) {
	s.state.Access, s.state.Refresh = "", ""
	return 200, object{"success": true}
}

func channelName(id int) string { return fmt.Sprint("channel_", id) }

func (s *Server) me(*exchange) (int, any) {
	var channels []object
	for _, id := range s.state.Channels {
		channels = append(channels, object{"id": id, "name": channelName(id), "displayName": fmt.Sprintf("Talks <%d>", id)})
	}
	return 200, object{"username": Username, "videoChannels": channels}
}

func (s *Server) hasChannel(id int) bool { return slices.Contains(s.state.Channels, id) }

func (s *Server) getChannel(x *exchange) (int, any) {
	for _, id := range s.state.Channels {
		if channelName(id) == x.PathValue("name") {
			return 200, object{"id": id}
		}
	}
	return problem(404, "")
}
