// Package normalize converts an encoder's packets into media units with clean timing. It extends
// timestamps to 64 bits, aligns the tracks, and handles timestamp jumps and gaps, late or missing
// tracks, parameter changes and pauses in audio. The output is a series of runs. Each run begins
// with a media.Begin and has its own clock, which starts at 0.
//
// The only time source is Packet.Arrival, so the same packets always produce the same units. There
// are no goroutines or timers, and every queue is bounded. Only the framing of a frame is changed
// (see internal/media/codec). A timestamp jump starts a new run in the same session, not a new
// epoch.
package normalize
