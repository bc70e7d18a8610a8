package publish

import (
	"context"
	"fmt"
	"strings"
	"time"

	"shoal/federation/activitypub"
	"shoal/internal/catalog"
	"shoal/internal/catalog/playlists"
	"shoal/internal/sys/retry"
)

// Message is an activity, ready to be sent.
type Message struct {
	Actor  string   // URL of the signing actor
	Locals []string // names of the local actors whose followers receive it
	Body   []byte
	Except string // for a forwarded activity, its origin host, which does not receive it

	// Standard, unless it is nil, replaces Body for recipients of the activitypub.Standard dialect,
	// which is for software other than PeerTube and Shoal, such as Mastodon.
	Standard []byte
	// StandardOnly is set if only those recipients get the message.
	StandardOnly bool
}

// NewMessage encodes a local activity in each dialect, for the followers of the named local actors.
func NewMessage(a *activitypub.Activity, locals ...string) (Message, error) {
	body, err := activitypub.Encode(a)
	if err != nil {
		return Message{}, err
	}
	standard, err := activitypub.Encode(activitypub.Standard.Translate(a))
	return Message{Actor: a.Actor, Locals: locals, Body: body, Standard: standard}, err
}

// In returns the message for a recipient of the dialect, and reports whether there is one.
func (m Message) In(dialect activitypub.Dialect) (Message, bool) {
	if dialect == activitypub.Standard && m.Standard != nil {
		m.Body = m.Standard
	}
	return m, dialect == activitypub.Standard || !m.StandardOnly
}

// Tell renders a change log entry as an ordered list of messages, which may be empty. The cursor is
// the receiving inbox's position in the log. The messages reflect the current state, not the state
// when the entry was written. They are safe to resend, because an entry's activity IDs are stable.
//
// The subject of an entry is a video, a playlist or an actor. A video that the inbox does not know
// gets Announces, which make the recipient fetch it, and a Create. A known subject gets an Update
// with the whole object, or a Delete.
//
// Tell waits up to 0.5 s for the change to reach all nodes. If no other change is pending, it waits
// up to 3 s for an actor or playlist to stop changing.
func (p *Publisher) Tell(ctx context.Context, change catalog.News, cursor int64) ([]Message, error) {
	// Since is the log position from which an inbox may know the subject: where it became public.
	inboxKnowsSubject := change.Since <= cursor
	// The entry's Video field names its subject, which may also be an actor or a playlist.
	if change.Video == catalog.KeyChange {
		return nil, nil // package delivery announces the new key before all other entries
	}
	if change.IsActor() {
		return p.deleteActor(&change)
	}
	if uuid, ok := strings.CutPrefix(change.Video, playlists.ChangeKeyPrefix); ok {
		return p.playlistMessages(ctx, &change, uuid, inboxKnowsSubject)
	}
	if strings.Contains(change.Video, "/") { // the path of an actor whose profile changed
		return p.updateProfile(ctx, change)
	}
	return p.videoMessages(ctx, change, inboxKnowsSubject)
}

// videoMessages is like Tell, for an entry whose subject is a video.
func (p *Publisher) videoMessages(ctx context.Context, change catalog.News, inboxKnowsSubject bool) ([]Message, error) {
	if change.Gone { // deleted, or no longer public
		if !inboxKnowsSubject {
			return nil, nil
		}
		return p.deleteVideo(ctx, &change)
	}
	v, err := p.store.Video(ctx, change.Video)
	if isNotFound(err) || err == nil && !v.Privacy.IsFederated() {
		return nil, nil // the video was deleted or hidden since, and a later entry sends the Delete
	}
	if err != nil {
		return nil, err
	}
	if p.isStarting(ctx, &v) {
		return nil, ErrStarting
	}
	batch := messageBatch{publisher: p, ctx: ctx, video: &v}
	replacesStream, err := p.replacesStream(ctx, &v)
	if err != nil {
		return nil, err
	}
	if err := p.awaitPropagation(ctx, v.Updated); err != nil {
		return nil, err
	}
	// An Announce is a share, which makes the recipient fetch the video. It is sent for a video
	// that is new to the inbox, and again when a replay takes the place of its stream.
	if !inboxKnowsSubject || replacesStream {
		batch.addAnnounces()
	}
	if inboxKnowsSubject {
		batch.addUpdate(change)
	} else {
		batch.addCreate()
	}
	batch.addLivePost()
	// Mastodon shows a video only once, even if it has deleted it since. A video that returns, or a
	// replay that has its stream's ID, therefore needs a separate post. First is the log position
	// of the video's first publication, and Since is that of its latest.
	isPublicAgain := !inboxKnowsSubject && change.First < change.Since
	replacesKnownStream := replacesStream && inboxKnowsSubject
	if isPublicAgain || replacesKnownStream {
		batch.addReplayPost()
	}
	if inboxKnowsSubject {
		batch.addPostEdits()
	}
	return batch.messages, batch.err
}

// propagationDelay is the time allowed for a change to reach all nodes, since a recipient may fetch
// from any of them.
const propagationDelay = 500 * time.Millisecond

// awaitPropagation waits until a change has had time to reach all nodes. Clocks may differ, so the
// wait is capped at propagationDelay.
func (p *Publisher) awaitPropagation(ctx context.Context, changedAt time.Time) error {
	return retry.Sleep(ctx, propagationDelay-max(p.now().Sub(changedAt), 0))
}

