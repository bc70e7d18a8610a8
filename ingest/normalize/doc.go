// Package normalize repairs the timestamps of an encoder's packets, and converts the packets to
// Shoal's internal format (media.Unit, one encoded frame). It extends timestamps to 64 bits, aligns
// the tracks, and handles timestamp jumps and gaps, late or missing tracks, parameter changes and
// pauses in audio. The output is divided into runs, which are stretches of continuous timestamps.
// Each run begins with a media.Begin and starts at time 0. A Note warns the stream's owner of a
// problem with the encoder.
//
// Within a run, each audio frame starts where the previous one ends. The audio samples are therefore
// the clock: their drift is subtracted from every timestamp, and "the encoder's clock" in this
// package means the corrected one.
//
// The only time source is Packet.Arrival, so the same packets always produce the same units. There
// are no goroutines or timers, and every queue is bounded. Frames are repackaged (see
// internal/media/codec) but never re-encoded. A timestamp jump starts a new run without
// interrupting the broadcast.
package normalize
