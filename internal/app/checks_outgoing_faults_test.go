package app_test

import (
	"crypto"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"golang.org/x/net/webdav"

	"shoal/internal/admin/alerts"
	"shoal/internal/catalog"
	"shoal/internal/storage/publishing"
	"shoal/internal/sys/health"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/mailserver"
	"shoal/internal/testkit/peertube"
	"shoal/internal/testkit/s3"
)

var outgoingFaults = []fault{
	{check: "schedule", name: "streaming is off", reason: "start_disabled", grants: []string{"calendar"}, arrange: disabledStart},
	{check: "schedule", name: "two starts exceed the limit", reason: "start_over_limit", arrange: startOverLimit},
	{check: "schedule", name: "quota is used up", reason: "start_unrecorded", arrange: startWithoutQuota},
	{check: "backup", name: "folder is not writable", reason: "backup_failed", arrange: unwritableBackups},
	{check: "bucket", name: "bucket denies access", reason: "bucket_failed", grants: []string{"bucket"}, arrange: deniedBucket},
	{
		check: "publishing", name: "server is gone", reason: "account_unreachable",
		grants: []string{"publishing account"}, arrange: unreachableAccount,
	},
	{check: "publication", name: "server fails", reason: "publication_failed", arrange: failingUpload(http.StatusInternalServerError)},
	{check: "publication", name: "server is full", reason: "publication_failed", arrange: failingUpload(http.StatusInsufficientStorage)},
	{check: "publication", name: "copy lacks the end", reason: "copy_incomplete", arrange: incompleteCopy},
	{check: "publication", name: "transcoding fails late", reason: "copy_unplayable", arrange: lateTranscodingFailure},
	{check: "publication", name: "video is trimmed", reason: "copy_hidden", arrange: trimmedCopy},
	{check: "email", name: "mail server is gone", reason: "email_failed", grants: []string{"alert recipient"}, arrange: lostMailServer},
	{check: "updates", name: "manifest is gone", reason: "update_check_failed", grants: []string{"update check"}, arrange: lostManifest},
	{check: "webhooks", name: "receiver refuses", reason: "webhook_failed", grants: []string{"webhook"}, arrange: refusedWebhook},
	{check: "heartbeat", name: "monitor refuses", reason: "heartbeat_failed", grants: []string{"heartbeat"}, arrange: refusedHeartbeat},
}

// refuser is a handler that answers every request with a status while that is not 0.
type refuser struct {
	next   http.Handler
	status atomic.Int32
}

func (h *refuser) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if status := h.status.Load(); status != 0 {
		w.WriteHeader(int(status))
		return
	}
	h.next.ServeHTTP(w, r)
}

// scene calls trigger after each change, as a user would to try the feature.
func (h *refuser) scene(status int32, trigger func()) scene {
	return scene{
		breakIt: func() {
			h.status.Store(status)
			trigger()
		},
		repair: func() {
			h.status.Store(0)
			trigger()
		},
	}
}

// awaitGood waits until a check has observed that its only promise is kept.
func (s *checkSite) awaitGood(check string) {
	s.Helper()
	assert.Poller{Timeout: time.Minute}.NoError(s, "a good result of "+check, func() error {
		if results := s.resultsOf(check); len(results) != 1 || results[0].State != health.Good || results[0].Idle {
			return fmt.Errorf("got %+v", results)
		}
		return nil
	})
}

// scheduleTomorrow creates a stream that saves a replay, and starts in a day.
func (s *checkSite) scheduleTomorrow() {
	const live = `{"name":"Service","channelId":1,"privacy":1,"permanentLive":true,"saveReplay":true}`
	stream := s.field("uuid", "POST", "/../videos/live", live)
	date := time.Now().UTC().AddDate(0, 0, 1).Format(time.DateOnly)
	calendar := fmt.Sprintf(`{"timeZone":"UTC","times":[{"repeat":"once","date":%q,"start":"10:00","end":"11:00"}]}`, date)
	s.must("PUT", "/lives/"+stream+"/calendar", calendar, nil)
}

// limitScene applies limits to live streams, and lifts them again.
func (s *checkSite) limitScene(isEnabled bool, maxLives int) scene {
	breakIt := func() {
		var settings map[string]json.RawMessage
		s.must("GET", "/settings", "", &settings)
		settings["live"] = fmt.Appendf(nil, `{"enabled":%t,"maxLives":%d,"maxUser":-1,"maxDuration":0,"maxBitRate":0}`, isEnabled, maxLives)
		body, err := json.Marshal(settings)
		assert.NoError(s, err)
		s.must("PUT", "/settings", string(body), nil)
	}
	return scene{breakIt: breakIt, repair: s.liftStreamLimits}
}

func disabledStart(s *checkSite) scene {
	s.scheduleTomorrow()
	s.awaitGood("schedule")
	return s.limitScene(false, catalog.Unlimited)
}

