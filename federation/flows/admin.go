package flows

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"shoal/cluster/state"
	"shoal/federation/activitypub"
	"shoal/federation/actors"
	"shoal/federation/follows"
	"shoal/internal/network/fetch"
	"shoal/internal/network/httpd"
)

// ErrHost means that a host or actor cannot be followed. The returned errors match it with
// errors.Is, but have their own text, which gives the reason and the remedy.
var ErrHost = &state.Refusal{Code: "no_instance", Text: "This host cannot be followed."}

func hostError(text string, args ...any) error {
	return &state.Refusal{Code: ErrHost.Code, Text: fmt.Sprintf(text, args...)}
}

// FollowHost sends a Follow to an instance. The host argument is text entered by an admin. It can
// be a host name or the URL of any page on the instance. FollowHost may return ErrHost.
func (f *Flows) FollowHost(ctx context.Context, host string) (follows.Follow, error) {
	host, err := f.parseHost(host)
	if err != nil {
		return follows.Follow{}, err
	}
	if blocked, err := f.onBlocklist(ctx, host); err != nil {
		return follows.Follow{}, err
	} else if blocked {
		return follows.Follow{}, hostError("%s is blocked. Unblock it before following it.", host)
	}
	actor, err := f.o.Actors.Instance(ctx, host)
	switch {
	case errors.Is(err, actors.ErrNoInstance):
		return follows.Follow{}, hostError("%s is not a compatible instance. "+
			"Enter the hostname of a PeerTube instance, such as peertube.example.org.", host)
	case errors.Is(err, actors.ErrOurs):
		return follows.Follow{}, hostError("%s is an alias of this instance. Enter the hostname of a remote instance.", host)
	case errors.Is(err, fetch.ErrForbidden):
		return follows.Follow{}, hostError("%s resolves to a private network address. Only public instances can be followed.", host)
	case err != nil && ctx.Err() == nil:
		f.o.Log.Info("failed to contact instance to follow", "host", host, "error", err)
		return follows.Follow{}, hostError("%s did not respond correctly. "+
			"Check the hostname and that the site is online, then try again in a minute.", host)
	case err != nil:
		return follows.Follow{}, err
	}
	return f.sendFollow(ctx, actor, f.o.Follows.Follow)
}

// FollowActor sends a Follow to an account or channel. The handle is text entered by an admin, in
// the form "name@host". FollowActor may return ErrHost.
func (f *Flows) FollowActor(ctx context.Context, handle string) (follows.Follow, error) {
	name, host, ok := activitypub.ParseHandle(strings.TrimSpace(handle))
	if !ok {
		return follows.Follow{}, hostError("%.100q is not a valid handle. Use name@host, such as concerts@peertube.example.org.", handle)
	}
	host, err := f.parseHost(host)
	if err != nil {
		return follows.Follow{}, err
	}
	handle = name + "@" + host
	if blocked, err := f.onBlocklist(ctx, host, handle); err != nil {
		return follows.Follow{}, err
	} else if blocked {
		return follows.Follow{}, hostError("%s is blocked. Unblock it before following it.", handle)
	}
	actor, err := f.o.Actors.Finger(ctx, handle)
	switch {
	case err != nil && ctx.Err() != nil:
		return follows.Follow{}, err
	case errors.Is(err, fetch.ErrForbidden):
		return follows.Follow{}, hostError("%s resolves to a private network address. Only public instances can be followed.", host)
	case fetch.IsGone(err):
		return follows.Follow{}, hostError("%s has no account or channel named %s. Check the spelling.", host, name)
	case err != nil:
		f.o.Log.Info("failed to fetch actor to follow", "handle", handle, "error", err)
		return follows.Follow{}, hostError("%s was not found. "+
			"Check the spelling and that %s is online, then try again in a minute.", handle, host)
	}
	return f.sendFollow(ctx, actor, f.o.Follows.Follow)
}

// FollowQuietly makes the instance follow the channel with the given ID on behalf of local
// subscribers, without listing the follow publicly. Calling it again resends the Follow.
func (f *Flows) FollowQuietly(ctx context.Context, id string) error {
	actor, err := f.o.Actors.Get(ctx, id, allowCached)
	if err != nil {
		return err
	}
	_, err = f.sendFollow(ctx, actor, f.o.Follows.FollowQuietly)
	return err
}

// privateTLDs lists the top-level domains that are not on the public Internet (RFC 6761, RFC 6762,
// RFC 8375, ICANN's .internal, and common router defaults).
var privateTLDs = []string{"localhost", "local", "internal", "lan", "home", "arpa", "test", "invalid", "onion", "example"}

// parseHost normalizes and validates a host entered by an admin.
func (f *Flows) parseHost(text string) (string, error) {
	host := extractHost(text)
	u, err := url.Parse("https://" + host)
	valid := httpd.IsHost(host) && err == nil && u.Hostname() != "" && !strings.HasSuffix(host, ":")
	// The name is the host without its port. An invalid host is kept whole, because it may still be an
	// IPv6 address without brackets.
	name := host
	if valid {
		name = u.Hostname()
	}
	_, ipErr := netip.ParseAddr(name)
	isIP := ipErr == nil
	switch {
	case host == "":
		return "", hostError("Enter the hostname of an instance, such as peertube.example.org.")
	case host == f.o.At.Host():
		return "", hostError("%s is this instance. Enter the hostname of a remote instance.", host)
	case !valid && !isIP:
		return "", hostError("%.100q is not a valid hostname. "+
			"Enter a name such as peertube.example.org, using Punycode (xn--...) for international names.", text)
	case f.o.Rules.Local: // private networks are allowed
		return host, nil
	case isIP:
		return "", hostError("%s is an IP address. Enter the instance's hostname, such as peertube.example.org.", host)
	case isPrivateHostName(name):
		return "", hostError("%s is a private network hostname. Only public instances can be followed.", host)
	}
	return host, nil
}

