package peertube

import (
	"encoding/json"
	"strconv"
)

// jobs is the state of the jobs that make a published video's smaller resolutions.
type jobs int

const (
	jobsDone jobs = iota
	jobsWaiting
	jobsDoomed // they will fail, because their input file has been moved
)

// transcode sets the state of a video that has a new file. Normally, the video is published at
// once. On a Busy server, it stays in Transcoding. On an Overloaded server, it is published while
// its jobs wait.
func (s *Server) transcode(v *Video) {
	v.State, v.jobs = Published, jobsDone
	if s.state.Busy {
		v.State = Transcoding
	} else if s.state.Overloaded {
		v.jobs = jobsWaiting
	}
}

// moveFile simulates the move of a video's file after a change of privacy. A running transcoding
// fails at once. Waiting jobs fail later, in FinishJobs.
func (v *Video) moveFile() {
	if v.State == Transcoding {
		v.State = TranscodingFailed
	}
	if v.jobs == jobsWaiting {
		v.jobs = jobsDoomed
	}
}

// FinishJobs ends the overload, and runs the jobs that have waited.
func (s *State) FinishJobs() {
	s.Overloaded = false
	for _, v := range s.Videos {
		if v.jobs == jobsDoomed {
			v.State = TranscodingFailed
		}
		v.jobs = jobsDone
	}
}

// replacementRefusal returns the HTTP status that refuses to replace a video's file, or 0 if it may
// be replaced. It follows checkCanUpdateVideoFile in PeerTube's validators/videos/video-source.ts.
func (s *Server) replacementRefusal(v *Video) int {
	switch {
	case !s.state.FileUpdates:
		return 403
	case v.StreamKey != "": // a live stream
		return 400
	case v.State == Transcoding:
		return 409
	}
	return 0
}

func (s *Server) beginReplacement(x *exchange) (int, any) {
	if status := s.replacementRefusal(x.video); status != 0 {
		return problem(status, "")
	}
	file := newVideo()
	file.Size, _ = strconv.ParseInt(x.Header.Get("X-Upload-Content-Length"), 10, 64)
	if err := json.Unmarshal(x.body, &file.Fields); err != nil {
		return problem(400, "")
	}
	if file.Size == 0 || file.Filename == "" {
		return problem(400, "")
	}
	return s.openUpload(x, file)
}

// replaceFile gives v the uploaded file, and keeps the rest of v. Like PeerTube's
// controllers/api/videos/source.ts, it answers with a description of the file, and not with the
// video.
func (s *Server) replaceFile(v, file *Video) (int, any) {
	if status := s.replacementRefusal(v); status != 0 {
		return problem(status, "")
	}
	v.Filename, v.Size, v.Checksum = file.Filename, file.Size, file.Checksum
	v.Blocked = v.Blocked || s.state.AutoBlock
	s.transcode(v)
	return 200, object{"inputFilename": v.Filename}
}
