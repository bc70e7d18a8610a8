package moderation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"shoal/cluster/state"
	"shoal/federation/activitypub"
	"shoal/federation/follows"
	"shoal/internal/catalog"
)

// Follows lists and removes follows. follows.Follows implements it.
type Follows interface {
	Followers(context.Context, follows.Filter) ([]follows.Follow, int, error)
	Following(context.Context, follows.Filter) ([]follows.Follow, int, error)
	// Unfollowed removes an incoming follow.
	Unfollowed(ctx context.Context, remote, local, activity string) error
}

// Flows ends follows and notifies the remote actor. flows.Flows implements it.
type Flows interface {
	Unfollow(ctx context.Context, id int64) error
	Reject(ctx context.Context, id int64) error
}

// Videos imports and removes remote videos. intake.Intake implements it.
type Videos interface {
	// Followed starts importing the existing videos of a followed actor.
	Followed(ctx context.Context, by *activitypub.Actor) error
	// Forgotten removes the videos of a host.
	Forgotten(ctx context.Context, host string) error
}

// VideoStore is the store of remote videos. catalog.Catalog implements it.
type VideoStore interface {
	Videos(ctx context.Context, f catalog.VideoFilter) ([]catalog.Video, int, error)
	// DropElsewhere deletes remote videos by ActivityPub ID.
	DropElsewhere(ctx context.Context, urls ...string) (int, error)
}

// Actors looks up remote actors. actors.Actors implements it.
type Actors interface {
	Get(ctx context.Context, id string, refresh bool) (*activitypub.Actor, error)
	// Finger looks up an actor by "name@host", using WebFinger.
	Finger(ctx context.Context, handle string) (*activitypub.Actor, error)
}

// allowCached is the refresh argument of Actors.Get that accepts an actor from the cache.
const allowCached = false

// DeliveryQueue is the outgoing queue for activities that go to a single inbox. delivery.Delivery
// implements it.
type DeliveryQueue interface {
	Post(ctx context.Context, inbox, actor string, body []byte) error
}

// ErrOurs rejects forwarding a report about local content.
var ErrOurs = &state.Refusal{Code: "report_ours", Text: "This report is about local content and cannot be forwarded."}

// Service carries out the moderation decisions that affect remote instances. A
// call that fails partway can be repeated. It is safe for concurrent use.
type Service struct {
	At         activitypub.Addresses // this instance's URLs
	Moderation *Moderation
	Follows    Follows
	Flows      Flows
	Videos     Videos
	Shelf      VideoStore // stores remote videos
	Actors     Actors
	Letters    DeliveryQueue // the outgoing queue
}

// maxRejects limits how many of a blocked host's followers are sent a Reject, because each Reject
// costs one write. The remaining followers also stop receiving activities (see WithoutBlocked), and
// are rejected if they follow again.
const maxRejects = 100

const (
	// pageSize is the number of videos or follows that Remove and Admit read at a time.
	pageSize = 100
	// maxUnblockPages limits how many pages of rejected follows Unblock deletes.
	maxUnblockPages = 100
)

// Block blocks an instance or account. If the target is remote, Block also ends the follows in both
// directions and removes its videos. The videos are deleted rather than hidden, so that no list,
// search or feed can leak them and they use no space.
func (svc *Service) Block(ctx context.Context, b Block) (Block, error) {
	b, err := svc.Moderation.Block(ctx, b)
	if err != nil {
		return b, err
	}
	filter := followFilter(&b)
	if filter.Host == "" {
		return b, nil // a local account
	}
	outgoing, _, err := svc.Follows.Following(ctx, filter)
	if err != nil {
		return b, err
	}
	// From here on, a failed step does not stop the others. All errors are returned together.
	for i := range outgoing {
		err = errors.Join(err, svc.Flows.Unfollow(ctx, outgoing[i].ID))
	}
	for _, s := range []follows.State{follows.Accepted, follows.Pending} {
		filter.State = &s
		incoming, _, stepErr := svc.Follows.Followers(ctx, filter)
		err = errors.Join(err, stepErr)
		for i := range incoming {
			err = errors.Join(err, svc.Flows.Reject(ctx, incoming[i].ID))
		}
	}
	if b.Host != "" {
		return b, errors.Join(err, svc.Videos.Forgotten(ctx, b.Host))
	}
	_, stepErr := svc.Remove(ctx, b.Account)
	return b, errors.Join(err, stepErr)
}

// followFilter returns the filter for the follows that a block affects. A block names either a Host
// or an Account. The filter's Host is "" for a local account, whose name has no "@host".
func followFilter(b *Block) follows.Filter {
	f := follows.Filter{Host: b.Host, Count: maxRejects}
	if b.Account != "" {
		f.Name, f.Host, _ = strings.Cut(b.Account, "@")
	}
	return f
}

