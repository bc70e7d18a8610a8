package shape

import "time"

// RedundancyChange enables or disables mirroring of a host's videos.
type RedundancyChange struct {
	Allowed *bool `json:"redundancyAllowed" doc:"Required."`
}

// MirrorRules control which instances may mirror local videos.
type MirrorRules struct {
	Accept string   `json:"accept" rule:"required" enum:"nobody,followings,chosen,anybody" doc:"Which instances can mirror local videos: none, followed instances, those listed in hosts, or all."`
	Hosts  []string `json:"hosts" rule:"required,max=100" item:"line,min=1,max=255" doc:"Hostnames of the allowed instances."`
}

// MirroredVideo is a video with its mirrors.
type MirroredVideo struct {
	ID           int64        `json:"id"`
	Name         string       `json:"name"`
	URL          string       `json:"url"`
	UUID         string       `json:"uuid"`
	Redundancies VideoMirrors `json:"redundancies"`
}

// VideoMirrors lists a video's mirrors by the kind of their files.
type VideoMirrors struct {
	Files              []Mirror `json:"files" doc:"Always empty."`
	StreamingPlaylists []Mirror `json:"streamingPlaylists"`
}

// Mirror is one instance's mirror of a video.
type Mirror struct {
	FileURL   string     `json:"fileUrl"`
	Strategy  *string    `json:"strategy" doc:"manual for this instance's own mirror, and otherwise null."`
	ExpiresOn *time.Time `json:"expiresOn"`
	Size      int64      `json:"size" doc:"Always 0, because mirrors here are caches."`
}
