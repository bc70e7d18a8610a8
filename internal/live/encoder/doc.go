// Package encoder simulates an encoder: it publishes a clip over RTMP as OBS or ffmpeg would.
// `shoal demo` uses it to play the embedded clip, benchmarks to send timestamped frames, and tests
// to misbehave in ways that ffmpeg cannot.
//
// A Clip is an FLV file in memory. Clip.Loop repeats its packets endlessly, a Transform alters such
// a sequence, and a Publisher sends one in real time. Publisher.Run starts only the goroutine that
// reads the server's replies (see encoder/rtmp), and waits for it. No media is encoded or decoded.
package encoder
