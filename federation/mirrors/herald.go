package mirrors

import (
	"context"
	"crypto/rsa"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"time"

	"shoal/federation/activitypub"
	"shoal/federation/ldsig"
)

const (
	// lasts is how long an instance may count on what it was told, should this one vanish; renew is when it is told again.
	lasts, renew = 48 * time.Hour, 24 * time.Hour
	// look is how often it is looked whether the state has changed, and rest how long what went wrong is let be.
	look, rest = time.Second, 30 * time.Second
	// shares is how often a live is offered. PeerTube's players choose at random, for each segment, between the video's own server and all
	// offers: one offer takes a fifth of the segments off that server, three take almost half.
	shares = 3
)

// Leader says whether this node speaks for all. cluster.Node is one.
type Leader interface{ Leads() bool }

// Letters delivers what is for one inbox alone, signed as one of our actors.
type Letters interface {
	Post(ctx context.Context, inbox, actor string, body []byte) error
}

// HeraldOptions are what a Herald is made of.
type HeraldOptions struct {
	At      activitypub.Addresses
	Mirrors *Mirrors
	Leader  Leader
	Letters Letters
	Key     func(context.Context) (*rsa.PrivateKey, error) // of all our actors
	// Folder gives the URL under which a video's files are served here, by its UUID.
	Folder func(uuid string) string
	Sane   func() bool // says whether the clock can be relied upon: nothing is told before
	Log    *slog.Logger
}

// Herald tells other instances which of their videos this one carries.
type Herald struct{ HeraldOptions }

// NewHerald makes a Herald.
func NewHerald(o HeraldOptions) *Herald { return &Herald{o} }

// Run tells them, while this node leads, until ctx ends.
func (h *Herald) Run(ctx context.Context) error {
	tick := time.NewTicker(look)
	defer tick.Stop()
	var done uint64     // the state in which there was nothing left to do
	var again time.Time // when there may be something all the same
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		index := h.Mirrors.reader.Index()
		if !h.Leader.Leads() || !h.Sane() || index == done && time.Now().Before(again) {
			continue
		}
		changed, err := h.round(ctx)
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil:
			h.Log.Warn("failed to announce mirrors to origin instances; retrying", "error", err)
			done, again = h.Mirrors.reader.Index(), time.Now().Add(rest)
		case !changed:
			done, again = index, time.Now().Add(time.Hour)
		}
	}
}

// round brings what is carried, and what others know of it, up to date. An offer is written before its instance is told, so that every node
// serves what players ask for; and what was told is noted after it, since telling it twice does no harm.
func (h *Herald) round(ctx context.Context) (changed bool, err error) {
	m := h.Mirrors
	all, err := m.offers(ctx)
	if err != nil {
		return false, err
	}
	want, err := m.wanted(ctx)
	if err != nil {
		return false, err
	}
	old := map[string]offer{}
	for _, o := range all {
		old[o.URL] = o
	}
	var begun, told writeOffers
	var news []offer
	for _, o := range want {
		if h.At.Owns(o.Playlist) || o.Inbox == "" {
			continue // what somebody has here must not be had from here
		}
		o.URL = h.At.Redundancy(o.Video) + "/" + strconv.FormatInt(o.Since, 10)
		was, there := old[o.URL]
		delete(old, o.URL)
		if o.Told = was.Told; !there || o != was {
			begun.Put = append(begun.Put, o)
		}
		if m.now().Sub(time.UnixMilli(o.Told)) >= renew {
			news = append(news, o)
		}
	}
	for url := range old {
		told.Drop = append(told.Drop, url)
	}
	if err := m.write(ctx, begun); err != nil {
		return false, err
	}
	var errs []error
	for _, o := range news {
		err := h.tell(ctx, o, true)
		if o.Told = m.now().UnixMilli(); err == nil {
			told.Put = append(told.Put, o)
		}
		errs = append(errs, err)
	}
	for _, o := range old {
		if o.Told != 0 {
			errs = append(errs, h.tell(ctx, o, false)) // once: it forgets the offer by itself later
		}
	}
	errs = append(errs, m.write(ctx, told))
	return len(begun.Put)+len(told.Put)+len(told.Drop) > 0, errors.Join(errs...)
}

func (m *Mirrors) write(ctx context.Context, w writeOffers) error {
	if len(w.Put)+len(w.Drop) == 0 {
		return nil
	}
	_, err := m.proposer.Propose(ctx, w)
	return err
}

// tell tells a video's instance that it is served here, or no more.
func (h *Herald) tell(ctx context.Context, o offer, on bool) error {
	key, err := h.Key(ctx)
	if err != nil {
		return err
	}
	now := h.Mirrors.now()
	build, us := activitypub.Builder{At: h.At}, h.At.Instance()
	n := 1
	if o.Live {
		n = shares
	}
	for i := range n {
		file := build.CacheFile(o.URL+"/"+strconv.Itoa(i+1), o.ID, h.Folder(o.Video), now.Add(lasts))
		a, err := build.Create(us, file, activitypub.Followers(o.Account))
		switch {
		case err != nil:
			return err
		case !on:
			a = build.Undo(a)
		case o.Told != 0:
			to := a.To
			if a, err = build.Update(us, file, now); err != nil {
				return err
			}
			a.To = to
		}
		// With a signature that stays with it: its instance passes it on to those whose pages show the video, too.
		body, err := ldsig.Sign(a, activitypub.KeyID(us), key, now)
		if err != nil {
			return err
		}
		if err := h.Letters.Post(ctx, o.Inbox, us, body); err != nil {
			return fmt.Errorf("notify %s: %w", activitypub.HostOf(o.Inbox), err)
		}
	}
	return nil
}
