//go:build linux

package acceptance

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"image/png"
	"io"
	"io/fs"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/bluenviron/gortmplib"
	"github.com/bluenviron/gortmplib/pkg/message"
	"golang.org/x/net/webdav"

	"shoal/federation/actors/actorstest"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/peertube"
	"shoal/internal/testkit/testenv"
)

// restreamReceiver is an RTMP server that keeps the video that it receives.
type restreamReceiver struct {
	url string

	mu     sync.Mutex
	frames map[string][]receivedFrame // by stream key
}

type receivedFrame struct {
	at   time.Time
	data []byte
	// picture is a keyframe with its parameter sets, as an H.264 byte stream. It is empty for other frames.
	picture string
}

func newRestreamReceiver(t *testing.T, listener net.Listener) *restreamReceiver {
	r := &restreamReceiver{url: "rtmp://" + listener.Addr().String() + "/live", frames: map[string][]receivedFrame{}}
	var running sync.WaitGroup
	running.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			running.Go(func() { r.receive(t.Context(), conn) })
		}
	})
	t.Cleanup(func() {
		_ = listener.Close()
		running.Wait()
	})
	return r
}

const annexBStartCode = "\x00\x00\x00\x01"

func (r *restreamReceiver) receive(ctx context.Context, conn net.Conn) {
	defer conn.Close()
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	defer stop()
	session := &gortmplib.ServerConn{RW: conn}
	if session.Initialize() != nil || session.AcceptConn() != nil || session.AcceptAction() != nil {
		return
	}
	key := path.Base(session.URL.Path)
	parameterSets := ""
	for {
		m, err := session.Read()
		if err != nil {
			return
		}
		video, ok := m.(*message.Video)
		if !ok {
			continue
		}
		if config := video.AVCConfig; config != nil {
			parameterSets = annexBStartCode + string(config.SequenceParameterSets[0].NALUnit)
			parameterSets += annexBStartCode + string(config.PictureParameterSets[0].NALUnit)
			continue
		}
		frame := receivedFrame{at: time.Now(), data: video.AU}
		if video.IsKeyFrame && len(video.AU) > 0 {
			frame.picture = parameterSets + withoutSEI(video.AU)
		}
		r.mu.Lock()
		r.frames[key] = append(r.frames[key], frame)
		r.mu.Unlock()
	}
}

// withoutSEI converts an access unit to a byte stream that is the same for the same picture.
func withoutSEI(accessUnit []byte) (stream string) {
	const lengthSize, typeMask, typeSEI = 4, 0x1f, 6
	for len(accessUnit) > lengthSize {
		end := lengthSize + int(binary.BigEndian.Uint32(accessUnit))
		if unit := accessUnit[lengthSize:end]; unit[0]&typeMask != typeSEI {
			stream += annexBStartCode + string(unit)
		}
		accessUnit = accessUnit[end:]
	}
	return stream
}

// marks returns the marks that have arrived with a key since a deadline. Later media counts
// whenever it has arrived.
func (r *restreamReceiver) marks(s *subject, key string, deadline time.Time) (found []mark) {
	r.mu.Lock()
	frames := r.frames[key]
	r.mu.Unlock()
	for _, frame := range frames {
		marks := s.marksIn(frame.data)
		if frame.at.Before(deadline) && !slices.Contains(marks, laterMedia) {
			continue
		}
		found = append(found, marks...)
		if frame.picture != "" {
			found = append(found, decodedMarks(s.t, frame.picture)...)
		}
	}
	slices.Sort(found)
	return slices.Compact(found)
}

// decodedPictures holds the results of decodedMarks, as a func() ([]mark, error) for each picture.
var decodedPictures sync.Map

// decodedMarks returns the marks of the picture in an H.264 byte stream.
func decodedMarks(t *testing.T, stream string) []mark {
	ffmpeg := testenv.Program(t, "ffmpeg")
	decode, _ := decodedPictures.LoadOrStore(stream, sync.OnceValues(func() ([]mark, error) {
		command := exec.Command(ffmpeg, "-v", "error", "-f", "h264", "-i", "-", "-frames:v", "1", "-c:v", "png", "-f", "image2pipe", "-")
		command.Stdin = bytes.NewBufferString(stream)
		file, err := command.Output()
		if err != nil {
			return nil, fmt.Errorf("decode a restreamed keyframe: %w", err)
		}
		picture, err := png.Decode(bytes.NewReader(file))
		if err != nil {
			return nil, err
		}
		return pictureMarks(picture), nil
	}))
	marks, err := decode.(func() ([]mark, error))()
	assert.NoError(t, err)
	return marks
}