// extractHost returns the host of a URL, or else the text itself, in lower case and without the
// default HTTPS port.
func extractHost(text string) string {
	host := strings.ToLower(strings.TrimSpace(text))
	if u, err := url.Parse(host); err == nil && u.Host != "" && (u.Scheme == "https" || u.Scheme == "http") {
		host = u.Host
	}
	host = strings.TrimSuffix(host, "/")
	return strings.TrimSuffix(host, ":443")
}

// isPrivateHostName reports whether a name cannot exist on the public Internet.
func isPrivateHostName(name string) bool {
	labels := strings.Split(name, ".")
	tld := labels[len(labels)-1]
	hasNumericTLD := strings.Trim(tld, "0123456789") == ""
	return len(labels) < 2 || hasNumericTLD || slices.Contains(privateTLDs, tld)
}

// sendFollow stores an outgoing follow by calling the record function, and then sends the
// instance's Follow.
func (f *Flows) sendFollow(
	ctx context.Context,
	actor *activitypub.Actor,
	record func(context.Context, follows.Actor, string) (follows.Follow, error),
) (follows.Follow, error) {
	stored, err := record(ctx, follows.ActorOf(actor), activitypub.InstanceName)
	if err != nil {
		return follows.Follow{}, err
	}
	return stored, f.post(ctx, stored.Remote, f.followActivity(f.o.At.Instance(), stored))
}

// followActivity builds the Follow activity for an outgoing follow.
func (f *Flows) followActivity(localURL string, stored follows.Follow) *activitypub.Activity {
	return activitypub.Builder{At: f.o.At}.Follow(localURL, stored.Remote.URL, stored.Activity)
}

// Unfollow ends an outgoing follow, sends the Undo and removes the imported videos.
func (f *Flows) Unfollow(ctx context.Context, id int64) error {
	stored, err := f.o.Follows.Unfollow(ctx, id)
	if err != nil {
		return err
	}
	localURL, err := f.localActorURL(ctx, stored.Local)
	// The Undo cannot be sent if the local actor no longer exists. The videos are removed even if
	// the Undo fails.
	if err == nil && localURL != "" {
		err = f.post(ctx, stored.Remote, activitypub.Builder{At: f.o.At}.Undo(f.followActivity(localURL, stored)))
	}
	return errors.Join(err, f.removeImported(ctx, &stored.Remote))
}

// removeImported removes the videos that were imported because this instance followed the given
// actor.
func (f *Flows) removeImported(ctx context.Context, remote *follows.Actor) error {
	if remote.Type == activitypub.TypeApplication {
		return f.o.Videos.Forgotten(ctx, remote.Host) // remove all of the instance's videos
	}
	return f.o.Videos.ForgottenActor(ctx, remote.URL)
}

// Accept accepts a follower and notifies it.
func (f *Flows) Accept(ctx context.Context, id int64) error {
	return f.decide(ctx, id, follows.Accepted)
}

// Reject rejects a follower and notifies it.
func (f *Flows) Reject(ctx context.Context, id int64) error {
	return f.decide(ctx, id, follows.Rejected)
}

// decide stores an admin's decision on a follower and sends it. It then follows back if the Policy
// says so.
func (f *Flows) decide(ctx context.Context, id int64, decision follows.State) error {
	stored, err := f.o.Follows.Judge(ctx, id, decision) // store the decision
	if err != nil {
		return err
	}
	if err := f.sendDecision(ctx, stored); err != nil {
		return err
	}
	if err := f.followBack(ctx, stored); err != nil { // the decision has taken effect anyway
		f.o.Log.Warn("failed to follow back", "host", stored.Remote.Host, "error", err)
	}
	return nil
}

// sendDecision sends an Accept or Reject unless the follow is pending. PeerTube accepts these
// activities only at the follower's own inbox.
func (f *Flows) sendDecision(ctx context.Context, stored follows.Follow) error {
	localURL, err := f.localActorURL(ctx, stored.Local)
	if err != nil {
		return err
	}
	if localURL == "" { // the followed actor no longer exists
		return nil
	}
	follow := &activitypub.Activity{
		Type:   activitypub.TypeFollow,
		ID:     stored.Activity,
		Actor:  stored.Remote.URL,
		Object: activitypub.URL(localURL),
	}
	b, id := activitypub.Builder{At: f.o.At}, strconv.FormatInt(stored.ID, 10)
	switch stored.State {
	case follows.Accepted:
		return f.post(ctx, stored.Remote, b.Accept(follow, id))
	case follows.Rejected:
		return f.post(ctx, stored.Remote, b.Reject(follow, id))
	}
	return nil
}
