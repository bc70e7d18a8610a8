package views

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/google/uuid"

	"shoal/federation/activitypub"
	"shoal/federation/ldsig"
	"shoal/internal/catalog"
	"shoal/internal/network/fetch"
)

// This file tells a remote video's origin how many people watch the video on this instance. It
// reports two numbers: viewers are the people watching now, and views are added to the video's
// permanent count.
//
// PeerTube expects one View activity per viewer, and forgets the viewer unless the activity is
// resent regularly. To limit the traffic, a video gets at most numSlots such activities, which are
// called slots. The first slot has a weight, the number of viewers that it stands for. For example,
// 20 viewers are reported as one slot with weight 9 and eleven slots with weight 1.

const (
	// numSlots is the most activities that report a video's viewers. Each stands for one viewer,
	// except the first, which stands for all the rest.
	numSlots = 12
	// viewerTTL is the lifetime of a reported viewer and renewInterval is the interval for
	// resending its View, as in PeerTube.
	viewerTTL, renewInterval = 2 * time.Minute, 90 * time.Second
	// minResendInterval is the minimum interval for resending the first slot when its weight
	// changes, and for reporting views.
	minResendInterval = 30 * time.Second
	// maxConcurrentHosts is the number of hosts contacted concurrently. maxVideos limits the videos
	// reported per round; the other videos wait for the next round.
	maxConcurrentHosts, maxVideos = 8, 100
	// sendTimeout is the timeout for one message, and failureBackoff is how long a host is skipped
	// after a failure.
	sendTimeout, failureBackoff = 10 * time.Second, 5 * time.Minute
	mediaType                   = "application/activity+json"
)

// report tracks what has been reported to a remote video's origin.
type report struct {
	// idPrefix is the random prefix of the View IDs. It stays the same while anyone is watching, so
	// that the origin does not count viewers twice.
	idPrefix    string
	sentAt      []time.Time // when each slot was last sent
	firstWeight int         // viewers that the first slot last represented
	views       int64       // views not yet reported
	viewsSentAt time.Time   // when views were last reported
}

// dueSlots returns the slots to send now, given the number of viewers.
// It also extends r.sentAt to cover any slots that are used for the first time.
func (r *report) dueSlots(viewers int, now time.Time) (slots []int) {
	for i := range min(viewers, numSlots) {
		if i == len(r.sentAt) {
			r.sentAt = append(r.sentAt, time.Time{})
		}
		sinceSent := now.Sub(r.sentAt[i])
		weightChanged := i == 0 && r.firstWeight != firstSlotWeight(viewers)
		if sinceSent >= renewInterval || weightChanged && sinceSent >= minResendInterval {
			slots = append(slots, i)
		}
	}
	return slots
}

// isObsolete reports whether nobody is watching, all views are reported, and the origin has
// forgotten any viewers that were reported to it.
func (r *report) isObsolete(viewers int, now time.Time) bool {
	hasOriginForgotten := len(r.sentAt) == 0 || now.Sub(r.sentAt[0]) > viewerTTL
	return viewers == 0 && r.views == 0 && hasOriginForgotten
}

// firstSlotWeight returns the number of viewers that the first slot represents.
func firstSlotWeight(viewers int) int { return max(viewers-numSlots+1, 1) }

// hostBatch is the batch of activities for one host in a round.
type hostBatch struct {
	inbox    string
	messages []message
}

// message is a View with a callback that records its successful delivery.
type message struct {
	activity    *activitypub.Activity
	onDelivered func()
}

// sendReports sends the reports that are due, starting with the most watched videos.
func (v *Views) sendReports(ctx context.Context) {
	now := v.o.Now()
	viewers := v.local.Counts(now)
	for video, n := range v.local.TakeViews(now) {
		v.reportFor(video).views += n
	}
	for video := range viewers {
		v.reportFor(video) // creates the report if it is missing
	}
	hosts := map[string]*hostBatch{}
	videosLeft := maxVideos
	mostViewersFirst := func(a, b string) int { return cmp.Or(-cmp.Compare(viewers[a], viewers[b]), cmp.Compare(a, b)) }
	for _, video := range slices.SortedFunc(maps.Keys(v.reports), mostViewersFirst) {
		r, n := v.reports[video], viewers[video]
		dueSlots := r.dueSlots(n, now)
		viewsDue := r.views > 0 && now.Sub(r.viewsSentAt) >= minResendInterval
		if len(dueSlots) == 0 && !viewsDue {
			if r.isObsolete(n, now) {
				delete(v.reports, video)
			}
			continue
		}
		videosLeft--
		if videosLeft < 0 {
			break
		}
		remoteVideo, inbox, ok := v.originInbox(ctx, video, now)
		if !ok {
			// The origin cannot be contacted. Keep the report only while someone is watching.
			if n == 0 {
				delete(v.reports, video)
			}
			continue
		}
		batch := hosts[remoteVideo.Remote.Host]
		if batch == nil {
			batch = &hostBatch{inbox: inbox}
			hosts[remoteVideo.Remote.Host] = batch
		}
		batch.messages = append(batch.messages, v.buildMessages(&remoteVideo, r, n, dueSlots, viewsDue, now)...)
	}
	v.sendBatches(ctx, hosts, now)
}

