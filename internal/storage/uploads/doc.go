// Package uploads receives video and audio files in resumable pieces, and converts them to
// recordings in the same format as those of live streams.
//
//	uploads/<video>.json    the upload's Metadata
//	uploads/<video>.file    the bytes received so far
//
// A file stays on the node that received it until its video is ready. If processing takes more than
// a minute, the file is replicated to a second node. That node takes over if the first node is
// lost. A file that failed for a reason other than its contents is kept for a day, so that it can
// be retried.
//
// H.264 and AAC are copied as they are, unless the video has long pauses or the audio is in ADTS
// frames. Everything else is transcoded by ffmpeg to a constant frame rate, with limits on time,
// size and memory. The format is detected from the file's first bytes and passed explicitly to
// ffmpeg, and ffmpeg is not allowed to open any other input. A playlist that is disguised as a
// media file therefore has no effect.
//
// Files are sorted into lanes (separate queues) by the amount of work that they need, so a short
// clip never waits for a day-long video. Within a lane, users take turns. Each lane processes one
// file at a time. Only one lane's ffmpeg runs at any moment, in time slices of 20 s, and all ffmpeg
// processes are paused while live streams need the CPU.
//
// Run starts a goroutine for each file in progress and waits for them. Callers are responsible for
// authorization.
package uploads
