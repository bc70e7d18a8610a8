package app_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"shoal/internal/admin/alerts"
	"shoal/internal/admin/streammon"
	"shoal/internal/app"
	"shoal/internal/app/apptest"
	"shoal/internal/catalog"
	"shoal/internal/config"
	"shoal/internal/simulate/encoder"
	"shoal/internal/sys/health"
	"shoal/internal/sys/retry"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/foreign"
	"shoal/internal/testkit/mailserver"
)

// probe uses one grant.
type probe struct {
	// use returns nil if the grant works, or if something is still connected through it.
	use func() error
	// name is the grant's label or stream, if the site has several grants of the kind.
	name string
	// isDisruptive means that use restarts the node, adds one or uses the grant up, so it is called only at the end.
	isDisruptive bool
	// hidesWaiting is set if use cannot show that the grant waits for review, because it needs a
	// source that waits too, or acts by hand.
	hidesWaiting bool
}

func (p probe) await(ctx context.Context, wantWorks bool) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if wantWorks {
		return assert.Await(ctx, "it works", p.use)
	}
	return assert.Await(ctx, "it has ended", func() error {
		if p.use() == nil {
			return errors.New("it works")
		}
		return nil
	})
}

// remoteSite is another server, which has a camera and receives restreams.
type remoteSite struct {
	adminClient
	rtmp, camera string
}

func startRemoteSite(t *testing.T) remoteSite {
	n := apptest.Start(t, apptest.Config(t, "--rtsp", "127.0.0.1:0", "--broadcast.grace", "1s"))
	r := remoteSite{adminClient: logInAsRoot(t, n), rtmp: n.Addr("rtmp").String()}
	r.liftStreamLimits()
	camera, key := r.newPermanentStream(catalog.Public)
	clip, err := encoder.Demo()
	assert.NoError(t, err)
	var running sync.WaitGroup
	p := encoder.Publisher{URL: "rtmp://" + r.rtmp + "/live/" + key, Source: clip.Loop()}
	running.Go(func() { _ = p.Run(t.Context()) })
	t.Cleanup(running.Wait)
	eventually.NoError(r, "the camera", func() error { return r.isLive(camera) })
	r.camera = "rtsp://" + n.Addr("rtsp").String() + "/play/" + camera
	return r
}

func (c adminClient) liftStreamLimits() {
	var settings map[string]json.RawMessage
	c.must("GET", "/settings", "", &settings)
	settings["live"] = []byte(`{"enabled":true,"maxLives":-1,"maxUser":-1,"maxDuration":0,"maxBitRate":0}`)
	body, _ := json.Marshal(settings)
	c.must("PUT", "/settings", string(body), nil)
}

func (c adminClient) newPermanentStream(privacy catalog.Privacy) (uuid, key string) {
	c.Helper()
	var created struct{ Video struct{ UUID string } }
	body := fmt.Sprintf(`{"name":"Room","channelId":1,"privacy":%d,"permanentLive":true,"saveReplay":false}`, privacy)
	c.must("POST", "/../videos/live", body, &created)
	var live struct{ StreamKey string }
	c.must("GET", "/../videos/live/"+created.Video.UUID, "", &live)
	return created.Video.UUID, live.StreamKey
}

func (c adminClient) isLive(stream string) error {
	var video struct {
		State struct{ ID catalog.VideoState }
	}
	if err := c.call("GET", "/../videos/"+stream, "", &video); err != nil || video.State.ID == catalog.Published {
		return err
	}
	return errors.New("the stream is not live")
}

// grantSite is a node with grants of every kind. Its client is that of root, who owns the streams.
type grantSite struct {
	*restoredSite
	flags   []string
	cfg     *config.Config
	remote  remoteSite
	sensors fs.FS     // nil for those of the machine
	author  grantUser // an administrator

	replay   func() string // a public video
	mail     func() *mailserver.Server
	mailLock sync.Mutex
	problem  atomic.Pointer[alerts.Problem] // the node reports it, if set

	ordinary, disruptive []usedGrant
	releases             *receiver // the site with the update manifest
}

func startGrantSite(t *testing.T, remote remoteSite, flags ...string) *grantSite {
	s := &grantSite{restoredSite: &restoredSite{adminClient: adminClient{T: t}}, remote: remote}
	s.releases = s.newReceiver(http.NotFoundHandler())
	s.flags = []string{
		"--http", foreign.FreeAddress(t), "--rtmp", foreign.FreeAddress(t), "--cluster.listen", foreign.FreeAddress(t),
		"--broadcast.grace", "1s", "--federation.private", "[127.0.0.1/32]",
		"--appliance.update-url", s.releases.URL + "/shoal.raucb",
	}
	s.flags = append(s.flags, flags...)
	s.start(apptest.Config(t, s.flags...))
	s.must("PUT", "/setup", `{"instanceName":"Old Mill","replays":true}`, nil)
	s.must("POST", "/backups", "", nil)
	s.liftStreamLimits()
	s.author = s.addUser("author", catalog.Admin)
	s.replay = sync.OnceValue(func() string { return s.recordReplay(s.node) })
	s.mail = sync.OnceValue(s.setUpEmail)
	return s
}

func (s *grantSite) start(cfg *config.Config) {
	s.cfg, s.disk = cfg, filepath.Join(cfg.Data, "recordings")
	s.node = apptest.StartWithOptions(s.T, cfg, app.Options{
		IsClockCorrect: func() bool { return true }, AdjustAlerts: s.adjustAlerts, UpdateKeyring: anyKeyring(), Sensors: s.sensors,
	})
	s.logIn()
}

