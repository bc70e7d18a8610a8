//go:build linux

package acceptance

import (
	"bytes"
	"context"
	"iter"
	"slices"
	"strings"
	"sync"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/sys/retry"
)

// languageProbes request every stream ID that a video's language has had.
var languageProbes = []mediaProbe{
	{name: "language parts", live: true, run: probeLanguage(probeListed("main.m3u8", partFile))},
	{name: "language segments", live: true, run: probeLanguage(probeListed("main.m3u8", segmentFile))},
	{name: "language radio", live: true, run: probeLanguage(probeListen)},
}

func probeLanguage(probe probeFunc) probeFunc {
	return func(c *probeClient) (found []*modelBroadcast) {
		for _, id := range c.video.languageStreams {
			found = append(found, probe(&probeClient{privacyRun: c.privacyRun, node: c.node, video: &modelVideo{uuid: id}, query: c.query})...)
		}
		return found
	}
}

func (c *probeClient) checkLanguages(nodeIndex int) {
	v := c.video
	if v.running == nil || v.running.interpreted {
		c.checkMedia(nodeIndex, languageProbes)
	}
	if len(v.languageStreams) == 0 {
		return
	}
	for _, path := range []string{"/api/v1/shoal/lives", "/status-json.xsl"} {
		if bytes.Contains(c.get(path, ""), []byte(v.languageStreams[len(v.languageStreams)-1])) {
			c.t.Errorf("LEAK on node %d: %s lists the language of %s", nodeIndex, path, v.title)
		}
	}
}

func (r *privacyRun) speech(b *modelBroadcast) iter.Seq[encoder.Packet] {
	return watermarked(clip(r.t, "25").Only(encoder.Audio), b.id)
}

// startInterpreter feeds v's language until b's encoder is disconnected, on the node after the
// encoder's. It moves on when a node restarts.
func (r *privacyRun) startInterpreter(v *modelVideo, b *modelBroadcast, source iter.Seq[encoder.Packet]) {
	key := r.at(r.cluster.nodes[b.node]).setLanguage(v.uuid, "fr")
	r.awaitReplication()
	p := &encoder.Publisher{URL: r.cluster.nodes[(b.node+1)%len(r.cluster.nodes)].Server() + "/" + key, Source: source}
	spare := &encoder.Publisher{URL: r.cluster.nodes[b.node].Server() + "/" + key, Source: source}
	ctx, cancel := context.WithCancel(r.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for ; ctx.Err() == nil; p = spare {
			r.t.Logf("interpreter of broadcast %d: %v", b.id, p.Run(ctx))
			_ = retry.Sleep(ctx, time.Second)
		}
	})
	r.t.Cleanup(running.Wait)
	disconnect := b.disconnect
	b.disconnect = func(abruptly bool) {
		disconnect(abruptly)
		cancel()
		running.Wait()
	}
}

// awaitLanguage waits until the newest audio that the owner hears on every node is b's, and notes
// its stream ID. With preview, the owner listens off the air.
func (r *privacyRun) awaitLanguage(v *modelVideo, b *modelBroadcast, preview bool) {
	query := ""
	if preview {
		query = "?preview=true"
	}
	r.awaitReplication()
	for _, n := range r.cluster.nodes {
		eventually.True(r.t, "the owner to hear the language of "+v.title, func() bool {
			channel := r.at(n).audioChannels(v.uuid, query).Channels[1]
			if channel.Stream == "" {
				return false
			}
			if !slices.Contains(v.languageStreams, channel.Stream) {
				v.languageStreams = append(v.languageStreams, channel.Stream)
			}
			_, token, _ := strings.Cut(channel.WHEPURL, channel.Stream)
			c := &probeClient{privacyRun: r, node: n, video: &modelVideo{uuid: channel.Stream}, query: token}
			parts := c.listed("main.m3u8", partFile)
			return parts != nil && slices.Equal(c.fetch(parts[1]), []*modelBroadcast{b})
		})
	}
	b.interpreted = true
}

// checkOffAirLanguage looks for a secret broadcast, without a token and with the stream's.
func (r *privacyRun) checkOffAirLanguage(v *modelVideo, secret *modelBroadcast) {
	token := r.ownerQuery(v)
	for i, n := range r.cluster.nodes {
		c := &probeClient{privacyRun: r, node: n, video: v}
		if got := c.get("/api/v1/shoal/lives/{uuid}/audio?preview=true", ""); !bytes.Contains(got, []byte(`"preview":false`)) {
			r.t.Errorf("LEAK on node %d: a guest gets the sound check: %s", i, got)
		}
		for _, c.query = range []string{"", token} {
			for _, p := range languageProbes {
				if slices.Contains(p.run(c), secret) {
					r.t.Errorf("LEAK on node %d: %s exposes what was said off the air", i, p.name)
				}
			}
		}
	}
}
