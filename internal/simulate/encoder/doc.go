// Package encoder simulates an encoder: it publishes a clip over RTMP as OBS or ffmpeg would.
// `shoal demo` uses it to play its clips. Benchmarks use it to send timestamped frames, and
// tests use it to simulate faults that ffmpeg cannot produce.
//
// A Clip is an FLV file in memory. Clip.Loop repeats its packets endlessly, a Transform alters such
// a sequence, and a Publisher sends the sequence in real time. Publisher.Run starts only the
// goroutine that reads the server's replies (see encoder/rtmp), and waits for it. No media is
// encoded or decoded.
package encoder
