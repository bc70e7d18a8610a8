package publish

import (
	"context"
	"strconv"
	"strings"
	"time"

	"shoal/federation/activitypub"
	"shoal/internal/catalog"
	"shoal/internal/catalog/faces"
)

// quiet is how long an actor or a playlist must be as it is before that is told: a name, a text and two pictures are often changed one
// after another. All nodes have the pictures by then.
const quiet = 3 * time.Second

// calm waits until the subject of some news is as it is for a while, unless others wait behind it. It says whether these are still the
// latest news of it: what has changed once more is told by later ones.
func (p *Publisher) calm(ctx context.Context, n *catalog.News, changed time.Time) (latest bool, err error) {
	before, begun := max(p.now().Sub(changed), 0), time.Now()
	for {
		news, err := p.facts.News(ctx, n.Seq-1, 2)
		if err != nil || len(news) == 0 || news[0].Seq != n.Seq {
			return false, err
		}
		enough := quiet
		if len(news) > 1 {
			enough = spreading
		}
		left := enough - before - time.Since(begun)
		if left <= 0 {
			return true, nil
		}
		if err := sleep(ctx, min(left, spreading)); err != nil {
			return false, err
		}
	}
}

// introduce tells how one of our actors is now: its name, its texts, its pictures. The news have the path of its id (see
// internal/catalog/faces). Whoever follows the instance has its videos, and hears of it, too.
func (p *Publisher) introduce(ctx context.Context, n catalog.News) ([]Message, error) {
	changed, err := p.changed(ctx, n)
	if err != nil {
		return nil, unlessMissing(err)
	}
	if latest, err := p.calm(ctx, &n, changed); err != nil || !latest {
		return nil, err
	}
	a, err := p.Actor(ctx, n.Video[strings.LastIndexByte(n.Video, '/')+1:])
	if err != nil {
		return nil, unlessMissing(err)
	}
	u, err := p.build.Update(a.ID, a, p.now())
	if err != nil {
		return nil, err
	}
	// Not all that changes has a time, so the number stands for it: the same news have the same id.
	u.ID = a.ID + "/updates/" + strconv.FormatInt(n.Seq, 10)
	body, err := activitypub.Encode(u)
	if err != nil {
		return nil, err
	}
	locals := []string{activitypub.InstanceName}
	for _, name := range []string{n.Channel, n.Account} {
		if name != "" {
			locals = append(locals, name)
		}
	}
	return []Message{{Actor: a.ID, Locals: locals, Body: body}}, nil
}

// changed is when the actor of some news got its texts or its pictures. The instance's texts have no time: they are told at once.
func (p *Publisher) changed(ctx context.Context, n catalog.News) (last time.Time, err error) {
	at := faces.Place{Whose: faces.Instance}
	switch {
	case n.Channel != "":
		var c catalog.Channel
		c, err = p.facts.Channel(ctx, n.Channel)
		at, last = faces.Place{Whose: faces.Channel, Owner: c.ID}, c.Updated
	case n.Account != "":
		var a catalog.Account
		a, err = p.facts.Account(ctx, n.Account)
		at, last = faces.Place{Whose: faces.Account, Owner: a.ID}, a.Updated
	}
	if err != nil {
		return last, err
	}
	all, err := p.faces.All(ctx)
	for _, at.Kind = range []faces.Kind{faces.Avatar, faces.Banner} {
		if f, ok := all[at]; ok && f.Updated.After(last) {
			last = f.Updated
		}
	}
	return last, err
}

func unlessMissing(err error) error {
	if isNotFound(err) {
		return nil
	}
	return err
}
