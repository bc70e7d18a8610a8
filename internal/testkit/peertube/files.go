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
	jobsDoomed // their input has been moved
)

// transcode starts the work on a video's new file.
func (s *Server) transcode(v *Video) {
	v.State, v.jobs = Published, jobsDone
	if s.state.Busy {
		v.State = Transcoding
	} else if s.state.Overloaded {
		v.jobs = jobsWaiting
	}
}

// moveFile breaks a running transcoding at once, and the waiting jobs when they start.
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

// replacementRefusal returns the status with which a video's file may not be replaced, or 0. It
// follows checkCanUpdateVideoFile in PeerTube's validators/videos/video-source.ts.
func (s *Server) replacementRefusal(v *Video) int {
	switch {
	case !s.state.FileUpdates:
		return 403
	case v.StreamKey != "":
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

// replaceFile keeps all of a video but its file. Like PeerTube's controllers/api/videos/source.ts, it
// answers with the source, and not with the video.
func (s *Server) replaceFile(v, file *Video) (int, any) {
	if status := s.replacementRefusal(v); status != 0 {
		return problem(status, "")
	}
	v.Filename, v.Size, v.Checksum = file.Filename, file.Size, file.Checksum
	v.Blocked = v.Blocked || s.state.AutoBlock
	s.transcode(v)
	return 200, object{"inputFilename": v.Filename}
}
