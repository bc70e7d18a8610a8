package file

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"testing"
	"time"

	"shoal/ingest/normalize"
	"shoal/internal/media"
	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
)

type unitCounter int

func (*unitCounter) Begin(media.Begin) error { return nil }
func (c *unitCounter) Unit(media.Unit) error { *c++; return nil }

// demoFile returns eight seconds of the demo clip as an FLV file.
func demoFile(t *testing.T, transforms ...encoder.Transform) io.Reader {
	clip, err := encoder.Demo()
	assert.NoError(t, err)
	b := []byte("FLV\x01\x05\x00\x00\x00\x09\x00\x00\x00\x00")
	for p := range encoder.Apply(clip.Loop(), append(transforms, encoder.Until(8*time.Second))...) {
		b = binary.BigEndian.AppendUint32(b, uint32(p.Type)<<24|uint32(len(p.Data)))
		b = binary.BigEndian.AppendUint32(b, uint32(p.Time)<<8)
		b = append(append(b, 0, 0, 0), p.Data...)
		b = binary.BigEndian.AppendUint32(b, uint32(11+len(p.Data)))
	}
	return bytes.NewReader(b)
}

func TestPlay(t *testing.T) {
	var units unitCounter
	var last time.Duration
	err := Play(t.Context(), demoFile(t), func(at time.Duration) { last = at }, normalize.New(&units, normalize.Config{}))
	if err != nil || units < 100 || last.Round(time.Second) != 8*time.Second {
		t.Errorf("played %d units up to %v: %v", units, last, err)
	}
}

func TestPlayReportsVideoThatEndsEarly(t *testing.T) {
	r := demoFile(t, encoder.Drop(encoder.Video, encoder.Interval{From: 2 * time.Second, To: time.Hour}))
	err := Play(t.Context(), r, func(time.Duration) {}, normalize.New(new(unitCounter), normalize.Config{}))
	if uneven, ok := errors.AsType[*UnevenError](err); !ok || uneven.End.Round(time.Second) != 8*time.Second {
		t.Errorf("got %#v, want an UnevenError that ends at 8s", err)
	}
}

func TestPlayStopsWhenCanceled(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	err := Play(ctx, demoFile(t), func(time.Duration) { cancel() }, normalize.New(new(unitCounter), normalize.Config{}))
	if !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want context.Canceled", err)
	}
}