func startOverLimit(s *checkSite) scene {
	s.scheduleTomorrow()
	s.scheduleTomorrow()
	return s.limitScene(true, 1)
}

func startWithoutQuota(s *checkSite) scene {
	s.scheduleTomorrow()
	s.awaitGood("schedule")
	return scene{
		breakIt: func() { s.must("PUT", "/../users/1", `{"videoQuota":0}`, nil) },
		repair:  func() { s.must("PUT", "/../users/1", `{"videoQuota":-1}`, nil) },
	}
}

// unwritableBackups puts a file in the folder's place, because permissions would not stop root.
func unwritableBackups(s *checkSite) scene {
	s.awaitGood("backup")
	folder := filepath.Join(s.disk, ".backups")
	return scene{
		breakIt: func() {
			assert.NoError(s, os.Rename(folder, folder+".moved"))
			assert.NoError(s, os.WriteFile(folder, nil, 0o600))
		},
		repair: func() {
			assert.NoError(s, os.Remove(folder))
			s.must("POST", "/backups", "", nil)
		},
	}
}

func deniedBucket(s *checkSite) scene {
	var isDenied atomic.Bool
	endpoint := s3.Start(s.T).Proxy(func(w http.ResponseWriter, r *http.Request, server http.Handler) {
		if isDenied.Load() {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		server.ServeHTTP(w, r)
	})
	setting := fmt.Sprintf(`{"endpoint":%q,"bucket":%q,"accessKey":%q,"secretKey":%q,"pathStyle":true}`,
		endpoint, s3.Bucket, s3.AccessKey, s3.SecretKey)
	s.must("PUT", "/storage/bucket", setting, nil)
	s.node.Stop()
	s.start(s.cfg)
	s.awaitGood("bucket")
	denyAndTest := func(deny bool) {
		isDenied.Store(deny)
		s.must("POST", "/storage/bucket/test", setting, nil)
	}
	return scene{breakIt: func() { denyAndTest(true) }, repair: func() { denyAndTest(false) }}
}

// connectFolder connects a WebDAV folder, and returns a function that publishes a replay to it.
func (s *checkSite) connectFolder(url string) (publish func()) {
	body := fmt.Sprintf(`{"kind":"webdav","url":%q,"username":"user","password":"password"}`, url)
	path := "/publishing/" + s.field("id", "POST", "/publishing", body) + "/videos"
	copies := fmt.Sprintf(`{"videos":[%q],"action":"publish"}`, s.replay())
	return func() { s.must("POST", path, copies, nil) }
}

// awaitPublished shows that a repair has worked, because another attempt alone also clears a failure.
func (s *checkSite) awaitPublished() {
	s.Helper()
	assert.Poller{Timeout: noticeTime}.NoError(s, "the copy", func() error {
		var status publishing.Status
		s.must("GET", "/publishing", "", &status)
		if videos := status.Destinations[0].Videos; len(videos) != 1 || videos[0].State != "published" {
			return fmt.Errorf("got %+v", videos)
		}
		return nil
	})
}

func newFolder() http.Handler {
	return &webdav.Handler{FileSystem: webdav.NewMemFS(), LockSystem: webdav.NewMemLS()}
}

func unreachableAccount(s *checkSite) scene {
	c := s.newCable(s.newReceiver(newFolder()).Listener.Addr().String())
	publish := s.connectFolder("http://" + c.address)
	return scene{
		breakIt: func() {
			c.isCut.Store(true)
			publish()
		},
		repair: func() {
			c.isCut.Store(false)
			publish()
			s.awaitPublished()
		},
	}
}

func failingUpload(status int32) func(*checkSite) scene {
	return func(s *checkSite) scene {
		folder := &refuser{next: newFolder()}
		publish := s.connectFolder(s.newReceiver(folder).URL)
		return folder.scene(status, func() {
			publish()
			if folder.status.Load() == 0 {
				s.awaitPublished()
			}
		})
	}
}

// publishToPeerTube publishes a replay, and returns a function that requests another action on its copy.
func (s *checkSite) publishToPeerTube(tube *peertube.Server, replay string) (act func(action string)) {
	const login = `{"kind":"peertube","url":%q,"username":%q,"password":%q}`
	id := s.field("id", "POST", "/publishing", fmt.Sprintf(login, s.newReceiver(tube).URL, peertube.Username, peertube.Password))
	act = func(action string) {
		s.must("POST", "/publishing/"+id+"/videos", fmt.Sprintf(`{"videos":[%q],"action":%q}`, replay, action), nil)
		s.awaitPublished()
	}
	act("publish")
	return act
}

// incompleteCopy lengthens a published replay, as a node does that returns with the rest of it.
func incompleteCopy(s *checkSite) scene {
	replay := s.replay()
	act := s.publishToPeerTube(peertube.New(peertube.State{}), replay)
	lengthen := func() {
		videos := s.node.Grants().Catalog
		v, err := videos.Video(s.Context(), replay)
		assert.NoError(s, err)
		whole := v.Recordings[0]
		whole.Duration += 25 * time.Second
		_, err = videos.CorrectRecording(s.Context(), whole)
		assert.NoError(s, err)
	}
	return scene{breakIt: lengthen, repair: func() { act("replace") }}
}

func trimmedCopy(s *checkSite) scene {
	stream, key := s.newRecordedStream()
	replay := s.recordPart(stream, key).Video
	act := s.publishToPeerTube(peertube.New(peertube.State{}), replay)
	return scene{
		breakIt: func() { s.must("PUT", "/videos/"+replay+"/trim", `{"start": 2000, "end": 0}`, nil) },
		repair:  func() { act("replace") },
	}
}

func lateTranscodingFailure(s *checkSite) scene {
	tube := peertube.New(peertube.State{Overloaded: true})
	act := s.publishToPeerTube(tube, s.replay())
	return scene{
		breakIt: func() { tube.Do((*peertube.State).FinishJobs) },
		repair:  func() { act("publish") },
	}
}

func lostMailServer(s *checkSite) scene {
	c := s.newCable(fmt.Sprintf("127.0.0.1:%d", mailserver.Start(s.T, nil, false).Port))
	_, port, err := net.SplitHostPort(c.address)
	assert.NoError(s, err)
	setting := fmt.Sprintf(`{"host":"127.0.0.1","port":%s,"security":"none","username":%q,"password":%q,
		"from":"shoal@example.org","to":["root@example.org"],"repeatMinutes":60}`, port, mailserver.Username, mailserver.Password)
	s.must("PUT", "/settings/email", setting, nil)
	s.must("POST", "/settings/email/test", setting, nil)
	s.awaitGood("email")
	return scene{
		breakIt: func() {
			c.isCut.Store(true)
			s.problem.Store(&alerts.Problem{Subject: "night", Name: "Night"})
		},
		repair: func() {
			s.problem.Store(nil)
			c.isCut.Store(false)
			s.must("POST", "/settings/email/test", setting, nil)
		},
	}
}

// signedManifest serves an old release, signed with the key of anyKeyring.
func (s *checkSite) signedManifest() http.Handler {
	const manifest = `{"version":"0.0.1"}`
	server := httptest.NewTLSServer(http.NotFoundHandler())
	defer server.Close()
	key, _ := server.TLS.Certificates[0].PrivateKey.(crypto.Signer)
	digest := sha256.Sum256([]byte(manifest))
	signature, err := key.Sign(rand.Reader, digest[:], crypto.SHA256)
	assert.NoError(s, err)
	mux := http.NewServeMux()
	mux.HandleFunc("/update.json", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, manifest) })
	mux.HandleFunc("/update.json.sig", func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(signature) })
	return mux
}

