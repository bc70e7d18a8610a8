package intake

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"shoal/federation/activitypub"
	"shoal/internal/catalog"
	"shoal/internal/network/fetch"
)

// ErrRefused is a video that is not taken: something in it does not hold.
var ErrRefused = fmt.Errorf("video not imported: %w", activitypub.ErrRefused)

// World is where other instances' objects are had from. actors.Actors is one.
type World interface {
	// Object asks for what the host of an id gives out under it.
	Object(ctx context.Context, id string) (activitypub.Object, error)
	// Get gives an actor, from memory if it is known.
	Get(ctx context.Context, id string, fresh bool) (*activitypub.Actor, error)
}

// Shelf is where videos are kept. catalog.Catalog is one.
type Shelf interface {
	PutElsewhere(ctx context.Context, videos []catalog.Video) (left []string, err error)
	DropElsewhere(ctx context.Context, urls ...string) (int, error)
	// Those of but, accounts and channels, stay.
	ForgetElsewhere(ctx context.Context, host string, but ...string) (int, error)
	ForgetActorElsewhere(ctx context.Context, url string, but ...string) (int, error)
	VideoElsewhere(ctx context.Context, url string) (catalog.Video, error)
	VideoOfElsewhere(ctx context.Context, actor string) (catalog.Video, error)
}

// Follows says whom we follow.
type Follows interface {
	// Follows says whether we follow, or have asked to, the instance of a host, or one of some actors, by their ids. It should
	// answer from memory: it is asked for every video.
	Follows(ctx context.Context, host string, actors ...string) (bool, error)
	// Actors lists whom of a host we follow, by their ids, and says whether its instance is among them.
	Actors(ctx context.Context, host string) (ids []string, whole bool, err error)
}

// Options are what an Intake needs.
type Options struct {
	World   World
	Shelf   Shelf
	Follows Follows
	// Rounds gives the ids of those that we follow and that this node is to ask once a day what they have: what they told while we were
	// away is lost else. It gives none on a node that does not lead. May be nil.
	Rounds func(ctx context.Context) ([]string, error)
	// Finger finds an actor by its handle. May be nil, and then nobody finds a channel by its name.
	Finger func(ctx context.Context, handle string) (*activitypub.Actor, error)
	Rules  activitypub.Rules // Local also takes media over plain HTTP
	// Admits, which may be nil, says whether anything of a host, and of some accounts there ("name@host"), is wanted here.
	Admits func(ctx context.Context, host string, accounts ...string) (bool, error)
	// Crawled is called for each account whose videos a crawl has stored. It may be nil.
	Crawled func(ctx context.Context, account *activitypub.Actor) error
	Now     func() time.Time
	Log     *slog.Logger
}

// Intake takes other instances' videos in. Safe for concurrent use; Run must run for anything to be written.
type Intake struct {
	o       Options
	desk    *desk
	walks   *walks
	looks   chan string // ids of videos
	finding chan struct{}

	mu    sync.Mutex
	asked map[string]time.Time // when a video was asked for anew, by its id
}

// looksWaiting is how many videos may wait until they are asked for anew. Beyond it, the next look will do.
const looksWaiting = 100

// New makes an Intake.
func New(o Options) *Intake {
	return &Intake{
		o: o, desk: newDesk(), walks: newWalks(), looks: make(chan string, looksWaiting), asked: map[string]time.Time{},
		finding: make(chan struct{}, finders),
	}
}

// Run writes what comes in, until ctx ends.
func (i *Intake) Run(ctx context.Context) error {
	var all sync.WaitGroup
	all.Go(func() { i.write(ctx) })
	for range crawlers {
		all.Go(func() { i.crawl(ctx) })
	}
	all.Go(func() { i.refresh(ctx) })
	all.Go(func() { i.rounds(ctx) })
	all.Wait()
	return nil
}

// Announced takes a video of its own that an instance or a channel tells of. What others than its host tell of it is passed
// over, and so is what nobody here follows.
func (i *Intake) Announced(ctx context.Context, by *activitypub.Actor, video string) error {
	if !activitypub.SameHost(by.ID, video) {
		return nil
	}
	if ok, err := i.o.Follows.Follows(ctx, activitypub.HostOf(by.ID), by.ID); err != nil || !ok {
		return err
	}
	return i.take(ctx, video, false)
}

// admits says whether anything of a host, and of some accounts there, is wanted here.
func (i *Intake) admits(ctx context.Context, host string, accounts ...string) (bool, error) {
	if i.o.Admits == nil {
		return true, nil
	}
	return i.o.Admits(ctx, host, accounts...)
}

