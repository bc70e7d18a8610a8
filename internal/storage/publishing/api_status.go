package publishing

import (
	"cmp"
	"slices"

	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/grants"
	"shoal/internal/storage/publishing/peertube"
	"shoal/internal/storage/publishing/remote"
)

type statusQuery struct {
	Video string `json:"video" rule:"line,max=36" doc:"List only the video or stream with this UUID."`
}

// Status is the reply of getPublishing.
type Status struct {
	Destinations []DestinationStatus `json:"destinations"`
}

// DestinationStatus is a destination without its secrets.
type DestinationStatus struct {
	ID        string             `json:"id"`
	Kind      string             `json:"kind" enum:"peertube,webdav"`
	Name      string             `json:"name" doc:"user@host"`
	URL       string             `json:"url"`
	Username  string             `json:"username"`
	Expired   bool               `json:"expired" doc:"Everything waits until the user logs in again."`
	Orphaned  bool               `json:"orphaned" doc:"Its user was deleted. It is disconnected once its copies are deleted."`
	Leaving   bool               `json:"leaving" doc:"Its user has asked to remove all copies. It is then disconnected."`
	Channels  []peertube.Channel `json:"channels"`
	Channel   int64              `json:"channelId"`
	Automatic []int64            `json:"automatic"`
	Videos    []CopyStatus       `json:"videos" doc:"Newest first."`
	Lives     []LiveStatus       `json:"lives" doc:"The streams that also go live there."`
}

// CopyStatus describes a video's copy.
type CopyStatus struct {
	UUID    string        `json:"uuid"`
	Name    string        `json:"name"`
	State   string        `json:"state" enum:"waiting,uploading,updating,published,outdated,missed,refused,restricting,removing,removed"`
	Private bool          `json:"private" doc:"The copy is private on PeerTube, or in a hidden folder on WebDAV."`
	Sealed  bool          `json:"sealed" doc:"The copy on WebDAV is encrypted. Its URL is then a path on this site."`
	Percent int           `json:"percent"`
	URL     string        `json:"url" doc:"Empty until the file has arrived."`
	Reason  remote.Reason `json:"reason" doc:"Why it waits or was refused, such as unreachable, login, quota, moderation or board."`
	Detail  string        `json:"detail" doc:"In English."`
}

// LiveStatus describes a stream's remote live.
type LiveStatus struct {
	UUID   string         `json:"uuid"`
	URL    string         `json:"url" doc:"Empty until it is prepared."`
	Reason remote.Reason  `json:"reason"`
	Detail string         `json:"detail"`
	Job    *api.JobStatus `json:"job" doc:"The restream; null until it is prepared."`
}

func (q *Queue) getStatus(c *api.Call, query *statusQuery, _ *api.None) (Status, error) {
	status := Status{Destinations: []DestinationStatus{}}
	all, err := q.Store.destinations(c.Context(), c.User.ID)
	if err != nil {
		return status, err
	}
	if len(all) == 0 {
		return status, nil
	}
	activities := q.activities(c.Context())
	for _, d := range all {
		items, err := q.Store.items(c.Context(), d, query.Video)
		if err != nil {
			return status, err
		}
		s := d.status()
		for _, it := range slices.Backward(items) {
			next := it.nextStep()
			a := d.activityOf(it.uuid, activities)
			if next.publishes() && (it.source.unconfirmed || q.awaitsReview(c.Context(), d)) {
				a = activity{Reason: grants.WaitReason}
			}
			if next != stepForget { // omit a record that is about to be deleted
				s.Videos = append(s.Videos, it.status(a))
			}
		}
		s.Lives, err = q.liveStatuses(c, d, query.Video, activities)
		if err != nil {
			return status, err
		}
		status.Destinations = append(status.Destinations, s)
	}
	return status, nil
}

func (d *destination) status() DestinationStatus {
	return DestinationStatus{
		ID:        d.ID,
		Kind:      d.Kind,
		Name:      d.name(),
		URL:       d.URL,
		Username:  d.Username,
		Expired:   d.Expired,
		Orphaned:  d.Orphaned,
		Leaving:   d.Leaving,
		Channels:  api.EmptyIfNil(d.Channels),
		Channel:   d.Channel.ID,
		Automatic: api.EmptyIfNil(d.Automatic),
		Videos:    []CopyStatus{},
	}
}

// activityOf returns what to show the user about the work on a subject, which is a video or a
// remote live stream. That is the state of the subject's own task if it is sending or the
// destination has no failure, and otherwise the destination's failure. all is the leader's report,
// indexed by task key or destination ID. It is nil if the leader is unreachable.
func (d *destination) activityOf(subject string, all map[string]activity) activity {
	own := all[task{to: d, subject: subject}.key()]
	switch {
	case d.Expired:
		return activity{Reason: remote.LoginNeeded}
	case all == nil:
		return activity{Reason: remote.Unreachable, Detail: "The node that publishes is unreachable."}
	case own.Sending || all[d.ID].Reason == "":
		return own
	}
	return all[d.ID]
}

