package app_test

import (
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"image"
	"image/png"
	"net/http"
	"strings"

	"golang.org/x/net/webdav"

	"shoal/internal/catalog"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/s3"
)

const (
	isAction    = "It is an action, and replaces nothing that a user has entered."
	isNodeLocal = "It is stored on one node, outside the replicated state."
)

// withoutRevisions says why a PUT is not in editables.
var withoutRevisions = map[string]string{
	"becomeRelay":           isAction,
	"changePassword":        "It needs the current password, which another change has replaced.",
	"putStreamTimeZone":     isAction,
	"rateVideo":             isAction,
	"restoreBackup":         isAction,
	"setBoardClock":         isAction,
	"setUp":                 "It works only once.",
	"chooseVoter":           isAction,
	"startTalk":             isAction,
	"updateRedundancy":      "It sets one switch.",
	"uploadBundle":          isAction,
	"continueUpload":        isAction,
	"changeInternet":        isNodeLocal,
	"changeNetworkSettings": isNodeLocal,
	"setBoardNetwork":       isNodeLocal,
	"setHallBudget":         isNodeLocal,
}

// editables creates, by operation ID, something that the operation edits.
var editables = map[string]func(*grantSite) editable{
	"putArchiveSetting":   stationSetting("archive", each(`{"days":%d}`, 7, 8)),
	"putCaptionsSetting":  streamSetting("captions", each(`{"language":%q}`, "en", "fr")),
	"putCaptureSetting":   streamSetting("capture", each(`{"audio":%q}`, "absent", "missing")),
	"putControlSetting":   streamSetting("control", []string{`{}`, `{"renew":true}`}),
	"putDeadairSetting":   streamSetting("deadair", each(`{"seconds":%d}`, 20, 40)),
	"putDelaySetting":     streamSetting("delay", each(`{"seconds":%d}`, 30, 40)),
	"putLadderSetting":    streamSetting("ladder", each(`{"sizes":[%d]}`, 360, 480)),
	"putLanguagesSetting": streamSetting("languages", each(`{"languages":[{"code":%q}]}`, "fr", "de")),
	"putRolloverSetting":  streamSetting("rollover", each(`{"minutes":%d}`, 60, 120)),
	"putScheduleSetting":  stationSetting("schedule", each(`{"timeZone":%q,"slots":[]}`, "UTC", "Europe/Paris")),
	"putSoundoutSetting":  streamSetting("soundout", each(`{"device":%q}`, "absent", "missing")),
	"putStationSetting":   streamSetting("station", each(`{"name":%q}`, "one", "two")),
	"putStreamCalendar":   streamSetting("calendar", each(`{"timeZone":%q,"times":[{`+oneEvening+`}]}`, "UTC", "Europe/Paris")),
	"putTalks":            editTalks,
	"putBreakSetting": func(s *grantSite) editable {
		return editable{path: "/lives/" + s.startBroadcast() + "/break", bodies: each(`{"message":%q}`, "Lunch", "Coffee")}
	},
	"putFallbackSetting": func(s *grantSite) editable {
		playlist := s.newPlaylistPath()
		s.must("POST", playlist+"/videos", fmt.Sprintf(`{"videoId":%q}`, s.replay()), nil)
		uuid := s.field("uuid", "GET", playlist, "")
		return streamSetting("fallback", fields(`"video":"`+s.replay()+`"`, `"playlist":"`+uuid+`"`))(s)
	},
	"putPullSetting": func(s *grantSite) editable {
		camera := s.newReceiver(http.NotFoundHandler()).URL
		return streamSetting("pull", each(`{"url":"`+camera+`","username":"u","password":%q}`, "one", "two"))(s)
	},
	"putRestreamSetting": func(s *grantSite) editable {
		target := "rtmp://" + s.node.Addr("rtmp").String() + "/live"
		return streamSetting("restream", each(`{"targets":[{"url":"`+target+`","key":%q,"paused":true}]}`, "one", "two"))(s)
	},

	"putAppearanceSiteSetting": at("/settings/appearance", each(`{"color":%q}`, "#112233", "#332211")),
	"putEdgeSiteSetting":       at("/settings/edge", each(`{"origins":[],"budget":%d}`, 1_000_000, 2_000_000)),
	"putFloatingSiteSetting":   at("/settings/floating", each(`{"address":%q}`, "2001:db8::1", "2001:db8::2")),
	"putLogo":                  at("/settings/logo", each("%s", blankPNG(64), blankPNG(96))),
	"putSearchSiteSetting":     at("/settings/search", each(`{"mode":"off","intervalHours":%d}`, 12, 48)),
	"putUpdatesSiteSetting":    at("/settings/updates", each(`{"mode":"install","timeZone":%q}`, "UTC", "Europe/Paris")),
	"putUplinkSiteSetting":     at("/settings/uplink", each(`{"bitRate":%d}`, 1_000_000_000, 2_000_000_000)),
	"putCdnSiteSetting":        atReceivers("/settings/cdn"),
	"putHeartbeatSiteSetting":  atReceivers("/settings/heartbeat"),
	"putEmailSiteSetting": func(s *grantSite) editable {
		server := fmt.Sprintf(`{"host":"127.0.0.1","port":%d,"security":"none","from":"shoal@example.org"`, s.mail().Port)
		return editable{path: "/settings/email", bodies: each(server+`,"to":[%q],"repeatMinutes":60}`, "a@example.org", "b@example.org")}
	},
	"setBucket": func(s *grantSite) editable {
		s.startBroadcast() // which keeps the node from restarting
		bucket := fmt.Sprintf(`{"endpoint":%q,"bucket":%q,"accessKey":%q,"secretKey":%q,"pathStyle":true`,
			s3.Start(s.T).Proxy(func(w http.ResponseWriter, r *http.Request, server http.Handler) { server.ServeHTTP(w, r) }),
			s3.Bucket, s3.AccessKey, s3.SecretKey)
		return editable{path: "/storage/bucket", bodies: each(bucket+`,"prefix":%q}`, "one", "two")}
	},
	"setMirrorRules":     at("/federation/mirrors", each(`{"accept":"chosen","hosts":[%q]}`, "a.example", "b.example")),
	"setModerationRules": at("/moderation/rules", each(`{"registration":"closed","mostUsers":%d,"newHosts":false}`, 10, 20)),
	"updateSettings": func(s *grantSite) editable {
		var settings []byte
		s.must("GET", "/settings", "", &settings)
		return editable{path: "/settings", bodies: each(strings.Replace(string(settings), "Old Mill", "%s", 1), "New Mill", "Barn")}
	},

	"updateVideo": func(s *grantSite) editable {
		stream, _ := s.newPermanentStream(catalog.Public)
		return editable{path: "/../videos/" + stream, bodies: fields(
			`"name":"Opening"`, `"description":"Welcome"`, `"support":"Donate"`, `"tags":["boats"]`, `"category":1`, `"licence":1`,
			`"language":"fr"`, `"nsfw":true`, `"commentsPolicy":2`, `"downloadEnabled":false`,
			`"originallyPublishedAt":"2020-01-01T00:00:00Z"`,
			`"privacy":5,"videoPasswords":["one"]`, `"privacy":5,"videoPasswords":["two"]`)}
	},
	"updateLive": func(s *grantSite) editable {
		stream, _ := s.newPermanentStream(catalog.Public)
		return editable{path: "/../videos/live/" + stream, bodies: fields(
			`"saveReplay":true`, `"replaySettings":{"privacy":3}`, `"latencyMode":2`, `"takeover":1`, `"rehearsal":true`,
			`"absenceTimeout":600`, `"schedules":[{"startAt":"2100-01-01T00:00:00Z"}]`, `"permanentLive":false`)}
	},
	"putPoster": func(s *grantSite) editable {
		stream, _ := s.newPermanentStream(catalog.Public)
		return editable{path: "/videos/" + stream + "/poster", read: "/../videos/" + stream, bodies: each("%s", blankPNG(64), blankPNG(96))}
	},
	"putEventName": func(s *grantSite) editable {
		stream := s.streamWith("talks", `{"talks":[`+oneTalk+`"title":"Opening"}]}`)
		return editable{
			path: "/videos/" + stream + "/event-name", read: "/../videos/" + stream,
			bodies: each(`{"name":%q}`, "Boat Days", "Sail Days"),
		}
	},
	"putCaption": func(s *grantSite) editable {
		path := "/../videos/" + s.replay() + "/captions"
		return editable{path: path + "/en", read: path, bodies: each("WEBVTT\n\n00:01.000 --> 00:02.000\n%s\n", "Hello", "Welcome")}
	},
	"putTrim": func(s *grantSite) editable {
		return editable{path: "/videos/" + s.replay() + "/trim", bodies: fields(`"start":1000`, `"start":0`)}
	},

	"updateMe":      personal(at("/../users/me", fields(`"displayName":"Ada"`, `"description":"Organizer"`))),
	"updateChannel": at("/../video-channels/root_channel", fields(`"displayName":"Hall"`, `"description":"Talks"`, `"support":"Donate"`)),
	"updatePodcast": at("/video-channels/root_channel/podcast", each(`{"category":"Arts","audioOnly":%t}`, true, false)),
	"updateNotificationSettings": personal(func(*grantSite) editable {
		return editable{
			path: "/../users/me/notification-settings", read: "/../users/me",
			bodies: fields(`"newFollow":0`, `"commentMention":0`),
		}
	}),
	"updateUser": func(s *grantSite) editable {
		return editable{path: s.addUser("edited", catalog.Moderator).path, bodies: fields(
			`"email":"a@example.org"`, `"role":2`, `"videoQuota":5`, `"videoQuotaDaily":5`, `"password":"another password"`)}
	},
	"updateAbuse": func(s *grantSite) editable {
		id := s.author.field("id", "POST", "/../abuses", `{"reason":"Spam","account":{"id":1}}`)
		return editable{path: "/../abuses/" + id, read: "/../abuses", bodies: fields(`"moderationComment":"Seen"`, `"state":2`)}
	},
	"updatePlaylist": func(s *grantSite) editable {
		return editable{path: s.newPlaylistPath(), bodies: fields(`"displayName":"Best"`, `"description":"Of all"`, `"privacy":2`)}
	},
	"updatePlaylistElement": func(s *grantSite) editable {
		path := s.newPlaylistPath() + "/videos"
		id := s.field("id", "POST", path, fmt.Sprintf(`{"videoId":%q}`, s.replay()))
		return editable{path: path + "/" + id, read: path, bodies: fields(`"startTimestamp":1`, `"stopTimestamp":3`)}
	},
	"updateWebhook": func(s *grantSite) editable {
		url := s.newReceiver(replyOK).URL
		id := s.field("id", "POST", "/webhooks", fmt.Sprintf(`{"name":"Chat","url":%q,"events":["stream.started"]}`, url))
		return editable{
			path: "/webhooks/" + id, read: "/webhooks",
			bodies: fields(`"name":"Bot"`, `"url":"`+url+`/b"`, `"events":["stream.ended"]`, `"enabled":false`),
		}
	},
	"updateDestination": personal(func(s *grantSite) editable {
		folder := s.newReceiver(&webdav.Handler{FileSystem: webdav.NewMemFS(), LockSystem: webdav.NewMemLS()})
		id := s.field("id", "POST", "/publishing", fmt.Sprintf(`{"kind":"webdav","url":%q,"username":"u","password":"p"}`, folder.URL))
		return editable{path: "/publishing/" + id, read: "/publishing", bodies: each(`{"automatic":[%s]}`, "", "1")}
	}),
	"updatePlugin": func(s *grantSite) editable {
		return editable{path: s.installPlugin("switched"), read: "/plugins", bodies: each(`{"enabled":%t}`, false, true)}
	},
	"configurePlugin": func(s *grantSite) editable {
		return editable{path: s.installPlugin("configured") + "/settings", read: "/plugins", bodies: each(`{"size":%d}`, 2, 3)}
	},
	"putPluginData": func(s *grantSite) editable {
		video := "/videos/" + s.replay()
		return editable{path: video + s.installPlugin("notes"), read: video + "/plugins", bodies: each(`[%d]`, 1, 2)}
	},
}

