// These tests have no faults in the cluster, and TestNoMediaIsLost runs the same parts under the race
// detector.
//
//shoal:test norace

package simulation

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/ingest"
	"shoal/ingest/flv"
	"shoal/ingest/ladder"
	"shoal/ingest/normalize"
	"shoal/ingest/pipeline"
	"shoal/internal/catalog"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/vitals"
	source "shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/clips"
)

// loadClip returns H.264 at 25 fps and AAC, with the given number of seconds between keyframes.
func loadClip(t *testing.T, keyframeInterval int) *source.Clip {
	file := clips.Encode(t, fmt.Sprintf("-f lavfi -i testsrc2=160x90:r=25 -f lavfi -i sine=r=48000 -t 40"+
		" -c:v libx264 -preset ultrafast -b:v 100k -g %d -sc_threshold 0 -c:a aac -aac_coder fast -ac 2 -b:a 64k clip.flv", 25*keyframeInterval))
	clip, err := source.LoadFLV(bytes.NewReader(file))
	assert.NoError(t, err)
	return clip
}

// publish sends packets through the first node's ingest pipeline as package rtmp does, and then
// disconnects for the given reason.
func (c *cluster) publish(ctx context.Context, packets iter.Seq[source.Packet], reason broadcast.DisconnectReason) error {
	open := pipeline.New(c.nodes[0].process.lives, ladder.New(ladder.Options{}), normalize.NewMetrics(prometheus.NewRegistry()))
	session, err := open(ctx, broadcast.Request{Key: c.stream.Live.Key, Protocol: "rtmp"})
	if err != nil {
		return err
	}
	var parser flv.Parser
	start := time.Now()
	for p := range packets {
		select {
		case <-time.After(time.Until(start.Add(p.Due))):
			err = sendTag(session, &parser, p.Tag)
		case <-session.Done():
			err = broadcast.ErrExpelled
		case <-ctx.Done():
			err = ctx.Err()
		}
		if err != nil {
			reason = broadcast.Expelled
			break
		}
	}
	session.Close(reason)
	return err
}

func sendTag(session ingest.Session, parser *flv.Parser, tag source.Tag) error {
	if tag.Type == source.Script {
		announcement, _, err := flv.Metadata(tag.Data)
		session.Announce(announcement)
		return err
	}
	parse := parser.AppendAudio
	if tag.Type == source.Video {
		parse = parser.AppendVideo
	}
	packets, err := parse(nil, tag.Data, uint32(tag.Time), time.Now())
	for _, p := range packets {
		err = errors.Join(err, session.Packet(p))
	}
	return err
}

// atSpeed simulates an encoder with a bad clock: 0.9 is 10% slow.
func atSpeed(packets iter.Seq[source.Packet], speed float64) iter.Seq[source.Packet] {
	return func(yield func(source.Packet) bool) {
		for p := range packets {
			p.Due = time.Duration(float64(p.Due) / speed)
			if !yield(p) {
				return
			}
		}
	}
}

// TestDiagnosis publishes a healthy stream and several with one defect each. The broadcast must
// report that defect and raise no other warning.
func TestDiagnosis(t *testing.T) {
	const length = 45 * time.Second
	clip := loadClip(t, 2)
	var dropouts []source.Transform
	for from := 2 * time.Second; from < length; from += 2 * time.Second {
		dropouts = append(dropouts, source.Drop(source.Audio, source.Interval{From: from, To: from + 100*time.Millisecond}))
	}
	for name, tt := range map[string]struct {
		packets iter.Seq[source.Packet] // of each connection
		want    string
		allowed string
	}{
		"healthy":             {packets: clip.Loop()},
		"keyframes far apart": {packets: loadClip(t, 10).Loop(), want: vitals.KeyframeDistance, allowed: vitals.NoKeyframe},
		"without audio":       {packets: clip.Only(source.Video).Loop(), want: vitals.NoAudio},
		"without video":       {packets: clip.Only(source.Audio).Loop(), want: vitals.NoVideo},
		"audio drops out":     {packets: source.Apply(clip.Loop(), dropouts...), want: vitals.AudioDropouts},
		"slow clock":          {packets: atSpeed(clip.Loop(), 0.9), want: vitals.ClockSlow},
		"fast clock":          {packets: atSpeed(clip.Loop(), 1.1), want: vitals.ClockFast},
		"keeps reconnecting":  {packets: source.Apply(clip.Loop(), source.Until(6*time.Second)), want: vitals.EncoderReconnecting},
		"frames are missing": {
			packets: source.Apply(clip.Loop(), source.DropRandomFrames(0.5, 1, source.Always)),
			want:    vitals.FrameRateVariable,
			allowed: vitals.FramesMissing,
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T) {
				c := newCluster(t, "a")
				p := c.nodes[0].process
				ctx, stop := context.WithCancel(t.Context())
				defer stop()
				p.running.Go(func() {
					for ctx.Err() == nil {
						if err := c.publish(ctx, tt.packets, broadcast.Lost); err != nil && ctx.Err() == nil {
							t.Error(err)
						}
						time.Sleep(time.Second)
					}
				})
				time.Sleep(length)
				status, _ := p.lives.Get(c.stream.LiveID())
				findings := status.Vitals.Findings
				if tt.want != "" && !slices.ContainsFunc(findings, func(f vitals.Finding) bool { return f.Code == tt.want }) {
					t.Errorf("findings = %v, want %s", findings, tt.want)
				}
				for _, f := range findings {
					if f.Severity != vitals.Info && f.Code != tt.want && f.Code != tt.allowed {
						t.Errorf("unexpected finding %v", f)
					}
					if strings.TrimSpace(vitals.Text(f)) == "" {
						t.Errorf("finding %s has no text", f.Code)
					}
				}
			})
		})
	}
}

// TestSecondEncoder connects two encoders to one stream. One must lose, and the other must leave a
// replay.
func TestSecondEncoder(t *testing.T) {
	packets := source.Apply(loadClip(t, 2).Loop(), source.Until(10*time.Second))
	for name, tt := range map[string]struct {
		change        catalog.LiveChange
		first, second error
	}{
		"by default":  {second: broadcast.ErrKeyInUse},
		"newest wins": {change: catalog.LiveChange{Takeover: new(catalog.NewestWins)}, first: broadcast.ErrExpelled},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T) {
				c := newCluster(t, "a")
				cat := c.nodes[0].process.catalog
				_, err := cat.UpdateLive(t.Context(), c.stream.UUID, tt.change)
				assert.NoError(c.t, err)
				first := make(chan error)
				go func() { first <- c.publish(t.Context(), packets, broadcast.CleanStop) }()
				time.Sleep(3 * time.Second)
				if err := c.publish(t.Context(), packets, broadcast.CleanStop); !errors.Is(err, tt.second) {
					t.Errorf("the second encoder got %v, want %v", err, tt.second)
				}
				if err := <-first; !errors.Is(err, tt.first) {
					t.Errorf("the first encoder got %v, want %v", err, tt.first)
				}
				time.Sleep(time.Second)
				if _, replays, err := cat.ReplayUsage(t.Context()); err != nil || len(replays) != 1 {
					t.Errorf("replays = %v, %v; want one", replays, err)
				}
			})
		})
	}
}
