package catalog

import (
	"context"
	"errors"

	"shoal/cluster/state"
)

// InheritPrivacy is the replay privacy setting that gives a replay the privacy and passwords that
// its stream has when the broadcast ends.
const InheritPrivacy Privacy = 0

// IsListed reports whether a video appears in the lists and search results of guests.
func (p Privacy) IsListed() bool { return p == Public || p == RemotePublic }

// IsFederated reports whether a local video is announced to remote instances.
func (p Privacy) IsFederated() bool { return p == Public }

// IsOpen reports whether a video is local, and anyone with its link may watch it.
func (p Privacy) IsOpen() bool { return p == Public || p == Unlisted }

// AllowsGuests reports whether anyone with its link may watch a video, local or remote.
func (p Privacy) AllowsGuests() bool { return p.IsOpen() || p == RemotePublic }

// IsListedFor is like IsListed for a local video, but also counts the videos that only users who
// are logged in may see.
func (p Privacy) IsListedFor(loggedIn bool) bool { return p == Public || p == Internal && loggedIn }

// MorePublicThan reports whether p admits any viewer that the other setting excludes. From most to
// least public, the order is Public, then Unlisted, then Internal and PasswordProtected, then
// Private. Internal and PasswordProtected admit different viewers, so each is more public than the
// other.
func (p Privacy) MorePublicThan(other Privacy) bool {
	switch {
	case p == other, p == Private, other == Public:
		return false
	case other == Unlisted:
		return p == Public
	}
	return true
}

// ReplayMorePublic reports whether v is a stream whose next replay will be more public than v.
func (v *Video) ReplayMorePublic() bool {
	// A PasswordProtected replay shares the stream's passwords, or is Private if the stream has
	// none.
	l := v.Live
	return l != nil && l.SaveReplay && l.ReplayPrivacy != PasswordProtected && l.ReplayPrivacy.MorePublicThan(v.Privacy)
}

// AllowsFrameCapture reports whether a frame of v may become its thumbnail automatically. Frames of
// a non-public stream are not allowed, because the thumbnail outlives the broadcast and would
// become visible if the stream were made public later.
func (v *Video) AllowsFrameCapture() bool { return !v.IsLive || v.Privacy == Public }

// tightenReplay is called when the privacy of stream v is about to change to next. It returns the
// command that restricts the privacy of the stream's next replay, and reports whether that command
// is needed. The new setting is chosen so that the replay never becomes more public than the owner
// originally chose, even if the stream's privacy changes again later.
func tightenReplay(v *Video, next Privacy) (updateLive, bool) {
	l := v.Live
	replayHasOwnPrivacy := l != nil && l.ReplayExplicit // v is a stream, and its setting is not InheritPrivacy
	needsTightening := replayHasOwnPrivacy &&
		v.Privacy.MorePublicThan(next) && // the change excludes some viewers
		l.ReplayPrivacy.MorePublicThan(next) // the replay would admit viewers that the stream excludes
	if !needsTightening {
		return updateLive{}, false
	}
	setting := next
	switch {
	case l.ReplayPrivacy == Public: // the replay follows the stream from now on
		setting = InheritPrivacy
	case next.MorePublicThan(l.ReplayPrivacy):
		// The replay and the stream each admit viewers that the other excludes, so only Private is
		// within both.
		setting = Private
	}
	return updateLive{UUID: v.UUID, ReplayPrivacy: &setting}, true
}

// updateVideoV2 is like updateVideo, and also restricts the privacy of a stream's next replay (see
// tightenReplay) in the same transaction.
type updateVideoV2 struct{ updateVideo }

func (updateVideoV2) Kind() string { return "catalog.video.update/2" }

func (u updateVideoV2) Apply(tx *state.Tx) (any, error) {
	if err := u.confirmIfChosen(tx); err != nil {
		return nil, err
	}
	v, err := localVideo(tx, u.UUID)
	if err != nil {
		return nil, err
	}
	next := v.Privacy
	setIfPresent(&next, u.Privacy)
	if tighten, ok := tightenReplay(&v, next); ok {
		if _, err := tighten.Apply(tx); err != nil {
			return nil, err
		}
	}
	return u.updateVideo.Apply(tx)
}

// proposeVideoUpdate applies u and, if necessary, restricts the privacy of the stream's next replay
// (see tightenReplay). During a rolling upgrade, this needs two commands. The replay is restricted
// first, so that a failure between the two commands exposes nothing.
func (c *Catalog) proposeVideoUpdate(ctx context.Context, u updateVideo) (Video, error) {
	v, err := state.Do[Video](ctx, c.proposer, updateVideoV2{u})
	if !errors.Is(err, state.ErrNotYet) {
		return v, err
	}
	if u.Privacy != nil {
		if v, err = c.Video(ctx, u.UUID); err != nil {
			return Video{}, err
		}
		if tighten, ok := tightenReplay(&v, *u.Privacy); ok {
			// ErrNotFound means that the stream has just been converted into its replay. In that
			// case u updates the replay.
			if _, err := c.proposer.Propose(ctx, tighten); err != nil && !isNotFound(err) {
				return Video{}, err
			}
		}
	}
	return state.Do[Video](ctx, c.proposer, u)
}