// take fetches a video and hands it to who writes. One that is gone there goes here. wanted is keep's.
func (i *Intake) take(ctx context.Context, id string, wanted bool) error {
	if ok, err := i.admits(ctx, activitypub.HostOf(id)); err != nil || !ok {
		return err
	}
	o, err := i.o.World.Object(ctx, id)
	if fetch.Gone(err) {
		return i.desk.drop(ctx, id)
	}
	if err != nil {
		return fmt.Errorf("fetch video %.200s: %w", id, err)
	}
	switch o := o.(type) {
	case *activitypub.Video:
		return i.keep(ctx, id, o, wanted)
	case *activitypub.Tombstone:
		return i.desk.drop(ctx, id)
	}
	return fmt.Errorf("%w: %.200s has type %.40s, expected a video", ErrRefused, id, o.ObjectType())
}

// keep judges a video that came from a URL of its host, and hands it to who writes. One that is not public any more goes, and so does
// one that nobody here follows any more.
func (i *Intake) keep(ctx context.Context, from string, o *activitypub.Video, wanted bool) error {
	if err := i.o.Rules.Video(o, from); err != nil {
		return fmt.Errorf("%w: %w", ErrRefused, err)
	}
	if !o.IsPublic() {
		return i.desk.drop(ctx, o.ID)
	}
	channel, account, err := i.owners(ctx, o)
	if err != nil {
		return err
	}
	followed, err := i.o.Follows.Follows(ctx, activitypub.HostOf(o.ID), channel.ID, account.ID)
	if err != nil {
		return err
	}
	if !followed && !wanted {
		return i.desk.drop(ctx, o.ID)
	}
	v, err := i.read(o, channel, account)
	if err != nil {
		return err
	}
	v.Remote.Found = !followed
	if ok, err := i.admits(ctx, v.Remote.Host, v.Channel.Account.Name, v.Channel.Name); err != nil {
		return err
	} else if !ok {
		return i.desk.drop(ctx, o.ID)
	}
	return i.desk.put(ctx, v)
}

// Updated takes a video as its host tells of it now. One that is not here is taken if we follow whose it is.
func (i *Intake) Updated(ctx context.Context, signer string, v *activitypub.Video) error {
	if !activitypub.SameHost(signer, v.ID) {
		return fmt.Errorf("%w: %.200s is not on the same host as %.200s", ErrRefused, v.ID, signer)
	}
	known, err := i.here(ctx, v.ID)
	if err != nil {
		return err
	}
	if known == nil {
		actors := []string{signer}
		for _, a := range v.Owners() {
			if activitypub.SameHost(signer, a.ID) && len(actors) < 8 {
				actors = append(actors, a.ID)
			}
		}
		if ok, err := i.o.Follows.Follows(ctx, activitypub.HostOf(signer), actors...); err != nil || !ok {
			return err
		}
	}
	return i.keep(ctx, signer, v, false)
}

// here gives a video that is here, or about to be; nil if there is none.
func (i *Intake) here(ctx context.Context, id string) (*catalog.Video, error) {
	if v, known := i.desk.latest(id); known {
		return v, nil
	}
	v, err := i.o.Shelf.VideoElsewhere(ctx, id)
	if errors.Is(err, catalog.ErrNotFound) {
		return nil, nil
	}
	return &v, err
}

