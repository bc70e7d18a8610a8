package app_test

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime/quotedprintable"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gorilla/websocket"
	"github.com/quic-go/quic-go"
	"golang.org/x/net/webdav"

	"shoal/ingest/capture"
	"shoal/internal/admin/alerts"
	"shoal/internal/api"
	"shoal/internal/app/apptest"
	"shoal/internal/catalog"
	"shoal/internal/network/control"
	"shoal/internal/simulate/encoder"
	"shoal/internal/sys/retry"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/mailserver"
	"shoal/internal/testkit/s3"
	"shoal/relay/volunteer/link"
)

const (
	hlsPath = "/static/streaming-playlists/hls/"
	allDay  = `"days":[1,2,3,4,5,6,7],"start":"00:00","end":"00:00"`
)

// exercises has a function for each kind of grant, which creates a grant and returns how to use it. If
// the kind has an author, it must be grantSite.author.
var exercises = map[string]func(*grantSite) probe{
	"signing keys":       exerciseMediaToken,
	"join token":         exerciseJoinToken,
	"restream":           exerciseRestream,
	"source":             exerciseSource,
	"source audio":       exerciseSourceAudio,
	"capture":            exerciseDevice("capture", `{"audio":"absent"}`),
	"sound output":       exerciseDevice("soundout", `{"device":"absent"}`),
	"fallback":           exerciseFallback,
	"schedule URL":       exerciseScheduleURL,
	"station schedule":   exerciseStationSchedule,
	"calendar":           exerciseCalendar,
	"control link":       exerciseControlLink,
	"caption link":       exerciseCaptionLink,
	"interpreter":        exerciseEncoder("key", "PUT", "languages", `{"languages":[{"code":"fr"}]}`),
	"interpreter input":  exerciseInterpreterInput,
	"presenter":          exerciseEncoder("password", "POST", "presenters", `{"name":"Morning show"}`),
	"stream key":         exerciseStreamKey,
	"video password":     exerciseVideoPassword,
	"feed":               exerciseFeed,
	"webhook":            exerciseWebhook,
	"heartbeat":          exerciseHeartbeat,
	"update check":       exerciseUpdateCheck,
	"alert recipient":    func(s *grantSite) probe { return probe{name: "author@example.org", use: s.emails("author@")} },
	"mail server":        func(s *grantSite) probe { return probe{use: s.emails("root@")} },
	"bucket":             exerciseBucket,
	"cdn":                exerciseCDN,
	"search index":       exerciseSearchIndex,
	"relay":              exerciseRelay,
	"publishing account": exercisePublishing,
	"hall check":         exerciseHallCheck,
	"API token":          exerciseAPIToken,
	"invitation":         exerciseInvitation,
	"crew":               exerciseCrew,
	"user":               exerciseAccount("member", catalog.RegularUser, "/../users/me"),
	"administrator":      exerciseAccount("admin2", catalog.Admin, "/settings"),
	"moderator":          exerciseAccount("moderator2", catalog.Moderator, "/../abuses"),
	"password":           exerciseAccount("guest2", catalog.RegularUser, "/../users/me"),
}