// webhookRetryDelay is long enough for the withdrawals to come before the first or second retry.
const webhookRetryDelay = time.Minute

// webhookReceiver refuses every event, so that each is sent again after the withdrawal.
type webhookReceiver struct {
	server *httptest.Server

	mu       sync.Mutex
	attempts []webhookAttempt
}

type webhookAttempt struct {
	at   time.Time
	body []byte
}

func newWebhookReceiver(t *testing.T) *webhookReceiver {
	r := &webhookReceiver{}
	r.server = httptest.NewServer(r)
	t.Cleanup(r.server.Close)
	return r
}

func (r *webhookReceiver) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	body, _ := io.ReadAll(request.Body) // the node may be stopping
	r.mu.Lock()
	r.attempts = append(r.attempts, webhookAttempt{at: time.Now(), body: body})
	r.mu.Unlock()
	w.Header().Set("Retry-After", fmt.Sprint(webhookRetryDelay.Seconds()))
	w.WriteHeader(http.StatusServiceUnavailable)
}

// attemptsFor returns the requests about a subject, oldest first.
func (r *webhookReceiver) attemptsFor(s *subject) []webhookAttempt {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(r.attempts), func(a webhookAttempt) bool { return !bytes.Contains(a.body, []byte(s.name)) })
}

// marks returns the marks in the events since the deadline that a script would announce. The manual
// tells scripts to announce only public videos.
func (r *webhookReceiver) marks(s *subject) (found []mark) {
	for _, attempt := range r.attemptsFor(s) {
		var event struct{ Data struct{ Privacy string } }
		assert.NoError(s.t, json.Unmarshal(attempt.body, &event))
		if attempt.at.After(s.site.deadline) && event.Data.Privacy == "public" {
			found = append(found, s.textMarksIn(attempt.body)...)
		}
	}
	return found
}

// nextRetry returns a time by which a subject's first event has been retried after the deadline,
// unless the node has dropped it.
func (r *webhookReceiver) nextRetry(s *subject) time.Time {
	const margin = 5 * time.Second
	first := r.attemptsFor(s)[0].at
	due := first.Add(webhookRetryDelay)
	if due.Before(s.site.deadline) {
		due = due.Add(webhookRetryDelay)
	}
	return due.Add(margin)
}

// fediverseFollower is a remote instance that follows the site.
type fediverseFollower struct{ *actorstest.Instance }

func newFediverseFollower(t *testing.T) *fediverseFollower {
	return &fediverseFollower{actorstest.New(t)}
}

func (f *fediverseFollower) follow(t *testing.T, n *node.Node, origin string) {
	actor := f.Instance.Instance.ID
	request := actorstest.Signed(t, origin+"/inbox", actor, f.Follow(actor, origin+"/accounts/peertube", "1"), actorstest.Key(), time.Now())
	request.Host, request.URL.Scheme, request.URL.Host = request.URL.Host, "http", n.HTTP
	response, err := guestClient.Do(request)
	assert.NoError(t, err)
	assert.NoError(t, response.Body.Close())
	eventually.True(t, "the site accepts the follower", func() bool { return len(f.Received()) > 0 })
}

// marks returns the marks in the objects that the instance has received, and was not told to delete.
func (f *fediverseFollower) marks(s *subject) (found []mark) {
	objects := map[string][]byte{} // by ID
	for _, body := range f.Received() {
		if !bytes.Contains(body, []byte(s.name)) {
			continue
		}
		var activity struct {
			Type   string
			Object json.RawMessage
		}
		assert.NoError(s.t, json.Unmarshal(body, &activity))
		id := activityObjectID(activity.Object)
		if activity.Type == "Announce" {
			continue // it has only an ID
		}
		if activity.Type != "Delete" {
			objects[id] = body
			continue
		}
		// What refers to an object, such as a video's comments, is deleted with it.
		maps.DeleteFunc(objects, func(_ string, object []byte) bool { return bytes.Contains(object, []byte(id)) })
	}
	for _, object := range objects {
		found = append(found, s.textMarksIn(object)...)
	}
	return found
}

