package shape

import (
	"time"

	"shoal/internal/api/schema"
)

// ReplaySettings are the settings applied to a stream's replay.
type ReplaySettings struct {
	Privacy int64 `json:"privacy" rule:"required" enum:"1,2,3,4,5" doc:"5 (password protected) requires a password-protected stream."`
}

// NewLive is the request to create a live stream.
type NewLive struct {
	VideoText
	Name      string `json:"name" rule:"required,line,min=3,max=120"`
	ChannelID int64  `json:"channelId" rule:"required,min=1"`
	LiveChange
}

// LiveChange updates the settings specific to a live stream.
type LiveChange struct {
	SaveReplay          *bool           `json:"saveReplay"`
	PermanentLive       *bool           `json:"permanentLive"`
	ReplaySettings      *ReplaySettings `json:"replaySettings"`
	ReplayFollowsStream *bool           `json:"replayFollowsStream" doc:"Shoal extension: true gives the replay the privacy and passwords of the stream, which is the default for a new stream. Send replaySettings if false, and omit it if true."`
	LatencyMode         *int64          `json:"latencyMode" enum:"1,2,3"`
	Takeover            *int64          `json:"takeover" enum:"0,1" doc:"Shoal extension: 0 rejects a second encoder with the same stream key while the first is sending; 1 disconnects the first."`

	Schedules      schema.Clearable[[]LiveSchedule] `json:"schedules" rule:"max=100" doc:"Announced start times. They replace the stream's current ones, and do not start it."`
	Rehearsal      *bool                            `json:"rehearsal" doc:"Shoal extension: true keeps the encoder's media private and unrecorded until POST /api/v1/shoal/studio/{id}/release."`
	AbsenceTimeout *int64                           `json:"absenceTimeout" rule:"min=0,max=86400" doc:"Shoal extension: seconds that a broadcast stays open after its encoder stops. With 0, the default, a clean stop ends it."`
}

// LiveSchedule is an announced start time.
type LiveSchedule struct {
	StartAt time.Time `json:"startAt" rule:"required"`
}

// EventSettings control how a stream's broadcasts start and end. In a rehearsal, the encoder's
// media stays private until the owner releases it with Go live.
type EventSettings struct {
	Rehearsal      bool  `json:"rehearsal" doc:"Each broadcast must be released with Go live."`
	Rehearsing     bool  `json:"rehearsing" doc:"The next broadcast has not been released."`
	AbsenceTimeout int64 `json:"absenceTimeout" doc:"Seconds that a broadcast stays open after its encoder stops."`
	Paused         bool  `json:"paused,omitempty" doc:"The owner has started a break, during which the encoder feeds the rehearsal."`
}

// CreatedVideo identifies a new video.
type CreatedVideo struct {
	Video VideoID `json:"video"`
}

// VideoID holds a video's three identifiers.
type VideoID struct {
	ID        int64  `json:"id"`
	UUID      string `json:"uuid" format:"uuid"`
	ShortUUID string `json:"shortUUID"`
}

// LiveVideo holds the settings specific to a live stream. The ingest URLs are null for callers who
// cannot manage it.
type LiveVideo struct {
	StreamKey      *string         `json:"streamKey" doc:"Secret that allows publishing. Null except for the stream's owner and administrators."`
	RTMPURL        *string         `json:"rtmpUrl" doc:"Server URL to enter in the encoder."`
	RTMPSURL       *string         `json:"rtmpsUrl" doc:"The same over TLS. Null if RTMPS is off."`
	PermanentLive  bool            `json:"permanentLive"`
	SaveReplay     bool            `json:"saveReplay"`
	ReplaySettings *ReplaySettings `json:"replaySettings,omitempty"`
	LatencyMode    int64           `json:"latencyMode"`
	Schedules      []LiveSchedule  `json:"schedules"`
	Shoal          LiveExtra       `json:"shoal"`
}

// LiveExtra holds Shoal's additions to LiveVideo. Takeover is the policy for a second encoder; see
// LiveChange.
type LiveExtra struct {
	RTMPURLs []string `json:"rtmpUrls" doc:"All RTMP URLs of the cluster in order of preference, starting with this node's. Empty unless the user can manage the stream."`
	Takeover int64    `json:"takeover"`
	Declared bool     `json:"declared" doc:"The stream is defined in a node's configuration file and can only be changed there."`
	ReplayStatus
	EventSettings
}

// ReplayStatus describes how the privacy of a stream's next replay relates to the stream's own
// privacy.
type ReplayStatus struct {
	ReplayFollowsStream bool `json:"replayFollowsStream" doc:"The replay gets the privacy and passwords that the stream has when the broadcast ends."`
	ReplayMorePublic    bool `json:"replayMorePublic" doc:"The replay will be more public than the stream. Clients should warn the owner."`
}

// LiveSession is one broadcast of a stream.
type LiveSession struct {
	ID              int64           `json:"id"`
	StartDate       time.Time       `json:"startDate"`
	EndDate         *time.Time      `json:"endDate"`
	EndingProcessed bool            `json:"endingProcessed"`
	SaveReplay      bool            `json:"saveReplay"`
	ReplaySettings  *ReplaySettings `json:"replaySettings,omitempty"`
	ReplayVideo     *VideoID        `json:"replayVideo"`
	Error           *int64          `json:"error" doc:"4 if an error occurred; see shoal.error for details."`
	Shoal           SessionExtra    `json:"shoal"`
}

// SessionExtra holds Shoal's additions to LiveSession.
type SessionExtra struct {
	Error *string `json:"error"`
}