// Unblock removes a block and lets rejected followers follow again. It does not restore outgoing
// follows.
func (svc *Service) Unblock(ctx context.Context, b Block) error {
	if err := svc.Moderation.Unblock(ctx, b); err != nil {
		return err
	}
	b = b.normalize()
	filter, s := followFilter(&b), follows.Rejected
	filter.State = &s
	// Delete the rejected follows, a page at a time. Each deletion moves the remaining follows up,
	// so the loop always reads the first page.
	for range maxUnblockPages {
		page, _, err := svc.Follows.Followers(ctx, filter)
		if err != nil {
			return err
		}
		// A local account has no host, so the filter would match the followers of every host.
		if len(page) == 0 || filter.Host == "" {
			return nil
		}
		for i := range page {
			// The empty activity ID removes the follow whichever Follow activity created it.
			if err := svc.Follows.Unfollowed(ctx, page[i].Remote.URL, page[i].Local, ""); err != nil {
				return err
			}
		}
	}
	return nil
}

// Remove deletes the stored videos of a remote account and returns their number.
func (svc *Service) Remove(ctx context.Context, account string) (total int, err error) {
	for {
		page, _, err := svc.Shelf.Videos(ctx, catalog.VideoFilter{
			Account: account, Locality: catalog.RemoteOnly, Count: pageSize,
			States: []catalog.VideoState{catalog.Published, catalog.WaitingForLive, catalog.LiveEnded},
		})
		if err != nil {
			return total, err
		}
		if len(page) == 0 {
			return total, nil
		}
		urls := make([]string, len(page))
		for i := range page {
			urls[i] = page[i].Remote.URL
		}
		removed, err := svc.Shelf.DropElsewhere(ctx, urls...)
		total += removed
		if err != nil {
			return total, err
		}
	}
}

// Admit accepts or rejects a host's videos, and then imports or removes them.
func (svc *Service) Admit(ctx context.Context, host string, s State) error {
	if err := svc.Moderation.Admit(ctx, host, s); err != nil {
		return err
	}
	if s != Accepted {
		return svc.Videos.Forgotten(ctx, host) // remove the host's videos
	}
	all, _, err := svc.Follows.Following(ctx, follows.Filter{Host: host, Count: pageSize})
	for i := range all {
		actor, stepErr := svc.Actors.Get(ctx, all[i].Remote.URL, allowCached)
		if stepErr == nil {
			stepErr = svc.Videos.Followed(ctx, actor) // import the actor's videos
		}
		err = errors.Join(err, stepErr)
	}
	return err
}

// Pass forwards a report to the instance of its subject. The signer argument names the local
// account that signs it. The signer should be a moderator, so that the reporter stays anonymous.
// Pass may return ErrOurs or ErrNotFound.
func (svc *Service) Pass(ctx context.Context, id int64, signer string) error {
	r, err := svc.Moderation.ReportByID(ctx, id)
	if err != nil {
		return err
	}
	if r.About.URL == "" {
		return ErrOurs
	}
	owner, err := svc.Actors.Finger(ctx, r.About.Account)
	if err != nil {
		return fmt.Errorf("find %s: %w", r.About.Account, err)
	}
	// A negative time means that the report has no start or end time.
	seconds := func(n int64) *int64 {
		if n < 0 {
			return nil
		}
		return &n
	}
	flag := activitypub.Builder{At: svc.At}.Report(strconv.FormatInt(r.ID, 10), svc.At.Account(signer), r.About.URL, owner.ID,
		r.Text, r.Categories, seconds(r.Start), seconds(r.Until))
	body, err := activitypub.Encode(activitypub.DialectOf(owner.ID).Translate(flag))
	if err != nil {
		return err
	}
	if err := svc.Letters.Post(ctx, owner.SharedInbox(), flag.Actor, body); err != nil {
		return err
	}
	_, err = svc.Moderation.Passed(ctx, id) // mark the report as forwarded
	return err
}

// WithoutBlocked filters a delivery audience. It returns the receivers whose host is not blocked.
func (m *Moderation) WithoutBlocked(ctx context.Context, all []follows.Receiver) ([]follows.Receiver, error) {
	_, hosts, err := m.blockedBy(ctx, Instance) // blocked for the whole instance, not by one user
	if err != nil {
		return all, err
	}
	if len(hosts) == 0 {
		return all, nil
	}
	slices.Sort(hosts)
	return slices.DeleteFunc(slices.Clone(all), func(r follows.Receiver) bool {
		_, blocked := slices.BinarySearch(hosts, r.Host)
		return blocked
	}), nil
}