// activityObjectID returns the ID of an object that is embedded or given by its ID.
func activityObjectID(object json.RawMessage) string {
	var embedded struct{ ID string }
	if json.Unmarshal(object, &embedded) != nil {
		_ = json.Unmarshal(object, &embedded.ID)
	}
	return embedded.ID
}

// webDAVFolder is a WebDAV server with one subject's copies.
type webDAVFolder struct {
	server *httptest.Server
	dir    string
}

func newWebDAVFolder(t *testing.T) *webDAVFolder {
	dir := t.TempDir()
	server := httptest.NewServer(&webdav.Handler{FileSystem: webdav.Dir(dir), LockSystem: webdav.NewMemLS()})
	t.Cleanup(server.Close)
	return &webDAVFolder{server: server, dir: dir}
}

func (f *webDAVFolder) login() map[string]any {
	return map[string]any{"kind": "webdav", "url": f.server.URL + "/talks", "username": "crew", "password": "secret"}
}

// marks returns the marks in the names and contents of all files, including hidden ones.
func (f *webDAVFolder) marks(s *subject) (found []mark) {
	err := filepath.WalkDir(f.dir, func(name string, _ fs.DirEntry, _ error) error {
		content, _ := os.ReadFile(name) // it may be a directory, or have moved
		found = slices.Concat(found, s.textMarksIn([]byte(name)), s.marksIn(content))
		return nil
	})
	assert.NoError(s.t, err)
	return found
}

// peerTubeAccount is an imitation of PeerTube with one subject's copies.
type peerTubeAccount struct {
	standIn
	server *httptest.Server

	mu      sync.Mutex
	uploads map[string][]byte // what has arrived, by upload ID
	files   map[uint32][]byte // the same after each chunk, by CRC-32
}

func newPeerTubeAccount(t *testing.T) *peerTubeAccount {
	a := &peerTubeAccount{uploads: map[string][]byte{}, files: map[uint32][]byte{}}
	a.server = httptest.NewUnstartedServer(a)
	a.standIn = standIn{Server: peertube.New(peertube.State{}), url: "http://" + a.server.Listener.Addr().String()}
	a.server.Start()
	t.Cleanup(a.server.Close)
	return a
}

func (a *peerTubeAccount) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return
	}
	var offset int
	_, err = fmt.Sscanf(r.Header.Get("Content-Range"), "bytes %d-", &offset)
	if err == nil {
		a.keepChunk(r.URL.Query().Get("upload_id"), offset, body)
	}
	r.Body = io.NopCloser(bytes.NewReader(body))
	a.Server.ServeHTTP(w, r)
}

// keepChunk stores media, of which the imitation keeps only a checksum.
func (a *peerTubeAccount) keepChunk(upload string, offset int, chunk []byte) {
	a.mu.Lock()
	defer a.mu.Unlock()
	earlier := a.uploads[upload]
	file := slices.Concat(earlier[:min(offset, len(earlier))], chunk)
	a.uploads[upload] = file
	a.files[crc32.ChecksumIEEE(file)] = file
}

func (a *peerTubeAccount) file(checksum uint32) []byte {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.files[checksum]
}

// marks returns the marks in the videos that anyone with a link can watch.
func (a *peerTubeAccount) marks(s *subject) (found []mark) {
	var parts [][]byte
	a.Do(func(state *peertube.State) {
		for _, v := range state.Videos {
			if !privacyLevel(v.Privacy).reaches("link") {
				continue
			}
			texts, _ := json.Marshal([]any{v.Fields, v.Captions, v.Chapters}) // they came from JSON
			parts = append(parts, texts, []byte(v.Thumbnail), a.file(v.Checksum))
		}
	})
	for _, part := range parts {
		found = append(found, s.marksIn(part)...)
	}
	return found
}
