package uploads

import "shoal/cluster/state"

// What is refused, with what to do.
var (
	ErrNoFFmpeg = &state.Refusal{Code: "upload_no_ffmpeg", Text: "This node cannot make videos of files: ffmpeg is not installed there. Ask an admin."}
	ErrTooLarge = &state.Refusal{Code: "upload_too_large", Text: "The file is too large for this instance: at most 64 GB are taken."}
	ErrRoom     = &state.Refusal{Code: "upload_no_room", Text: "The disk has no room for this file: delete videos that are not needed, or ask an admin."}
	ErrMany     = &state.Refusal{Code: "upload_many", Text: "Too many files are being uploaded: wait until one has come, or cancel one."}
	ErrNone     = &state.Refusal{Code: "upload_none", Text: "There is no such upload (any more): begin anew."}
	ErrMaking   = &state.Refusal{Code: "upload_making", Text: "The video is being made of its file: nothing needs to be tried again."}
	ErrPlace    = &state.Refusal{Code: "upload_place", Text: "These bytes do not go on from what has come: ask how much there is, and go on from there."}
	ErrTaken    = &state.Refusal{Code: "upload_taken", Text: "The upload goes on over another connection."}
	ErrKind     = &state.Refusal{Code: "upload_kind", Text: "This is no video that is taken here: send MP4, MOV, MKV, WebM, AVI, TS, FLV, MP3, M4A, OGG, FLAC or WAV."}
)
