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

// Follows knows who follows whom. follows.Follows is one.
type Follows interface {
	Followers(context.Context, follows.Filter) ([]follows.Follow, int, error)
	Following(context.Context, follows.Filter) ([]follows.Follow, int, error)
	Unfollowed(ctx context.Context, remote, local, activity string) error
}

// Flows changes who follows whom, and tells the other side. flows.Flows is one.
type Flows interface {
	Unfollow(ctx context.Context, id int64) error
	Reject(ctx context.Context, id int64) error
}

// Videos are other instances'. intake.Intake is one.
type Videos interface {
	Followed(ctx context.Context, by *activitypub.Actor) error
	Forgotten(ctx context.Context, host string) error
}

// Shelf is where they are kept. catalog.Catalog is one.
type Shelf interface {
	Videos(ctx context.Context, f catalog.VideoFilter) ([]catalog.Video, int, error)
	DropElsewhere(ctx context.Context, urls ...string) (int, error)
}

// Actors finds who is elsewhere. actors.Actors is one.
type Actors interface {
	Get(ctx context.Context, id string, fresh bool) (*activitypub.Actor, error)
	Finger(ctx context.Context, handle string) (*activitypub.Actor, error)
}

// Letters delivers what goes to one inbox alone. delivery.Delivery is one.
type Letters interface {
	Post(ctx context.Context, inbox, actor string, body []byte) error
}

// ErrOurs refuses to pass on what is about this instance.
var ErrOurs = &state.Refusal{Code: "report_ours", Text: "This report is about local content and cannot be forwarded."}

// Office does what follows from a decision, where it concerns other instances. Each call can be made again if it failed half-way. Safe for
// concurrent use.
type Office struct {
	At         activitypub.Addresses
	Moderation *Moderation
	Follows    Follows
	Flows      Flows
	Videos     Videos
	Shelf      Shelf
	Actors     Actors
	Letters    Letters
}

// mostTold is how many followers of one host are told that it is blocked, at a write each. Nothing goes to the others either (see Quiet),
// and they are told when they ask.
const mostTold = 100

// Block blocks an instance, or an account of one, and ends what there is with it: whom it follows and who follows it, and its videos here.
// These are deleted, not hidden: so no list, search, feed or call can forget to leave them out, and a host that is unwanted takes no room.
func (o *Office) Block(ctx context.Context, b Block) (Block, error) {
	b, err := o.Moderation.Block(ctx, b)
	if err != nil {
		return b, err
	}
	f := of(&b)
	if f.Host == "" {
		return b, nil // one of ours
	}
	ours, _, err := o.Follows.Following(ctx, f)
	if err != nil {
		return b, err
	}
	for i := range ours {
		err = errors.Join(err, o.Flows.Unfollow(ctx, ours[i].ID))
	}
	for _, s := range []follows.State{follows.Accepted, follows.Pending} {
		f.State = &s
		theirs, _, e := o.Follows.Followers(ctx, f)
		err = errors.Join(err, e)
		for i := range theirs {
			err = errors.Join(err, o.Flows.Reject(ctx, theirs[i].ID))
		}
	}
	if b.Host != "" {
		return b, errors.Join(err, o.Videos.Forgotten(ctx, b.Host))
	}
	_, e := o.Remove(ctx, b.Account)
	return b, errors.Join(err, e)
}

// of finds the follows that a block is about.
func of(b *Block) follows.Filter {
	f := follows.Filter{Host: b.Host, Count: mostTold}
	if b.Account != "" {
		f.Name, f.Host, _ = strings.Cut(b.Account, "@")
	}
	return f
}

// Unblock takes a block back. Whoever was told no may ask again; that we follow them is for an admin to ask anew.
func (o *Office) Unblock(ctx context.Context, b Block) error {
	if err := o.Moderation.Unblock(ctx, b); err != nil {
		return err
	}
	b = b.tidy()
	f, s := of(&b), follows.Rejected
	f.State = &s
	for range mostTold {
		some, _, err := o.Follows.Followers(ctx, f)
		if err != nil || len(some) == 0 || f.Host == "" {
			return err
		}
		for i := range some {
			if err := o.Follows.Unfollowed(ctx, some[i].Remote.URL, some[i].Local, ""); err != nil {
				return err
			}
		}
	}
	return nil
}

// Remove deletes the videos here of an account of another instance, and says how many there were.
func (o *Office) Remove(ctx context.Context, account string) (n int, err error) {
	for {
		some, _, err := o.Shelf.Videos(ctx, catalog.VideoFilter{
			Account: account, Whose: catalog.Others, Count: mostTold,
			States: []catalog.VideoState{catalog.Published, catalog.WaitingForLive, catalog.LiveEnded},
		})
		if err != nil || len(some) == 0 {
			return n, err
		}
		urls := make([]string, len(some))
		for i := range some {
			urls[i] = some[i].Remote.URL
		}
		gone, err := o.Shelf.DropElsewhere(ctx, urls...)
		if n += gone; err != nil {
			return n, err
		}
	}
}

// Admit says whether the videos of a host may be shown, and has them fetched or forgotten.
func (o *Office) Admit(ctx context.Context, host string, s State) error {
	if err := o.Moderation.Admit(ctx, host, s); err != nil {
		return err
	}
	if s != Accepted {
		return o.Videos.Forgotten(ctx, host)
	}
	all, _, err := o.Follows.Following(ctx, follows.Filter{Host: host, Count: mostTold})
	for i := range all {
		by, e := o.Actors.Get(ctx, all[i].Remote.URL, false)
		if e == nil {
			e = o.Videos.Followed(ctx, by)
		}
		err = errors.Join(err, e)
	}
	return err
}

// Pass tells the instance of what a report is about. It is signed by an account of ours, who should be a moderator's: the other side learns
// who passes it on, not who has reported. ErrOurs, ErrNotFound.
func (o *Office) Pass(ctx context.Context, id int64, by string) error {
	r, err := o.Moderation.ReportByID(ctx, id)
	if err != nil {
		return err
	}
	if r.About.URL == "" {
		return ErrOurs
	}
	owner, err := o.Actors.Finger(ctx, r.About.Account)
	if err != nil {
		return fmt.Errorf("find %s: %w", r.About.Account, err)
	}
	seconds := func(n int64) *int64 {
		if n < 0 {
			return nil
		}
		return &n
	}
	flag := activitypub.Builder{At: o.At}.Report(strconv.FormatInt(r.ID, 10), o.At.Account(by), r.About.URL, owner.ID, r.Text, r.Categories, seconds(r.Start), seconds(r.Until))
	body, err := activitypub.Encode(flag)
	if err != nil {
		return err
	}
	if err := o.Letters.Post(ctx, owner.SharedInbox(), flag.Actor, body); err != nil {
		return err
	}
	_, err = o.Moderation.Passed(ctx, id)
	return err
}

// Quiet leaves those out to whom nothing is told, since the instance blocks them.
func (m *Moderation) Quiet(ctx context.Context, all []follows.Receiver) ([]follows.Receiver, error) {
	_, hosts, err := m.whom(ctx, Instance)
	if err != nil || len(hosts) == 0 {
		return all, err
	}
	slices.Sort(hosts)
	return slices.DeleteFunc(slices.Clone(all), func(r follows.Receiver) bool {
		_, blocked := slices.BinarySearch(hosts, r.Host)
		return blocked
	}), nil
}