const (
	oneTalk    = `{"id":"a","start":"2100-01-01T10:00:00Z","end":"2100-01-01T11:00:00Z",`
	oneEvening = `"repeat":"once","date":"2099-01-01","start":"18:00","end":"19:00"`
)

// editTalks ends with the revision in the body, which a script without If-Match needs.
func editTalks(s *grantSite) editable {
	bodies := each(`{"talks":[`+oneTalk+`"title":%q}]}`, "Opening", "Keynote")
	return streamSetting("talks", append(bodies, `{"revision":2,"talks":[]}`))(s)
}

// each formats one body for each value.
func each[T any](format string, values ...T) (bodies []string) {
	for _, v := range values {
		bodies = append(bodies, fmt.Sprintf(format, v))
	}
	return bodies
}

func fields(all ...string) []string { return each("{%s}", all...) }

func at(path string, bodies []string) func(*grantSite) editable {
	return func(*grantSite) editable { return editable{path: path, bodies: bodies} }
}

func personal(create func(*grantSite) editable) func(*grantSite) editable {
	return func(s *grantSite) editable {
		e := create(s)
		e.isPersonal = true
		return e
	}
}

func atReceivers(path string) func(*grantSite) editable {
	return func(s *grantSite) editable {
		return editable{path: path, bodies: each(`{"url":%q}`, s.newReceiver(replyOK).URL, s.newReceiver(replyOK).URL)}
	}
}