// Renamed takes an account or a channel that has videos here as it tells of itself now: its texts and pictures.
func (i *Intake) Renamed(ctx context.Context, by *activitypub.Actor) error {
	v, err := i.o.Shelf.VideoOfElsewhere(ctx, by.ID)
	if errors.Is(err, catalog.ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	if later, known := i.desk.latest(v.Remote.URL); known && later == nil {
		return nil // the next look at the actor shows it as it is
	} else if known {
		v = *later
	}
	switch account := v.Channel.Account; by.ID {
	case account.URL:
		v.Channel.Account = accountOf(by, v.Remote.Host)
	case v.Channel.URL:
		v.Channel = channelOf(by, v.Remote.Host)
		v.Channel.Account = account
	default:
		return nil // it has just changed hands
	}
	return i.desk.put(ctx, v) // it is written with a video
}

// Deleted removes a video if the account whose it is says that it is gone, or all of an account or a channel that says so of itself.
// Of another one's word nothing is believed, but that it may be time to ask: PeerTube lets a video change hands without a word.
func (i *Intake) Deleted(ctx context.Context, signer, id string) error {
	if !activitypub.SameHost(signer, id) {
		return fmt.Errorf("%w: %.200s is not on the same host as %.200s", ErrRefused, id, signer)
	}
	if signer == id {
		_, err := i.o.Shelf.ForgetActorElsewhere(ctx, id)
		return err
	}
	v, err := i.here(ctx, id)
	if err != nil || v == nil {
		return err
	}
	if v.Channel.Account.URL == signer {
		return i.desk.drop(ctx, id)
	}
	i.ask(id, again)
	return nil
}

// Followed has it gone through what an instance, or a channel, has: we follow it from now on. It returns at once. Done again, it
// brings what is new, but not all the time: see walks.
func (i *Intake) Followed(_ context.Context, by *activitypub.Actor) error {
	if by.Outbox == "" || !activitypub.SameHost(by.ID, by.Outbox) {
		return nil
	}
	return i.walks.add(by)
}

// Forgotten removes the videos of a host: we do not follow it any more, or want nothing of it. Those of channels and accounts that we
// follow all the same stay.
func (i *Intake) Forgotten(ctx context.Context, host string) error {
	stay, whole, err := i.stay(ctx, host)
	if err != nil || whole {
		return err
	}
	if err := i.desk.forget(ctx, func(id string, v *catalog.Video) bool {
		return strings.EqualFold(activitypub.HostOf(id), host) && !by(v, stay...)
	}); err != nil {
		return err
	}
	_, err = i.o.Shelf.ForgetElsewhere(ctx, host, stay...)
	return err
}

// ForgottenActor removes the videos of an account or a channel: we do not follow it any more, by its id. Those that are here for another
// reason stay.
func (i *Intake) ForgottenActor(ctx context.Context, id string) error {
	stay, whole, err := i.stay(ctx, activitypub.HostOf(id))
	if err != nil || whole || slices.Contains(stay, id) {
		return err
	}
	if err := i.desk.forget(ctx, func(_ string, v *catalog.Video) bool { return by(v, id) && !by(v, stay...) }); err != nil {
		return err
	}
	_, err = i.o.Shelf.ForgetActorElsewhere(ctx, id, stay...)
	return err
}

// stay lists whose videos of a host are to stay, or says that all of them are.
func (i *Intake) stay(ctx context.Context, host string) (actors []string, whole bool, err error) {
	if ok, err := i.admits(ctx, host); err != nil || !ok {
		return nil, false, err
	}
	return i.o.Follows.Actors(ctx, host)
}

// by says whether a video is one of some accounts or channels, by their ids. One that goes is nobody's.
func by(v *catalog.Video, actors ...string) bool {
	return v != nil && (slices.Contains(actors, v.Channel.URL) || slices.Contains(actors, v.Channel.Account.URL))
}

// Look says that somebody looks at a video: if it was fetched long ago, it is asked for anew, after the answer.
func (i *Intake) Look(v *catalog.Video) {
	if v.Remote == nil {
		return
	}
	old, pause := stale, again
	if v.IsLive {
		old, pause = staleLive, staleLive
	}
	if i.o.Now().Sub(v.Remote.Fetched) >= old {
		i.ask(v.Remote.URL, pause)
	}
}

// ask has a video asked for anew, unless that was done less than a pause ago.
func (i *Intake) ask(url string, pause time.Duration) {
	if !i.turn(url, i.o.Now(), pause) {
		return
	}
	select {
	case i.looks <- url:
	default:
	}
}

const (
	// stale is how old a video is when it is asked for anew, as PeerTube has it (ACTIVITY_PUB.VIDEO_REFRESH_INTERVAL).
	stale = 2 * 24 * time.Hour
	// staleLive is the same for a live: its end may not have been heard of.
	staleLive = 10 * time.Minute
	// again is when it is asked for once more, if there was no answer.
	again = time.Hour
	// maxAsked bounds the memory of what was asked for.
	maxAsked = 4096
)

// turn says whether a video may be asked for, and remembers that it is.
func (i *Intake) turn(url string, now time.Time, pause time.Duration) bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	if at, ok := i.asked[url]; ok && now.Sub(at) < pause {
		return false
	}
	if len(i.asked) >= maxAsked {
		clear(i.asked)
	}
	i.asked[url] = now
	return true
}

// refresh asks for videos that were looked at.
func (i *Intake) refresh(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case id := <-i.looks:
			if err := i.take(ctx, id, true); err != nil && ctx.Err() == nil {
				i.o.Log.Debug("failed to refresh remote video", "video", id, "error", err)
			}
		}
	}
}
