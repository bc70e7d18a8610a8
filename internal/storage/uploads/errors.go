package uploads

import "shoal/cluster/state"

// Errors that reject an upload request. Their texts are shown to the user.
var (
	ErrNoFFmpeg = &state.Refusal{
		Code: "upload_no_ffmpeg",
		Text: "Uploads are unavailable because ffmpeg is not installed on the server. Contact an administrator.",
	}
	ErrTooLarge = &state.Refusal{Code: "upload_too_large", Text: "The file is too large. The maximum size is 64 GB."}
	ErrNoDisk   = &state.Refusal{
		Code: "disk_unavailable",
		Text: "The recordings disk is missing or has failed. An administrator can find details under Admin > Overview.",
	}
	ErrNoSpace = &state.Refusal{
		Code: "upload_no_room",
		Text: "There is not enough disk space for this file. Delete some videos or contact an administrator.",
	}
	ErrTooMany    = &state.Refusal{Code: "upload_many", Text: "Too many uploads are in progress. Wait for one to finish, or cancel one."}
	ErrNotFound   = &state.Refusal{Code: "upload_none", Text: "Upload not found or expired. Start the upload again."}
	ErrProcessing = &state.Refusal{Code: "upload_making", Text: "The video is already being processed. There is no need to retry."}
	ErrOffset     = &state.Refusal{
		Code: "upload_place",
		Text: "The upload offset does not match the data received. Query the current offset and resume from there.",
	}
	ErrSuperseded = &state.Refusal{Code: "upload_taken", Text: "The upload was resumed on another connection."}
	ErrFormat     = &state.Refusal{
		Code: "upload_kind",
		Text: "Unsupported file format. Upload an MP4, MOV, MKV, WebM, AVI, TS, FLV, MP3, MP2, M4A, AAC, AIFF, WMA, OGG, FLAC or WAV file.",
	}
)
