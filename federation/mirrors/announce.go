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
	"shoal/internal/sys/retry"
)

const (
	// An offer tells a video's origin that this instance mirrors the video. The offer expires after
	// offerLifetime, in case this instance disappears, and is resent every renewInterval.
	offerLifetime, renewInterval = 48 * time.Hour, 24 * time.Hour
	// pollInterval is the interval for polling the state, and retryDelay is the retry delay after
	// an error.
	pollInterval, retryDelay = time.Second, 30 * time.Second
	// offersPerStream is the number of offers sent for a live stream. For each segment, PeerTube's
	// player picks a source at random, and every offer counts as a separate source. Repeating the
	// offer therefore moves more load to this mirror: it serves a fifth of the segments with one
	// offer, and almost half with three.
	offersPerStream = 3
)

// Leader reports whether this node leads the cluster. cluster.Node implements it.
type Leader interface{ Leads() bool }

// DeliveryQueue is the outgoing queue for direct activities. Each activity goes to a single inbox
// and is signed by a local actor.
type DeliveryQueue interface {
	Post(ctx context.Context, inbox, actor string, body []byte) error
}

// AnnouncerOptions configures an Announcer.
type AnnouncerOptions struct {
	At      activitypub.Addresses // this instance's URLs
	Mirrors *Mirrors
	Leader  Leader
	Letters DeliveryQueue                                  // the outgoing queue
	Key     func(context.Context) (*rsa.PrivateKey, error) // the key of all local actors
	// Folder returns the local base URL of a mirrored video's files.
	Folder func(uuid string) string
	Sane   func() bool // reports whether the clock is set; nothing is sent until then
	Log    *slog.Logger
}

// Announcer notifies remote instances when this instance starts or stops
// mirroring their videos.
type Announcer struct {
	HeraldOptions // the AnnouncerOptions, under the released field name
}

// NewAnnouncer returns an Announcer.
func NewAnnouncer(o AnnouncerOptions) *Announcer { return &Announcer{o} }

// Run maintains and announces offers while this node is the leader, until ctx ends.
func (an *Announcer) Run(ctx context.Context) error {
	var idleIndex uint64  // state index at which no work was left, or at which the last pass failed
	var retryAt time.Time // when to check again even if the index is unchanged
	for range retry.Every(ctx, pollInterval) {
		index := an.Mirrors.reader.Index()
		isIdle := index == idleIndex && time.Now().Before(retryAt)
		if !an.Leader.Leads() || !an.Sane() || isIdle {
			continue
		}
		changed, err := an.reconcile(ctx)
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil:
			an.Log.Warn("failed to announce mirrors to origin instances; retrying", "error", err)
			idleIndex, retryAt = an.Mirrors.reader.Index(), time.Now().Add(retryDelay)
		case !changed:
			// Check again in an hour even if the state does not change, because offers must be
			// renewed.
			idleIndex, retryAt = index, time.Now().Add(time.Hour)
		}
	}
	return nil
}

// reconcile updates the stored offers to match the videos that should be mirrored, and notifies the
// origins. An offer is committed before it is announced, so that every node can serve it. The
// announcement is recorded afterwards, because repeating it is harmless.
func (an *Announcer) reconcile(ctx context.Context) (changed bool, err error) {
	store := an.Mirrors
	storedOffers, err := store.offers(ctx)
	if err != nil {
		return false, err
	}
	wanted, err := store.wantedOffers(ctx)
	if err != nil {
		return false, err
	}
	modified, due, obsolete := an.compareOffers(storedOffers, wanted)
	// These writes are committed before and after the announcements.
	beforeSending := writeOffers{Put: modified}
	var afterSending writeOffers
	for url := range obsolete {
		afterSending.Drop = append(afterSending.Drop, url)
	}
	if err := store.commitOffers(ctx, beforeSending); err != nil {
		return false, err
	}
	var errs []error
	for _, o := range due {
		const active = true
		err := an.sendOffer(ctx, o, active)
		o.Told = store.now().UnixMilli() // the time of the last announcement
		if err == nil {
			afterSending.Put = append(afterSending.Put, o)
		}
		errs = append(errs, err)
	}
	for _, o := range obsolete {
		if o.Told != 0 { // the origin knows this obsolete offer
			const active = false
			// A failed Undo is not retried, because the offer expires anyway.
			errs = append(errs, an.sendOffer(ctx, o, active))
		}
	}
	errs = append(errs, store.commitOffers(ctx, afterSending))
	changed = len(beforeSending.Put)+len(afterSending.Put)+len(afterSending.Drop) > 0
	return changed, errors.Join(errs...)
}

// compareOffers returns the wanted offers that are new or modified, those that are due to be
// announced, and the stored offers that are no longer wanted, by URL.
func (an *Announcer) compareOffers(stored, wanted []offer) (modified, due []offer, obsolete map[string]offer) {
	unmatched := map[string]offer{}
	for _, o := range stored {
		unmatched[o.URL] = o
	}
	for _, o := range wanted {
		if an.At.Owns(o.Playlist) || o.Inbox == "" {
			continue // the playlist points back at this instance, or the origin has no known inbox
		}
		// The offer's URL consists of the video's UUID (Video) and its publication time (Since), so
		// each broadcast of a stream gets a new offer.
		o.URL = an.At.Redundancy(o.Video) + "/" + strconv.FormatInt(o.Since, 10)
		previous, exists := unmatched[o.URL]
		delete(unmatched, o.URL)
		// Told is the time of the last announcement, or 0 if the offer was never announced.
		o.Told = previous.Told
		if !exists || o != previous {
			modified = append(modified, o)
		}
		if an.Mirrors.now().Sub(time.UnixMilli(o.Told)) >= renewInterval {
			due = append(due, o)
		}
	}
	return modified, due, unmatched
}

func (m *Mirrors) commitOffers(ctx context.Context, w writeOffers) error {
	if len(w.Put)+len(w.Drop) == 0 {
		return nil
	}
	_, err := m.proposer.Propose(ctx, w)
	return err
}

// sendOffer sends the Create or Update of an offer to the video's origin. If active is false, it
// sends an Undo instead.
func (an *Announcer) sendOffer(ctx context.Context, o offer, active bool) error {
	key, err := an.Key(ctx)
	if err != nil {
		return err
	}
	now := an.Mirrors.now()
	build, instance := activitypub.Builder{At: an.At}, an.At.Instance()
	offerCount := 1
	if o.Live {
		offerCount = offersPerStream
	}
	for i := range offerCount {
		// A CacheFile is the ActivityPub object for an offer. Each repetition has its own ID.
		offerID, videoID, uuid := o.URL+"/"+strconv.Itoa(i+1), o.ID, o.Video
		file := build.CacheFile(offerID, videoID, an.Folder(uuid), now.Add(offerLifetime))
		a, err := build.Create(instance, file, activitypub.Followers(o.Account))
		switch {
		case err != nil:
			return err
		case !active:
			a = build.Undo(a)
		case o.Told != 0: // announced before, so this is a renewal
			to := a.To // the Update keeps the audience of the Create
			if a, err = build.Update(instance, file, now); err != nil {
				return err
			}
			a.To = to
		}
		// A linked-data signature lets the origin forward the offer to other instances that show
		// the video.
		body, err := ldsig.Sign(a, activitypub.KeyID(instance), key, now)
		if err != nil {
			return err
		}
		if err := an.Letters.Post(ctx, o.Inbox, instance, body); err != nil {
			return fmt.Errorf("notify %s: %w", activitypub.HostOf(o.Inbox), err)
		}
	}
	return nil
}
