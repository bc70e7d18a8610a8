package publishing

import (
	"context"
	"slices"
	"strings"
	"time"

	"shoal/internal/storage/publishing/peertube"
	"shoal/internal/storage/publishing/remote"
	"shoal/internal/storage/publishing/webdav"
)

const (
	// renewInterval keeps an unused login alive. Refresh tokens usually last two or four weeks.
	renewInterval = 5 * 24 * time.Hour
	// renewGrace is how long a renewal may continue after its task is canceled.
	renewGrace = 5 * time.Second
)

// name returns the account as user@host.
func (d *destination) name() string {
	_, rest, _ := strings.Cut(d.URL, "://")
	host, _, _ := strings.Cut(rest, "/")
	return d.Username + "@" + host
}

// client returns the HTTP client for a destination. Only one that an administrator has entered may be
// at a private address.
func (q *Queue) client(d *destination) *remote.Client {
	if d.Admin {
		return q.private
	}
	return q.public
}

func (q *Queue) server(d *destination) remote.Server {
	if d.Kind == kindWebDAV {
		return q.folder(d)
	}
	return q.account(d)
}

func (q *Queue) folder(d *destination) *webdav.Client {
	return &webdav.Client{HTTP: q.client(d), URL: d.URL, Username: d.Username, Password: d.AppPassword}
}

func (q *Queue) anonymous(d *destination) *peertube.Client {
	return &peertube.Client{HTTP: q.client(d), URL: d.URL, Channel: d.Channel}
}

// account returns a PeerTube client that is logged in to d and renews its access token when the
// server rejects it. Only the leader may renew a login.
func (q *Queue) account(d *destination) *peertube.Client {
	c := q.anonymous(d)
	c.Token = d.Tokens.Access
	c.Renew = func(ctx context.Context, rejected string) (string, error) { return q.renew(ctx, d.ID, rejected) }
	return c
}

// renewal holds tokens until they are committed.
type renewal struct{ previous, next peertube.Tokens }

// renew returns an access token for destination id other than the rejected one. A refresh token
// works only once, so losing the new tokens would end the login. Therefore only one renewal runs at
// a time, it continues briefly after task is canceled, and tokens that could not be committed are
// kept in q.unsaved for the next call.
func (q *Queue) renew(task context.Context, id, rejected string) (string, error) {
	select {
	case q.renewing <- struct{}{}:
		defer func() { <-q.renewing }()
	case <-task.Done():
		return "", task.Err()
	}
	// ctx ends renewGrace after the task does, which leaves time to receive and save new tokens.
	ctx, cancel := context.WithCancel(context.WithoutCancel(task))
	defer cancel()
	defer context.AfterFunc(task, func() { time.AfterFunc(renewGrace, cancel) })()

	d, err := q.Store.destination(ctx, id)
	if err != nil {
		return "", err
	}
	if d.Tokens.Access != rejected {
		return d.Tokens.Access, nil // another call has already renewed the login
	}
	// Ask the server for new tokens, unless an earlier call already has and failed to commit them.
	if q.unsaved[id].previous != d.Tokens {
		next, err := q.anonymous(d).Refresh(ctx, d.Tokens)
		if err != nil {
			return "", loginError(err)
		}
		q.unsaved[id] = renewal{previous: d.Tokens, next: next}
	}
	r := q.unsaved[id]
	err = q.Store.updateDestination(ctx, id, func(d *destination) {
		if d.Tokens == r.previous { // the user has not logged in meanwhile
			d.Tokens, d.RenewedAt = r.next, q.Cluster.Node.Now()
		}
	})
	if err != nil {
		return "", err
	}
	delete(q.unsaved, id)
	return r.next.Access, nil
}

// loginError turns a refused renewal into a request to log in again. The refusal would otherwise be
// recorded against the video that needed the token.
func loginError(err error) error {
	refusal, err := splitRefusal(err)
	if err != nil {
		return err
	}
	return &remote.Error{Reason: remote.LoginNeeded, Detail: refusal}
}

// expire marks a destination's login as expired, which stops its work until the user logs in again.
// The argument is the destination as the failed task saw it. If its Revision has grown since, the
// user may just have logged in again, so nothing changes.
func (q *Queue) expire(ctx context.Context, failed *destination) error {
	return q.Store.updateDestination(ctx, failed.ID, func(d *destination) {
		if d.Revision == failed.Revision {
			d.Expired = true
		}
	})
}

// readChannels does stepChannels. It tries only once, because the user can ask again.
func (q *Queue) readChannels(ctx context.Context, d *destination) error {
	if err := q.Store.updateDestination(ctx, d.ID, func(d *destination) { d.StaleChannels = false }); err != nil {
		return err
	}
	return q.checkChannel(ctx, d)
}

// checkChannel updates a PeerTube account's list of channels, and fails if the chosen one is gone.
// Another channel may have another audience, so only the user can choose it.
func (q *Queue) checkChannel(ctx context.Context, d *destination) error {
	if d.Kind != kindPeerTube {
		return nil
	}
	_, channels, err := q.account(d).Account(ctx)
	if err != nil {
		return err
	}
	if err := q.Store.updateDestination(ctx, d.ID, func(d *destination) { d.Channels = channels }); err != nil {
		return err
	}
	if !slices.ContainsFunc(channels, func(ch peertube.Channel) bool { return ch.ID == d.Channel.ID }) {
		return &remote.Error{Reason: remote.ChannelGone}
	}
	return nil
}
