package demo

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"shoal/internal/app"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/network/listen"
	"shoal/internal/simulate/encoder"
)

// openEvent sets the event up, and returns the first node once the streams are live.
func (d *demo) openEvent(ctx context.Context) (*app.Node, error) {
	first := d.nodes[0]
	n, err := first.awaitRunning(ctx)
	if err != nil {
		return nil, err
	}
	session, err := n.LogInRoot(ctx, d.password)
	if err != nil {
		return nil, err
	}
	if err := d.createStreams(ctx, n, apiClient(n, session)); err != nil {
		return nil, err
	}
	replay, err := d.recordOpening(ctx, n, apiClient(n, session))
	if err != nil {
		return nil, fmt.Errorf("record the opening talk: %w", err)
	}

	// Restart the node to clear the studio's charts. The opening talk was sent much faster than
	// real time, and its huge bit rate would dominate their scale for minutes.
	first.stop()
	first.start()
	n, err = first.awaitRunning(ctx)
	if err != nil {
		return nil, err
	}
	if err := d.formCluster(ctx); err != nil {
		return nil, err
	}
	api := apiClient(n, session)
	// Set the thumbnails only now that the cluster has formed, because a thumbnail is copied to the
	// nodes that are members at that moment.
	err = api.put(ctx,
		setThumbnail(d.stage.UUID, stageImage),
		setThumbnail(d.radio.UUID, radioImage),
		setThumbnail(replay, openingImage),
	)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(d.startRadio(ctx), d.startStage(ctx, api)); err != nil {
		return nil, err
	}
	return n, errors.Join(awaitLive(ctx, api, d.stage), awaitLive(ctx, api, d.radio))
}

func apiClient(n *app.Node, session auth.TokenPair) client {
	return client{base: httpURL(n) + "/api/v1", token: session.Access}
}

// createStreams completes the instance's setup and branding, and creates the channels and the three
// streams. It also gives the stage its program of talks, and makes the radio stream a station.
func (d *demo) createStreams(ctx context.Context, n *app.Node, api client) error {
	const handle = "shoal_days"
	err := api.put(ctx,
		change{path: "/shoal/setup", body: object{
			"instanceName": eventName,
			"short":        "A small event, live from your own computer.",
			"channel":      object{"name": handle, "displayName": eventName},
			"replays":      true,
			"sharing":      "on",
			"events":       true,
		}},
		change{path: "/shoal/settings/appearance", body: object{"color": "#007a70"}},
		change{path: "/shoal/settings/logo", body: file{contentType: "image/png", data: []byte(logo)}},
		change{path: "/users/me", body: object{"displayName": "Event team"}},
	)
	if err != nil {
		return err
	}
	var event struct{ ID int64 }
	if err := api.call(ctx, http.MethodGet, "/video-channels/"+handle, nil, &event); err != nil {
		return err
	}
	// Give the radio station its own channel. In the event's channel, it would be listed as one of
	// the conference's rooms.
	var station struct{ VideoChannel struct{ ID int64 } }
	channel := object{"name": "shoal_radio", "displayName": d.radio.Title}
	if err := api.call(ctx, http.MethodPost, "/video-channels", channel, &station); err != nil {
		return err
	}
	// Delete root's automatically created channel, unless it holds streams from the configuration.
	if len(d.opts.Config.Lives) == 0 {
		if err := api.call(ctx, http.MethodDelete, "/video-channels/root_channel", nil, nil); err != nil {
			return err
		}
	}
	if err := n.CreateNamedStreams(ctx, d.stage, d.yours, d.radio); err != nil {
		return err
	}
	return api.put(ctx,
		change{path: "/videos/" + d.stage.UUID, body: object{"channelId": event.ID, "language": "en"}},
		change{path: "/videos/" + d.yours.UUID, body: object{"channelId": event.ID}},
		change{path: "/videos/" + d.radio.UUID, body: object{"channelId": station.VideoChannel.ID}},
		change{path: livePath(d.stage) + "/talks", body: object{"talks": program(time.Now())}},
		change{path: livePath(d.radio) + "/station", body: object{"name": d.radio.Name, "codec": "aac"}},
	)
}

