package cutter

import (
	"testing"

	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

// discard is an output that costs nothing.
type discard struct{ chunks, bytes int }

func (d *discard) Begin(*media.Init) error { return nil }

func (d *discard) Append(c *media.Chunk) error {
	d.chunks++
	d.bytes += len(c.Data)
	return nil
}

// BenchmarkCutter cuts 10 s of 2.5 Mbit/s video (30 fps, keyframes every 2 s) with 128 kbit/s audio
// per iteration. cpu-% is the share of one core that a real-time stream uses.
func BenchmarkCutter(b *testing.B) {
	const seconds = 10
	v, a := video(planFrames(30, seconds, 2), 30), audio(48000, 0, seconds)
	for i := range v {
		v[i].Payload = make([]byte, 2_500_000/8/30)
	}
	for i := range a {
		a[i].Payload = make([]byte, 128_000*1024/48000/8)
	}
	r := both(v, a)
	size := 0
	for i := range r.units {
		size += len(r.units[i].Payload)
	}
	b.SetBytes(int64(size))
	b.ReportAllocs()
	chunks := 0
	for b.Loop() {
		out := &discard{}
		c := New("live", media.Epoch{N: 7}, media.Position{}, out, Config{})
		assert.NoError(b, c.Begin(r.begin))
		for i := range r.units {
			assert.NoError(b, c.Unit(r.units[i]))
		}
		assert.NoError(b, c.Close())
		chunks = out.chunks
	}
	perSecond := float64(b.Elapsed().Nanoseconds()) / float64(b.N) / seconds
	b.ReportMetric(perSecond, "ns/stream-s")
	b.ReportMetric(perSecond/1e7, "cpu-%")
	b.ReportMetric(float64(chunks)/seconds, "chunks/stream-s")
}
