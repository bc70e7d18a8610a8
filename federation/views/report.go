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

const (
	// places is the number of a video's viewers that are reported individually. The first slot also
	// carries the remainder.
	places = 12
	// holds is the lifetime of a reported viewer and renew the interval for resending it, as in
	// PeerTube.
	holds, renew = 2 * time.Minute, 90 * time.Second
	// settle is the minimum interval for resending the first slot when its weight changes, and for
	// reporting views.
	settle = 30 * time.Second
	// talks is the number of hosts contacted concurrently. mostVideos limits the videos reported
	// per round; the rest wait for the next.
	talks, mostVideos = 8, 100
	// patience is the timeout for one message, and rest is how long a host is skipped after a
	// failure.
	patience, rest = 10 * time.Second, 5 * time.Minute
	mediaType      = "application/activity+json"
)

// report tracks what has been reported to a remote video's origin.
type report struct {
	// random prefix of the View IDs, stable while anyone watches to avoid double counting
	name   string
	told   []time.Time // when each slot was last sent
	first  int         // viewers that the first slot last represented
	views  int64       // views not yet reported
	viewed time.Time   // when views were last reported
}

// due returns the slots to send now, given the number of viewers.
func (r *report) due(watch int, now time.Time) (all []int) {
	for i := range min(watch, places) {
		if i == len(r.told) {
			r.told = append(r.told, time.Time{})
		}
		since := now.Sub(r.told[i])
		if since >= renew || i == 0 && r.first != stands(watch) && since >= settle {
			all = append(all, i)
		}
	}
	return all
}

// stands returns the number of viewers that the first slot represents.
func stands(watch int) int { return max(watch-places+1, 1) }

// mail is the batch of activities for one host in a round.
type mail struct {
	inbox   string
	letters []letter
}

// letter is a View with a callback that records its successful delivery.
type letter struct {
	a     *activitypub.Activity
	taken func()
}

// round sends the reports that are due, starting with the most watched videos.
func (v *Views) round(ctx context.Context) {
	now := v.o.Now()
	watch := v.here.Counts(now)
	for video, n := range v.here.Take(now) {
		v.report(video).views += n
	}
	for video := range watch {
		v.report(video)
	}
	hosts := map[string]*mail{}
	left := mostVideos
	for _, video := range slices.SortedFunc(maps.Keys(v.reports), func(a, b string) int { return cmp.Or(-cmp.Compare(watch[a], watch[b]), cmp.Compare(a, b)) }) {
		r, n := v.reports[video], watch[video]
		due, viewed := r.due(n, now), r.views > 0 && now.Sub(r.viewed) >= settle
		if len(due) == 0 && !viewed {
			if n == 0 && r.views == 0 && (len(r.told) == 0 || now.Sub(r.told[0]) > holds) {
				delete(v.reports, video)
			}
			continue
		}
		if left--; left < 0 {
			break
		}
		it, inbox, ok := v.address(ctx, video, now)
		if !ok {
			if n == 0 {
				delete(v.reports, video)
			}
			continue
		}
		m := hosts[it.Remote.Host]
		if m == nil {
			m = &mail{inbox: inbox}
			hosts[it.Remote.Host] = m
		}
		m.letters = append(m.letters, v.letters(&it, r, n, due, viewed, now)...)
	}
	v.post(ctx, hosts, now)
}

func (v *Views) report(video string) *report {
	r := v.reports[video]
	if r == nil {
		r = &report{name: uuid.NewString()}
		v.reports[video] = r
	}
	return r
}

// address returns a remote video and its origin's inbox. ok is false if the origin must not be
// contacted now.
func (v *Views) address(ctx context.Context, video string, now time.Time) (it catalog.Video, inbox string, ok bool) {
	it, err := v.o.Videos.Video(ctx, video)
	if err != nil || it.Remote == nil || now.Before(v.rests[it.Remote.Host]) {
		return it, "", false
	}
	if v.o.Muted != nil {
		if muted, err := v.o.Muted(ctx, it.Remote.Host); err != nil || muted {
			return it, "", false
		}
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	owner, err := v.o.Actors.Get(ctx, it.Channel.Account.URL, false)
	if err != nil {
		v.leave(it.Remote.Host, err, now)
		return it, "", false
	}
	return it, owner.SharedInbox(), true
}

// leave skips a host for the duration rest after an error.
func (v *Views) leave(host string, err error, now time.Time) {
	if len(v.rests) >= maxCounted {
		clear(v.rests)
	}
	v.rests[host] = now.Add(rest)
	v.o.Log.Debug("failed to report viewers to origin instance", "host", host, "error", err)
}

// letters builds the Views that are due for a video.
func (v *Views) letters(it *catalog.Video, r *report, watch int, due []int, viewed bool, now time.Time) (all []letter) {
	build := activitypub.Builder{At: v.o.At}
	number, owner := fmt.Sprint(it.ID), it.Channel.Account.URL
	for _, i := range due {
		if !it.IsLive { // current viewers are shown only for live streams
			r.told[i] = now
			continue
		}
		n := 1
		a := build.ViewViewer(it.Remote.URL, number, fmt.Sprintf("%s-%d", r.name, i+1), now.Add(holds), owner)
		if i == 0 {
			if n = stands(watch); n > 1 {
				a.Together(int64(n))
			}
		}
		all = append(all, letter{a, func() {
			r.told[i] = now
			if i == 0 {
				r.first = n
			}
		}})
	}
	if !viewed {
		return all
	}
	r.viewed = now
	some := min(r.views, places)
	for i := range some {
		n := int64(1)
		a := build.ViewCount(it.Remote.URL, number, uuid.NewString(), owner)
		if i == 0 {
			if n = r.views - some + 1; n > 1 {
				a.Together(n)
			}
		}
		all = append(all, letter{a, func() { r.views -= n }})
	}
	return all
}

// post sends each host its activities in order, stopping at that host's first failure.
func (v *Views) post(ctx context.Context, hosts map[string]*mail, now time.Time) {
	var tasks sync.WaitGroup
	var mu sync.Mutex // guards v.rests
	room := make(chan struct{}, talks)
	for host, m := range hosts {
		room <- struct{}{}
		tasks.Go(func() {
			defer func() { <-room }()
			for _, l := range m.letters {
				if err := v.send(ctx, m.inbox, l.a); err != nil {
					mu.Lock()
					defer mu.Unlock()
					v.leave(host, err, now)
					return
				}
				l.taken()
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
		Method: http.MethodPost, URL: inbox, Accept: activitypub.Accept, ContentType: mediaType, Body: body, Timeout: patience,
		Sign: func(r *http.Request) error { return v.o.Sign(r, body, a.Actor) },
	})
	return err
}