// recordOpening broadcasts the first talk much faster than real time, waits for its replay, and
// adds captions to the replay. It returns the replay's UUID.
func (d *demo) recordOpening(ctx context.Context, n *app.Node, api client) (string, error) {
	const speed = 100
	clip, err := encoder.LoadFLV(strings.NewReader(openingClip))
	if err != nil {
		return "", err
	}
	if err := api.put(ctx, d.startTalk(openingTalk)); err != nil {
		return "", err
	}
	publisher := encoder.Publisher{URL: rtmpURL(n, d.stage), Source: func(yield func(encoder.Packet) bool) {
		for p := range clip.Once() {
			p.Due /= speed
			if !yield(p) {
				return
			}
		}
	}}
	if err := publisher.Run(ctx); err != nil {
		return "", err
	}
	var list struct{ Replays []struct{ UUID string } }
	err = await(ctx, func() error {
		err := api.call(ctx, http.MethodGet, livePath(d.stage)+"/talks", nil, &list)
		if err == nil && len(list.Replays) == 0 {
			return errors.New("no replay was saved")
		}
		return err
	})
	if err != nil {
		return "", err
	}
	replay := list.Replays[0].UUID
	captions := webVTT(lines(openingTranscript), clip.Duration)
	body := file{contentType: "text/vtt", data: []byte(captions)}
	return replay, api.put(ctx, change{path: "/videos/" + replay + "/captions/en", body: body})
}

// startStage turns on live captions, starts the live talk, and loops the stage's clip. The captions
// are sent with the key of the stream's caption link, as a typist's software would send them.
func (d *demo) startStage(ctx context.Context, api client) error {
	var link struct{ Value struct{ Key string } }
	err := api.call(ctx, http.MethodPut, livePath(d.stage)+"/captions", object{"language": "en"}, &link)
	if err != nil {
		return err
	}
	if err := api.put(ctx, d.startTalk(liveTalk)); err != nil {
		return err
	}
	stage := &source{
		stream: d.stage,
		cues:   lines(stageTranscript),
		sendCue: func(n *app.Node, caption string) error {
			typist := client{base: httpURL(n)}
			body := file{contentType: "text/plain", data: []byte(caption + "\n")}
			return typist.call(ctx, http.MethodPost, "/closedcaption?cid="+url.QueryEscape(link.Value.Key), body, nil)
		},
	}
	d.stageSource.Store(stage)
	return d.startSource(ctx, stageClip, stage)
}

// startRadio loops the radio's clip, and sends its track titles as Icecast metadata updates. The
// titles are skipped if the Icecast listener is off.
func (d *demo) startRadio(ctx context.Context) error {
	return d.startSource(ctx, radioClip, &source{
		stream: d.radio,
		cues:   radioTitles,
		sendCue: func(n *app.Node, title string) error {
			addr := n.Addr("icecast")
			if addr == nil {
				return nil
			}
			icecast := client{base: "http://source:" + d.radio.Key + "@" + listen.Dialable(addr)}
			return icecast.call(ctx, http.MethodGet, "/admin/metadata?mode=updinfo&song="+url.QueryEscape(title), nil, nil)
		},
	})
}

func awaitLive(ctx context.Context, api client, stream catalog.Declared) error {
	return await(ctx, func() error {
		var status struct{ State string }
		err := api.call(ctx, http.MethodGet, livePath(stream), nil, &status)
		if err == nil && status.State != "live" {
			return fmt.Errorf("stream %q is %s instead of live", stream.Title, status.State)
		}
		return err
	})
}

func (d *demo) startTalk(id string) change {
	return change{path: livePath(d.stage) + "/talks/now", body: object{"talk": id}}
}

func setThumbnail(video, jpeg string) change {
	return change{path: "/shoal/videos/" + video + "/poster", body: file{contentType: "image/jpeg", data: []byte(jpeg)}}
}

func livePath(stream catalog.Declared) string { return "/shoal/lives/" + stream.UUID }

func httpURL(n *app.Node) string { return "http://" + listen.Dialable(n.Addr("http")) }

func rtmpURL(n *app.Node, stream catalog.Declared) string {
	return "rtmp://" + listen.Dialable(n.Addr("rtmp")) + "/live/" + stream.Key
}
