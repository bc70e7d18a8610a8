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
	// places is how many viewers of a video are told one by one; the first stands for the others, too.
	places = 12
	// holds is how long a viewer is told to watch, and renew when that is told again: PeerTube's.
	holds, renew = 2 * time.Minute, 90 * time.Second
	// settle is how soon the first place is told again because it stands for others now, and how often views are told.
	settle = 30 * time.Second
	// talks is how many hosts are told at once, and mostVideos of how many videos in a round: the others have the next one.
	talks, mostVideos = 8, 100
	// patience is for one message, and rest how long a host is left alone that did not take one.
	patience, rest = 10 * time.Second, 5 * time.Minute
	mediaType      = "application/activity+json"
)

// report is what a video's instance has been told.
type report struct {
	name   string      // of the viewers: random, and the same as long as somebody watches, so that nobody is counted twice
	told   []time.Time // when, of each place
	first  int         // for how many the first one stands
	views  int64       // that are not told yet
	viewed time.Time   // when some were told last
}

// due says which places are to be told of now, if so many watch.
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

// stands is for how many the first place stands.
func stands(watch int) int { return max(watch-places+1, 1) }

// mail is what a host gets in a round.
type mail struct {
	inbox   string
	letters []letter
}

// letter is a message about a video, and what it changes once it is taken.
type letter struct {
	a     *activitypub.Activity
	taken func()
}

// round tells everybody what they are to know by now.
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

// address finds where a video's instance takes letters; false if it is to be left alone now.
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

// leave leaves a host alone for a while.
func (v *Views) leave(host string, err error, now time.Time) {
	if len(v.rests) >= maxCounted {
		clear(v.rests)
	}
	v.rests[host] = now.Add(rest)
	v.o.Log.Debug("failed to report viewers to origin instance", "host", host, "error", err)
}

// letters makes what is to be told of a video.
func (v *Views) letters(it *catalog.Video, r *report, watch int, due []int, viewed bool, now time.Time) (all []letter) {
	build := activitypub.Builder{At: v.o.At}
	number, owner := fmt.Sprint(it.ID), it.Channel.Account.URL
	for _, i := range due {
		if !it.IsLive { // nobody shows who watches a recording now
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

// post sends each host its letters, one after the other. One that does not take a letter gets no more.
func (v *Views) post(ctx context.Context, hosts map[string]*mail, now time.Time) {
	var tasks sync.WaitGroup
	var mu sync.Mutex // of what is noted about hosts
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

// send gives an inbox a letter, signed so that it can pass it on.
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