var replyOK = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{"total":0,"data":[]}`) })

func exerciseMediaToken(s *grantSite) probe {
	stream := s.cameraStream(catalog.Private)
	token := s.field("token", "POST", "/../videos/"+stream+"/token", `{}`)
	return probe{use: func() error {
		s.awaitQuietly(func() error { return s.isLive(stream) })
		return s.get(hlsPath+stream+"/master.m3u8?videoFileToken="+token, "#EXTM3U")
	}}
}

// awaitQuietly waits for a condition without which a grant would seem to have ended.
func (s *grantSite) awaitQuietly(condition func() error) {
	if err := (probe{use: condition}).await(s.Context(), true); err != nil {
		s.Error(err)
	}
}

func exerciseJoinToken(s *grantSite) probe {
	token := s.author.field("token", "POST", "/cluster/tokens", `{"role":"media","ttl":3600}`)
	newcomer := apptest.Config(s.T, "--cluster.listen", "127.0.0.1:0", "--cluster.name", "newcomer")
	start := sync.OnceFunc(func() { apptest.Start(s.T, newcomer) })
	hasJoined := false
	return probe{isDisruptive: true, use: func() error {
		if hasJoined {
			return nil
		}
		start()
		err := control.Dial(newcomer.Data).Join(s.Context(), control.JoinRequest{Token: token, Addresses: []string{s.cfg.Cluster.Listen}})
		hasJoined = err == nil
		return err
	}}
}

func exerciseRestream(s *grantSite) probe {
	remote := s.remote
	remote.T = s.T
	target, key := remote.newPermanentStream(catalog.Public)
	stream := s.cameraStream(catalog.Private)
	s.author.must("PUT", "/lives/"+stream+"/restream", fmt.Sprintf(`{"targets":[{"url":"rtmp://%s/live","key":%q}]}`, remote.rtmp, key), nil)
	return probe{hidesWaiting: true, use: func() error {
		s.awaitQuietly(func() error { return s.isLive(stream) })
		return s.soon(func() error { return remote.isLive(target) })
	}}
}

// soon gives something that the node starts by itself the time to start.
func (s *grantSite) soon(condition func() error) error {
	ctx, cancel := context.WithTimeout(s.Context(), 3*time.Second)
	defer cancel()
	return assert.Await(ctx, "it starts", condition)
}

func (s *grantSite) goesLive(stream string) func() error {
	return func() error { return s.soon(func() error { return s.isLive(stream) }) }
}

func exerciseSource(s *grantSite) probe {
	stream := s.streamWith("pull", fmt.Sprintf(`{"url":%q}`, s.remote.camera))
	return probe{name: stream, use: s.goesLive(stream)}
}

func exerciseSourceAudio(s *grantSite) probe {
	stream := s.cameraStream(catalog.Public)
	return probe{name: stream, use: func() error {
		s.awaitQuietly(func() error { return s.get(hlsPath+stream+"/master.m3u8", "avc1") })
		return s.get(hlsPath+stream+"/master.m3u8", "mp4a")
	}}
}

// exerciseDevice checks whether the node looks for the device among those of its kernel. Only the tests
// of the appliance's image have a kernel with sound cards and cameras.
func exerciseDevice(setting, body string) func(*grantSite) probe {
	return func(s *grantSite) probe {
		path := "/lives/" + s.streamWith(setting, body) + "/" + setting
		return probe{use: func() error {
			return s.soon(func() error {
				var reply struct{ Status []api.JobStatus }
				if err := s.call("GET", path, "", &reply); err != nil {
					return err
				}
				if len(reply.Status) != 1 || !strings.HasPrefix(reply.Status[0].Error, "absent: "+capture.ErrNotConnected.Error()) {
					return fmt.Errorf("the node has not looked for the device: %+v", reply.Status)
				}
				return nil
			})
		}}
	}
}

func exerciseInterpreterInput(s *grantSite) probe {
	node := s.field("id", "GET", "/nodes", "")
	body := `{"languages":[{"code":"de","input":{"node":"` + node + `","audio":"absent","channels":"mono"}}]}`
	return exerciseDevice("languages", body)(s)
}

// plays starts a stream without an encoder.
func (s *grantSite) plays(stream string) func() error {
	return func() error {
		startErr := s.call("POST", "/lives/"+stream+"/on-air", "", nil)
		if err := s.goesLive(stream)(); err != nil {
			return errors.Join(err, startErr)
		}
		return nil
	}
}

func exerciseFallback(s *grantSite) probe {
	return probe{use: s.plays(s.streamWith("fallback", fmt.Sprintf(`{"video":%q}`, s.replay())))}
}

func exerciseStationSchedule(s *grantSite) probe {
	playlist := s.field("uuid", "POST", "/../video-playlists", `{"displayName":"Music","privacy":1,"videoChannelId":1}`)
	s.must("POST", "/../video-playlists/"+playlist+"/videos", fmt.Sprintf(`{"videoId":%q}`, s.replay()), nil)
	stream := s.streamWith("schedule", fmt.Sprintf(`{"timeZone":"UTC","slots":[{"name":"Music",%s,"playlist":%q}]}`, allDay, playlist))
	return probe{name: stream, hidesWaiting: true, use: s.plays(stream)}
}

func exerciseScheduleURL(s *grantSite) probe {
	const silentAACFrame = "\xff\xf1\x4c\x80\x01\xbf\xfc\x21\x10\x04\x60\x8c\x1c" // 1024 samples at 48 kHz
	var sent atomic.Int64
	radio := s.newReceiver(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "audio/aac")
		for range retry.Poll(r.Context(), 10*1024*time.Second/48000) {
			fmt.Fprint(w, strings.Repeat(silentAACFrame, 10))
			_ = http.NewResponseController(w).Flush()
			sent.Add(1)
		}
	}))
	stream := s.streamWith("station", `{"codec":"aac"}`)
	path := "/lives/" + stream
	s.author.must("PUT", path+"/schedule", fmt.Sprintf(`{"timeZone":"UTC","slots":[{"name":"Relay",%s,"url":%q}]}`, allDay, radio.URL), nil)
	return probe{use: grows(s.Context(), &sent, func() error { return s.call("POST", path+"/on-air", "", nil) })}
}

func exerciseCalendar(s *grantSite) probe {
	stream := s.streamWith("calendar", `{"timeZone":"UTC","times":[{`+allDay+`}]}`)
	s.must("PUT", "/lives/"+stream+"/pull", fmt.Sprintf(`{"url":%q}`, s.remote.camera), nil)
	return probe{use: s.goesLive(stream)}
}

func exerciseControlLink(s *grantSite) probe {
	stream := s.cameraStream(catalog.Private)
	link := "/control/" + s.author.field("key", "PUT", "/lives/"+stream+"/control", `{}`)
	return probe{use: func() error { return s.guest().call("POST", link+"/resume", "", nil) }}
}

func exerciseHallCheck(s *grantSite) probe {
	s.author.must("POST", "/hall-check", "", nil)
	key := s.author.field("key", "GET", "/hall-check", "")
	return probe{use: func() error {
		conn, _, err := websocket.DefaultDialer.Dial("ws://"+s.node.Addr("http").String()+"/phone-test/socket?key="+key, nil)
		if err != nil {
			return err
		}
		defer conn.Close()
		_, _, err = conn.ReadMessage()
		return err
	}}
}

func exerciseCaptionLink(s *grantSite) probe {
	stream := s.cameraStream(catalog.Public)
	link := "/../../../closedcaption?cid=" + s.author.field("key", "PUT", "/lives/"+stream+"/captions", `{"language":"en"}`)
	return probe{use: func() error { return s.guest().call("POST", link, "Good morning.", nil) }}
}

// exerciseEncoder connects with the secret that is in a field of a reply.
func exerciseEncoder(field, method, setting, body string) func(*grantSite) probe {
	return func(s *grantSite) probe {
		stream, _ := s.newPermanentStream(catalog.Public)
		key := s.author.field(field, method, "/lives/"+stream+"/"+setting, body)
		return probe{use: stayOnAir(s.T, s.node.Addr("rtmp").String(), key)}
	}
}

func exerciseStreamKey(s *grantSite) probe {
	stream, key := s.newPermanentStream(catalog.Public)
	// TestRevocationDisconnects tries an encoder that is connected already.
	return probe{name: stream, use: func() error { return publishBriefly(s.T, s.node.Addr("rtmp").String(), key) }}
}

func exerciseVideoPassword(s *grantSite) probe {
	path := "/../videos/" + s.createStream()
	s.author.must("PUT", path, `{"privacy":5,"videoPasswords":["open sesame"]}`, nil)
	return probe{use: func() error { return s.guest().call("POST", path+"/token", `{"password":"open sesame"}`, nil) }}
}

func exerciseFeed(s *grantSite) probe {
	token := s.field("feedToken", "GET", "/../users/me/scoped-tokens", "")
	account := s.field("id", "GET", "/../accounts/root", "")
	return probe{use: func() error { return s.get("/feeds/subscriptions.xml?accountId="+account+"&token="+token, "<rss") }}
}

func exerciseWebhook(s *grantSite) probe {
	hook := s.newReceiver(replyOK)
	s.author.must("POST", "/webhooks", fmt.Sprintf(`{"name":"Chat","url":%q,"events":["stream.started"]}`, hook.URL), nil)
	clip, err := encoder.Demo()
	assert.NoError(s, err)
	address := s.node.Addr("rtmp").String()
	return probe{use: grows(s.Context(), &hook.requests, func() error {
		_, key := s.newPermanentStream(catalog.Private)
		source := encoder.Apply(clip.Only(encoder.Audio).Loop(), encoder.Until(500*time.Millisecond))
		return (&encoder.Publisher{URL: "rtmp://" + address + "/live/" + key, Source: source}).Run(s.Context())
	})}
}

func exerciseHeartbeat(s *grantSite) probe {
	monitor := s.newReceiver(replyOK)
	s.author.must("PUT", "/settings/heartbeat", fmt.Sprintf(`{"url":%q}`, monitor.URL), nil)
	return probe{use: func() error {
		before := monitor.requests.Load()
		var reply struct{ State string }
		err := s.call("POST", "/heartbeat", "", &reply)
		// The monitor also learns of a problem, from a heartbeat that is withheld.
		if monitor.requests.Load() > before || reply.State == "withheld" {
			return nil
		}
		return errors.Join(fmt.Errorf("the heartbeat is %s", reply.State), err)
	}}
}

func exerciseUpdateCheck(s *grantSite) probe {
	s.author.must("PUT", "/settings/updates", `{"mode":"install","timeZone":"UTC"}`, nil)
	return probe{use: grows(s.Context(), &s.releases.requests, func() error { return s.call("POST", "/update-check", "", nil) })}
}

// setUpEmail lets the author enter the server and one recipient, and root another recipient.
func (s *grantSite) setUpEmail() *mailserver.Server {
	server := mailserver.Start(s.T, nil, false)
	setting := func(to string) string {
		return fmt.Sprintf(`{"host":"127.0.0.1","port":%d,"security":"none","username":%q,"password":%q,
			"from":"shoal@example.org","to":[%s],"repeatMinutes":60}`, server.Port, mailserver.Username, mailserver.Password, to)
	}
	s.author.must("PUT", "/settings/email", setting(`"author@example.org"`), nil)
	s.must("PUT", "/settings/email", setting(`"author@example.org","root@example.org"`), nil)
	return server
}

// emails raises a new problem, and waits for the node's alert about it.
func (s *grantSite) emails(recipient string) func() error {
	server := s.mail()
	return func() error {
		s.mailLock.Lock()
		defer s.mailLock.Unlock()
		// A problem stays until its alert has come, which may take longer than one attempt.
		s.problem.CompareAndSwap(nil, &alerts.Problem{Subject: rand.Text(), Name: rand.Text()})
		timeout := time.After(4 * time.Second) // the node looks for problems every 2 s
		for {
			select {
			case m := <-server.Messages:
				// The site has real problems too, and the subject names only the first.
				body, _ := io.ReadAll(quotedprintable.NewReader(m.Body))
				if !strings.Contains(string(body), s.problem.Load().Name) {
					continue
				}
				s.problem.Store(nil)
				if to := m.Header.Get("To"); !strings.Contains(to, recipient) {
					return fmt.Errorf("the alert was sent only to %s", to)
				}
				return nil
			case <-timeout:
				return errors.New("no alert was received")
			}
		}
	}
}

func exerciseBucket(s *grantSite) probe {
	var uploads atomic.Int64
	endpoint := s3.Start(s.T).Proxy(func(w http.ResponseWriter, r *http.Request, server http.Handler) {
		if r.Method == http.MethodPut || r.Method == http.MethodPost {
			uploads.Add(1)
		}
		server.ServeHTTP(w, r)
	})
	s.author.must("PUT", "/storage/bucket", fmt.Sprintf(`{"endpoint":%q,"bucket":%q,"accessKey":%q,"secretKey":%q,"pathStyle":true}`,
		endpoint, s3.Bucket, s3.AccessKey, s3.SecretKey), nil)
	s.node.Stop()
	s.start(s.cfg)
	return probe{isDisruptive: true, use: func() error {
		s.awaitQuietly(s.applyBucket)
		return grows(s.Context(), &uploads, func() error { return s.call("POST", "/backups", "", nil) })()
	}}
}

func exerciseCDN(s *grantSite) probe {
	s.author.must("PUT", "/settings/cdn", fmt.Sprintf(`{"url":%q}`, s.newReceiver(replyOK).URL), nil)
	path := "/cdn/" + s.cameraStream(catalog.Public) + "/master.m3u8"
	return probe{use: func() error { return s.soon(func() error { return s.get(path, "#EXTM3U") }) }}
}

func exerciseSearchIndex(s *grantSite) probe {
	index := s.newReceiver(replyOK)
	s.author.must("PUT", "/settings/search", fmt.Sprintf(`{"mode":"remote","indexUrl":%q}`, index.URL), nil)
	return probe{use: grows(s.Context(), &index.requests, func() error {
		return s.call("GET", "/../search/videos?searchTarget=search-index&search="+rand.Text(), "", nil)
	})}
}

func exerciseRelay(s *grantSite) probe {
	invitation, err := link.ParseInvitation(s.author.field("invitation", "POST", "/relays", `{"name":"Library"}`))
	assert.NoError(s, err)
	config, configErr := invitation.Secret.TLS(invitation.Cluster)
	socket, err := net.ListenPacket("udp", "127.0.0.1:0")
	assert.NoError(s, errors.Join(configErr, err))
	transport := &quic.Transport{Conn: socket}
	s.Cleanup(func() { _, _ = transport.Close(), socket.Close() })
	var conn *link.Conn
	return probe{use: func() error {
		if conn == nil || conn.Context().Err() != nil {
			dialed, err := link.Dial(s.Context(), transport, config, "", []string{s.cfg.Cluster.Listen})
			if err != nil {
				return err
			}
			conn = &dialed
			if stream, err := conn.Open(s.Context()); err == nil {
				_ = json.NewEncoder(stream).Encode(link.Report{Version: "1", UploadLimit: 1e7, Dialed: s.cfg.Cluster.Listen})
			}
		}
		_ = retry.Sleep(conn.Context(), time.Second) // the node rejects a relay after the handshake
		return context.Cause(conn.Context())
	}}
}

func exercisePublishing(s *grantSite) probe {
	folder := s.newReceiver(&webdav.Handler{FileSystem: webdav.NewMemFS(), LockSystem: webdav.NewMemLS()})
	body := fmt.Sprintf(`{"kind":"webdav","url":%q,"username":"user","password":"password"}`, folder.URL)
	path := "/publishing/" + s.field("id", "POST", "/publishing", body) + "/videos"
	copies := fmt.Sprintf(`{"videos":[%q],"action":"replace"}`, s.replay())
	return probe{use: grows(s.Context(), &folder.requests, func() error { return s.call("POST", path, copies, nil) })}
}

func exerciseAPIToken(s *grantSite) probe {
	token := s.field("token", "POST", "/api-tokens", `{"name":"Script"}`)
	return probe{use: func() error { return s.get("/api/v1/users/me", "root", "Authorization", "Bearer "+token) }}
}

// exerciseInvitation lets a guest join the crew, which uses the link up.
func exerciseInvitation(s *grantSite) probe {
	const path = "/video-channels/root_channel/crew-links"
	stream, _ := s.newPermanentStream(catalog.Private)
	body := fmt.Sprintf(`{"token":%q,"username":"invited","password":"a long password"}`, s.field("token", "POST", path, ""))
	return probe{isDisruptive: true, use: func() error {
		guest := grantUser{adminClient: s.guest(), name: "invited"}
		registerErr := guest.call("POST", path+"/register", body, nil)
		if err := guest.reads("/../videos/live/" + stream).use(); err != nil {
			return errors.Join(err, registerErr)
		}
		return nil
	}}
}

// exerciseCrew has its own channel, so that the member's removal does not replace the other links.
func exerciseCrew(s *grantSite) probe {
	channel := s.field("id", "POST", "/../video-channels", `{"name":"other","displayName":"Other"}`)
	stream := s.field("uuid", "POST", "/../videos/live", `{"name":"Hall","channelId":`+channel+`,"privacy":3}`)
	member := s.addUser("helper", catalog.RegularUser)
	s.addToCrew("other", member)
	return member.reads("/../videos/live/" + stream)
}

func exerciseAccount(name string, role catalog.Role, path string) func(*grantSite) probe {
	return func(s *grantSite) probe { return s.addUser(name, role).reads(path) }
}

// reads logs in again if necessary.
func (u grantUser) reads(path string) probe {
	return probe{name: u.name, use: func() error {
		if u.call("GET", path, "", nil) == nil {
			return nil
		}
		if err := u.logIn(); err != nil {
			return err
		}
		return u.call("GET", path, "", nil)
	}}
}