// status describes a video's copy for the API. While a step is left, the reason comes from a, the
// activity of that step. Otherwise it explains why the copy stays as it is.
func (it *item) status(a activity) CopyStatus {
	s := CopyStatus{
		UUID:    it.uuid,
		Name:    cmp.Or(it.source.name, it.Name),
		State:   it.state(a),
		Private: it.isPrivate(),
		Sealed:  it.isSealed(),
		URL:     it.Ref.URL,
	}
	if s.Sealed {
		s.URL = it.sealedURL()
	} else if s.Private && it.Hidden.ID != "" {
		s.URL = it.Hidden.URL
	}
	if it.nextStep() == stepRetrieve { // the copy may be the only one, and is downloaded before its removal
		a.Reason = cmp.Or(a.Reason, reasonOnlyCopy)
	}
	// If a storage limit has deleted ("freed") the local video, there is nothing to upload again.
	if it.isFreed() && a.Reason == remote.ProcessingFailed {
		a = activity{Reason: reasonFreed, Detail: "The server could not process the video."}
	}
	if it.nextStep() != stepNone {
		s.Percent, s.Reason, s.Detail = a.Percent, a.Reason, a.Detail
	} else {
		s.Reason, s.Detail = it.idleReason()
	}
	return s
}

// idleReason explains why a copy that has no step left stays as it is. The reason is empty if there
// is nothing to explain. The terms are defined in plan.go.
func (it *item) idleReason() (reason remote.Reason, detail string) {
	switch {
	case it.isRetrieved():
		return reasonRetrieved, ""
	case it.isMissed():
		return reasonMissed, ""
	case it.isJoined():
		return reasonJoined, ""
	case it.isFreed():
		return reasonFreed, ""
	case it.isUnmatched():
		return reasonUnmatched, ""
	case it.hasRemovedPart():
		return reasonHidden, ""
	case it.Refusal != "":
		return remote.Refused, it.Refusal
	case it.isUploaded() && it.needsNotice():
		return reasonIncomplete, ""
	}
	return "", ""
}

// isPrivate returns CopyStatus.Private. A copy normally counts as private only once the server has
// confirmed its privacy. There is one exception on PeerTube: after a replacement was given up, the
// outdated copy never gets that confirmation, so it is enough that no step is left.
func (it *item) isPrivate() bool {
	isSettled := it.Confirmed || it.to.Kind == kindPeerTube && it.nextStep() == stepNone
	return isSettled && it.Privacy == catalog.Private
}

// state returns CopyStatus.State. isRetrieved means that the copy was downloaded as a private
// video, isFreed that the video was deleted for space, isMissed that this happened before its
// upload, and isUnmatched that a restore has lost the video.
func (it *item) state(a activity) string {
	next := it.nextStep()
	switch {
	case next.removes(), next == stepRemoveOld && !it.isUploaded():
		return "removing"
	case next == stepRestrict:
		return "restricting"
	case next == stepUpload && a.Sending:
		return "uploading"
	case next == stepUpload, next == stepHideOld:
		return "waiting"
	case next != stepNone:
		return "updating"
	case it.Excluded, it.isRetrieved():
		return "removed"
	case it.isMissed():
		return "missed"
	case it.isUnmatched() && !it.isUploaded():
		return "waiting"
	case it.isUnmatched(), it.isJoined(), it.isFreed() && it.isUploaded():
		return "published"
	case !it.isUploaded():
		return "refused"
	case it.isOutdated():
		return "outdated"
	}
	return "published"
}

// liveStatuses describes the streams that also go live at a destination. If only is not empty, it
// describes just the stream with that UUID.
func (q *Queue) liveStatuses(c *api.Call, d *destination, only string, activities map[string]activity) ([]LiveStatus, error) {
	all := []LiveStatus{}
	for _, l := range d.Lives {
		stream, err := q.streamOf(c.Context(), l)
		if err != nil {
			return nil, err
		}
		if stream == nil || only != "" && only != l.Stream {
			continue
		}
		s := LiveStatus{UUID: l.Stream}
		// Details is set once the remote live and its restream are prepared.
		if l.Details != "" {
			s.URL, s.Job = l.Ref.URL, q.Restreams.Status(c, stream.LiveID(), l.ID)
		}
		if !l.isSettled(d, stream) {
			a := d.activityOf(l.ID, activities)
			if q.awaitsReview(c.Context(), d) {
				a = activity{Reason: grants.WaitReason}
			}
			s.Reason, s.Detail = a.Reason, a.Detail
		}
		all = append(all, s)
	}
	return all, nil
}