func lostManifest(s *checkSite) scene {
	site := &refuser{next: s.signedManifest()}
	s.node.Stop()
	s.cfg.Appliance.UpdateURL = s.newReceiver(site).URL + "/shoal.raucb"
	s.start(s.cfg)
	s.must("PUT", "/settings/updates", `{"mode":"notify","timeZone":"UTC"}`, nil)
	checkRepeatedly := func() {
		for range 6 { // as the node would in six hours
			s.must("POST", "/update-check", "", nil)
		}
	}
	checkRepeatedly()
	s.awaitGood("updates")
	return site.scene(http.StatusNotFound, checkRepeatedly)
}

func refusedWebhook(s *checkSite) scene {
	hook := &refuser{next: replyOK}
	id := s.field("id", "POST", "/webhooks", fmt.Sprintf(`{"name":"Chat","url":%q,"events":["stream.started"]}`, s.newReceiver(hook).URL))
	sendTest := func() { s.must("POST", "/webhooks/"+id+"/test", "", nil) }
	sendTest()
	s.awaitGood("webhooks")
	return hook.scene(http.StatusForbidden, sendTest)
}

// refusedHeartbeat leaves it to the node to repeat the refused request.
func refusedHeartbeat(s *checkSite) scene {
	monitor := &refuser{next: replyOK}
	s.must("PUT", "/settings/heartbeat", fmt.Sprintf(`{"url":%q}`, s.newReceiver(monitor).URL), nil)
	eventually.NoError(s, "the first heartbeat", func() error {
		if state := s.field("state", "POST", "/heartbeat", ""); state != "sent" {
			return fmt.Errorf("it is %s", state)
		}
		return nil
	})
	s.awaitGood("heartbeat")
	return scene{
		breakIt: func() {
			monitor.status.Store(http.StatusNotFound)
			s.must("POST", "/heartbeat", "", nil)
		},
		repair: func() { monitor.status.Store(0) },
	}
}