func (v *Views) reportFor(video string) *report {
	r := v.reports[video]
	if r == nil {
		r = &report{idPrefix: uuid.NewString()}
		v.reports[video] = r
	}
	return r
}

// originInbox returns a remote video and its origin's inbox. ok is false if the origin must not be
// contacted now.
func (v *Views) originInbox(ctx context.Context, video string, now time.Time) (remoteVideo catalog.Video, inbox string, ok bool) {
	remoteVideo, err := v.o.Videos.Video(ctx, video)
	if err != nil {
		return remoteVideo, "", false
	}
	if remoteVideo.Remote == nil || now.Before(v.backoffUntil[remoteVideo.Remote.Host]) {
		return remoteVideo, "", false
	}
	if v.o.Muted != nil {
		muted, err := v.o.Muted(ctx, remoteVideo.Remote.Host)
		if err != nil {
			return remoteVideo, "", false
		}
		if muted {
			return remoteVideo, "", false
		}
	}
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	const refresh = false // a cached actor will do
	owner, err := v.o.Actors.Get(ctx, remoteVideo.Channel.Account.URL, refresh)
	if err != nil {
		v.backOff(remoteVideo.Remote.Host, err, now)
		return remoteVideo, "", false
	}
	return remoteVideo, owner.SharedInbox(), true
}

// backOff skips a host for failureBackoff after an error.
func (v *Views) backOff(host string, err error, now time.Time) {
	// maxTotals also bounds the maps that are keyed by host. Forgetting the backoffs only causes some
	// early retries.
	if len(v.backoffUntil) >= maxTotals {
		clear(v.backoffUntil)
	}
	v.backoffUntil[host] = now.Add(failureBackoff)
	v.o.Log.Debug("failed to report viewers to origin instance", "host", host, "error", err)
}

// buildMessages builds the Views that are due for a video.
func (v *Views) buildMessages(
	remoteVideo *catalog.Video,
	r *report,
	viewers int,
	dueSlots []int,
	viewsDue bool,
	now time.Time,
) (all []message) {
	build := activitypub.Builder{At: v.o.At}
	videoID, owner := fmt.Sprint(remoteVideo.ID), remoteVideo.Channel.Account.URL
	for _, i := range dueSlots {
		if !remoteVideo.IsLive {
			// Current viewers are shown only for live streams, so send nothing. Mark the slot as
			// sent, so that it is not due again in every round.
			r.sentAt[i] = now
			continue
		}
		weight := 1
		a := build.ViewViewer(remoteVideo.Remote.URL, videoID, fmt.Sprintf("%s-%d", r.idPrefix, i+1), now.Add(viewerTTL), owner)
		if i == 0 {
			weight = firstSlotWeight(viewers)
		}
		if weight > 1 {
			a.Together(int64(weight)) // sets the count that this activity represents
		}
		all = append(all, message{a, func() {
			r.sentAt[i] = now
			if i == 0 {
				r.firstWeight = weight
			}
		}})
	}
	if !viewsDue {
		return all
	}
	r.viewsSentAt = now
	// Views are reported like viewers: at most numSlots activities, the first of which also carries
	// the remaining views.
	activityCount := min(r.views, numSlots)
	for i := range activityCount {
		weight := int64(1)
		a := build.ViewCount(remoteVideo.Remote.URL, videoID, uuid.NewString(), owner)
		if i == 0 {
			weight = r.views - activityCount + 1
		}
		if weight > 1 {
			a.Together(weight) // sets the count that this activity represents
		}
		all = append(all, message{a, func() { r.views -= weight }})
	}
	return all
}

// sendBatches sends each host its activities in order, stopping at that host's first failure.
func (v *Views) sendBatches(ctx context.Context, hosts map[string]*hostBatch, now time.Time) {
	var tasks sync.WaitGroup
	var mu sync.Mutex // guards v.backoffUntil
	semaphore := make(chan struct{}, maxConcurrentHosts)
	for host, batch := range hosts {
		semaphore <- struct{}{}
		tasks.Go(func() {
			defer func() { <-semaphore }()
			for _, msg := range batch.messages {
				if err := v.send(ctx, batch.inbox, msg.activity); err != nil {
					mu.Lock()
					defer mu.Unlock()
					v.backOff(host, err, now)
					return
				}
				msg.onDelivered()
			}
		})
	}
	tasks.Wait()
}

// send posts an activity with a linked-data signature, so that the origin can forward it.
func (v *Views) send(ctx context.Context, inbox string, a *activitypub.Activity) error {
	key, err := v.o.Key(ctx)
	if err != nil {
		return err
	}
	body, err := ldsig.Sign(a, activitypub.KeyID(a.Actor), key, v.o.Now())
	if err != nil {
		return err
	}
	_, err = v.o.Client.Do(ctx, fetch.Request{
		Method: http.MethodPost, URL: inbox, Accept: activitypub.Accept, ContentType: mediaType, Body: body, Timeout: sendTimeout,
		Sign: func(r *http.Request) error { return v.o.Sign(r, body, a.Actor) },
	})
	return err
}