// deleteVideo builds the Deletes for a video that was deleted or is no longer public, for the posts
// about it, and for its local comments.
func (p *Publisher) deleteVideo(ctx context.Context, change *catalog.News) ([]Message, error) {
	batch := messageBatch{publisher: p}
	batch.addDeletes(change, p.At().Video(change.Video))
	if err := batch.addPostDeletes(ctx, change); err != nil {
		return nil, err
	}
	if err := batch.addCommentDeletes(ctx, change); err != nil {
		return nil, err
	}
	return batch.messages, batch.err
}

// deleteActor builds the Delete of an account or channel. The Delete can be signed as the deleted
// actor, because all local actors share one key. If a new actor has taken the name, nothing is
// sent.
func (p *Publisher) deleteActor(change *catalog.News) ([]Message, error) {
	if !change.Gone {
		return nil, nil
	}
	// The entry names either an account or a channel.
	name, actor := change.Account, p.At().Account(change.Account)
	if name == "" {
		name, actor = change.Channel, p.At().Channel(change.Channel)
	}
	batch := messageBatch{publisher: p}
	deletion := p.build.Delete(actor, actor, activitypub.Followers(p.At().Instance()), activitypub.Followers(actor))
	batch.add(deletion, nil, activitypub.InstanceName, name)
	return batch.messages, batch.err
}

// replacesStream reports whether v is a recent replay with the same ID as its stream. Like
// PeerTube, Shoal announces it again, so that instances that missed the stream find it. Instances
// that saw the stream get the same share again and ignore it. Replays are re-announced for only a
// day. Otherwise every edit or view would put an old replay in new followers' timelines.
func (p *Publisher) replacesStream(ctx context.Context, v *catalog.Video) (bool, error) {
	// The day is counted from the end of the broadcast, which is its publication time plus its
	// duration.
	if v.IsLive || p.now().Sub(v.Published) > v.Duration+24*time.Hour {
		return false, nil
	}
	session, err := p.store.SessionOf(ctx, v.UUID)
	if isNotFound(err) {
		return false, nil
	}
	// session.Video is the UUID of the stream that was recorded.
	return session.Video == v.UUID, err
}

// messageBatch collects the messages for a change log entry. It ignores additions after an error.
type messageBatch struct {
	publisher *Publisher
	ctx       context.Context
	video     *catalog.Video

	messages []Message
	err      error
}

// add encodes an activity as a message for the followers of the named local actors. The err
// argument is the error, if any, from building the activity. With an error, a may be nil, and add
// only records the error.
func (b *messageBatch) add(a *activitypub.Activity, err error, locals ...string) {
	if b.err != nil {
		return
	}
	if err != nil {
		b.err = fmt.Errorf("build video activity: %w", err)
		return
	}
	message, err := NewMessage(a, locals...)
	if err != nil {
		b.err = err
		return
	}
	b.messages = append(b.messages, message)
}

// addStandard is like add, for an activity that PeerTube has no use for.
func (b *messageBatch) addStandard(a *activitypub.Activity, err error, locals ...string) {
	b.add(a, err, locals...)
	if b.err == nil {
		b.messages[len(b.messages)-1].StandardOnly = true
	}
}

// addAnnounces adds the shares by the instance and the channel. The instance's share goes only to
// its own followers, because other recipients do not know the instance actor.
func (b *messageBatch) addAnnounces() {
	channel := b.video.Channel.Name
	a, err := b.publisher.Announce(b.video, activitypub.InstanceName)
	b.add(a, err, activitypub.InstanceName)
	a, err = b.publisher.Announce(b.video, channel)
	b.add(a, err, activitypub.InstanceName, channel, b.video.Channel.Account.Name)
}

// addCreate adds a Create for the account's followers. They need it because Mastodon shows a
// channel's shares only to that channel's followers.
func (b *messageBatch) addCreate() {
	if b.err != nil {
		return
	}
	a, err := b.publisher.Create(b.ctx, b.video)
	b.add(a, err, b.video.Channel.Account.Name)
}

// addUpdate adds an Update with the video's current state. It goes to the followers of the
// instance, of the video's current owners and of the former owners that the change log entry lists.
func (b *messageBatch) addUpdate(change catalog.News) {
	if b.err != nil {
		return
	}
	o, err := b.publisher.Video(b.ctx, b.video)
	if err != nil {
		b.add(nil, err)
		return
	}
	change.Account, change.Channel = b.video.Channel.Account.Name, b.video.Channel.Name
	a, err := b.publisher.build.Update(b.publisher.At().Account(change.Account), o, b.video.Updated)
	b.add(a, err, recipients(&change)...)
	if b.err != nil {
		return
	}
	// Mastodon edits a post only if its "updated" time has advanced, but rescheduling a stream does
	// not change the video's Updated. The Standard dialect therefore gets the current time.
	o.Updated = activitypub.At(b.publisher.now())
	a, b.err = b.publisher.build.Update(a.Actor, o, o.Updated.Time)
	if b.err == nil {
		justAdded := &b.messages[len(b.messages)-1]
		justAdded.Standard, b.err = activitypub.Encode(activitypub.Standard.Translate(a))
	}
}

// addDeletes adds the Delete of a video or playlist. PeerTube accepts it only from the account that
// it knows as the owner. PeerTube may have missed a change of owner, so every account that has
// owned the object sends a Delete.
func (b *messageBatch) addDeletes(change *catalog.News, object string) {
	p := b.publisher
	for _, account := range change.Accounts() {
		a := p.build.Delete(p.At().Account(account), object, p.followerCollections(change.Account, change.Channel)...)
		b.add(a, nil, recipients(change)...)
	}
}

// recipients returns the local actors whose followers may have a video or playlist.
func recipients(change *catalog.News) []string {
	return append([]string{activitypub.InstanceName}, change.Owners()...)
}