func streamSetting(name string, bodies []string) func(*grantSite) editable {
	return func(s *grantSite) editable {
		stream, _ := s.newPermanentStream(catalog.Public)
		return editable{path: "/lives/" + stream + "/" + name, bodies: bodies}
	}
}

func stationSetting(name string, bodies []string) func(*grantSite) editable {
	return func(s *grantSite) editable {
		return editable{path: "/lives/" + s.streamWith("station", `{}`) + "/" + name, bodies: bodies}
	}
}

func blankPNG(size int) string {
	var file bytes.Buffer
	_ = png.Encode(&file, image.NewGray(image.Rect(0, 0, size, size))) // a buffer takes any write
	return file.String()
}

// startBroadcast returns a stream that is live until the test ends.
func (s *grantSite) startBroadcast() string {
	stream, key := s.newPermanentStream(catalog.Public)
	isOnAir := stayOnAir(s.T, s.node.Addr("rtmp").String(), key)
	eventually.NoError(s, "the broadcast", func() error { return errors.Join(isOnAir(), s.isLive(stream)) })
	return stream
}

func (s *grantSite) newPlaylistPath() string {
	return "/../video-playlists/" + s.field("id", "POST", "/../video-playlists", `{"displayName":"Talks","privacy":1,"videoChannelId":1}`)
}

// installPlugin returns the path of a new, enabled plugin.
func (s *grantSite) installPlugin(name string) string {
	var archive bytes.Buffer
	w := zip.NewWriter(&archive)
	manifest := `{"name":%q,"version":"1.0.0","api":1,"module":"main.js","settings":[{"key":"size","type":"number","default":1}]}`
	for path, text := range map[string]string{"plugin.json": fmt.Sprintf(manifest, name), "main.js": "export {};"} {
		file, err := w.Create(path)
		assert.NoError(s, err)
		fmt.Fprint(file, text)
	}
	assert.NoError(s, w.Close())
	assert.NoError(s, node.NewAccount(s.url, s.client).Call(s.Context(), "POST", "/api/v1/shoal/plugins", archive.Bytes(), nil))
	s.must("PUT", "/plugins/"+name, `{"enabled":true}`, nil)
	return "/plugins/" + name
}