func (s *grantSite) adjustAlerts(o *alerts.Options) {
	o.EmailInterval = 200 * time.Millisecond
	observe := func(context.Context) ([]health.Result, error) {
		if p := s.problem.Load(); p != nil {
			return []health.Result{streammon.DeadAir.Broken(p.Subject, "").Named(p.Name)}, nil
		}
		return nil, nil
	}
	o.Checks.Add(health.Check{Name: "test", Reasons: []*health.Reason{streammon.DeadAir}, Observe: observe})
}

func (s *grantSite) logIn() { s.adminClient = logInAsRoot(s.T, s.node) }

// restore is like replaceCard, and keeps the node's addresses.
func (s *grantSite) restore(backup string) {
	s.restoreWithoutReview(backup)
	s.confirmReview()
	eventually.NoError(s, "the restored bucket setting", s.applyBucket)
}

func (s *grantSite) restoreWithoutReview(backup string) {
	s.node.Stop()
	cfg := apptest.Config(s.T, s.flags...)
	assert.NoError(s, os.Rename(s.disk, filepath.Join(cfg.Data, "recordings")))
	_, err := app.Restore(s.Context(), cfg, "test", strings.NewReader(backup))
	assert.NoError(s, err)
	s.start(cfg)
}

// applyBucket restarts the node if it does not use the stored bucket yet, and fails until it does.
func (s *grantSite) applyBucket() error {
	var bucket struct{ Pending bool }
	if err := s.call("GET", "/storage/bucket", "", &bucket); err != nil || !bucket.Pending {
		return err
	}
	return errors.Join(errors.New("the node has yet to restart"), s.call("POST", "/storage/bucket/apply", "", nil))
}

func (s *grantSite) guest() adminClient {
	jar, _ := cookiejar.New(nil)
	return adminClient{T: s.T, url: s.url, client: &http.Client{Jar: jar, Transport: s.client.Transport}}
}

// get requests a path outside the API without a login, and fails unless the reply contains a text.
func (s *grantSite) get(path, want string, header ...string) error {
	request, _ := http.NewRequestWithContext(s.Context(), "GET", s.url+path, nil)
	if header != nil {
		request.Header.Set(header[0], header[1])
	}
	response, err := s.guest().client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if response.StatusCode >= 300 || !strings.Contains(string(body), want) {
		return fmt.Errorf("status %d: %s", response.StatusCode, body)
	}
	return err
}

type grantUser struct {
	adminClient
	name, path string
}

func (u grantUser) logIn() error {
	return u.call("POST", "/session", fmt.Sprintf(`{"username":%q,"password":"a long password"}`, u.name), nil)
}

// field is like restoredSite.field.
func (u grantUser) field(name, method, path, body string) string {
	u.Helper()
	return (&restoredSite{adminClient: u.adminClient}).field(name, method, path, body)
}

func (s *grantSite) addUser(name string, role catalog.Role) grantUser {
	id := s.field("id", "POST", "/../users", fmt.Sprintf(`{"username":%q,"password":"a long password","role":%d}`, name, role))
	u := grantUser{adminClient: s.guest(), name: name, path: "/../users/" + id}
	assert.NoError(s, u.logIn())
	return u
}

// addToCrew returns the path of the membership.
func (s *grantSite) addToCrew(channel string, u grantUser) string {
	crew := "/../video-channels/" + channel + "/collaborators/"
	membership := crew + s.field("id", "POST", crew+"invite", fmt.Sprintf(`{"accountHandle":%q}`, u.name))
	u.must("POST", membership+"/accept", "", nil)
	return membership
}

// streamWith creates a public stream, to which the author adds a setting.
func (s *grantSite) streamWith(setting, body string) string {
	s.Helper()
	stream, _ := s.newPermanentStream(catalog.Public)
	s.author.must("PUT", "/lives/"+stream+"/"+setting, body, nil)
	return stream
}

// cameraStream creates a stream that root feeds from the camera.
func (s *grantSite) cameraStream(privacy catalog.Privacy) string {
	stream, _ := s.newPermanentStream(privacy)
	s.must("PUT", "/lives/"+stream+"/pull", fmt.Sprintf(`{"url":%q}`, s.remote.camera), nil)
	return stream
}

// receiver is a web server that counts requests.
type receiver struct {
	*httptest.Server
	requests atomic.Int64
}

func (s *grantSite) newReceiver(h http.Handler) *receiver {
	r := &receiver{}
	r.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		r.requests.Add(1)
		h.ServeHTTP(w, request)
	}))
	s.Cleanup(func() {
		r.CloseClientConnections()
		r.Close()
	})
	return r
}

// grows returns a function that calls trigger, and fails unless a counter then grows.
func grows(ctx context.Context, counter *atomic.Int64, trigger func() error) func() error {
	return func() error {
		before := counter.Load()
		triggerErr := trigger()
		ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
		defer cancel()
		for range retry.Poll(ctx, 20*time.Millisecond) {
			if counter.Load() > before {
				return nil
			}
		}
		return errors.Join(errors.New("nothing was received"), triggerErr)
	}
}

// stayOnAir returns a probe.use that keeps an encoder connected, and reconnects it if necessary.
func stayOnAir(t *testing.T, address, key string) func() error {
	clip, err := encoder.Demo()
	assert.NoError(t, err)
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	var ended chan error
	return func() error {
		if ended != nil && len(ended) == 0 {
			return nil
		}
		accepted, result := make(chan struct{}), make(chan error, 1)
		p := encoder.Publisher{
			URL:      "rtmp://" + address + "/live/" + key,
			Source:   clip.Only(encoder.Audio).Loop(),
			Accepted: func() { close(accepted) },
		}
		running.Go(func() { result <- p.Run(t.Context()) })
		select {
		case <-accepted:
			ended = result
			return nil
		case err := <-result:
			return fmt.Errorf("connect: %w", err)
		}
	}
}
