// Package cutter divides a live stream's media units into chunks, parts and segments. A unit is one
// encoded frame, and a run is the units between two discontinuities.
//
// A Cutter is deterministic: the same units produce the same init segments and chunks, byte for
// byte, on every node. It has no goroutines, I/O or clock. It never holds back a live video frame
// (see Config.File), and holds audio for a few seconds at most. It does not parse codec data, and
// leaves the byte layout to segmenter/cmaf.
//
// # Time
//
// Each track has its own output time, the "written clock". It is the total duration of the samples
// written so far, which is the decode time (tfdt) of the next sample. A unit carries its time on
// the encoder's clock and an estimated duration. Its sample starts at the written clock and ends
// when the next unit is expected. One sample therefore absorbs any rounding error or lateness,
// errors do not accumulate, and a unit can be written without waiting for the next unit. Decode
// times are contiguous, except at very low frame rates. Audio units that are contiguous keep their
// exact durations, because players play audio frames back to back.
//
// After a discontinuity, the new run continues from the furthest written clock, so decode times
// never decrease within an epoch. Begin.NotBefore carries the clock over from the previous epoch.
//
// # Parts
//
// In a stream with video, a part is a sequence of video frames and the audio for the same period. A
// part is closed as soon as the next frame is not expected to fit. No part or sample is longer than
// the part target. A part is shorter than 85 % of the target only at the end of a segment or run,
// if the encoder was more than 0.5 s late, or if it holds only audio and the next frame does not fit.
//
// To keep parts full, a written clock may lag the encoder's clock by up to 0.5 s, or 1.5 s with
// B-frames. No gap between the frames of a run is longer than that, so variable frame rates still
// give full parts. After a gap, frames are decoded early but presented on time, and the following
// samples are lengthened until the clock has caught up. Catching up is impossible if a single frame
// fills a part (below 5.6 fps with 0.21 s parts). Once such a track lags by 0.1 s, the Cutter emits
// a short part or leaves a gap in the decode times.
//
// An audio frame belongs to the part whose video covers the frame's start time. Early audio is held
// until that video arrives, and late audio goes into the open part. As a result, a started part
// always has video, a chunk's segment and part numbers are final when it is emitted, and a
// segment's audio is about as long as its video.
//
// If video stops, audio is held for a second, because late or bursty video may still fill the
// pause, and the same period must not appear in two parts. After that time, and at the end of a
// run, audio forms parts on its own until video returns. A video part that is closed short for this
// reason ends its segment. The first audio-only part's duration is counted from the end of the last
// video part. Audio that arrived too late for that video part is included, but not counted.
//
// # Segments
//
// A segment ends just before a keyframe. If no keyframe arrives in time, the segment ends at a part
// boundary. Its video and its audio are each shorter than 2.5 s, whatever the encoder does, so the
// duration never rounds to more than EXT-X-TARGETDURATION.
//
// # Alternates
//
// Additional video tracks use the same part and segment boundaries as the first video track. See
// Cutter.Alternate.
package cutter
