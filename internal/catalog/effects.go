package catalog

import (
	"context"

	"shoal/cluster/state"
	"shoal/internal/sys/effect"
)

// The Declare methods describe each Raft command to package effect. Subject is the kind of thing
// that the command changes. Withdraws says whether the command is a withdrawal, which takes content
// or access away from someone. FreesSpace marks a command that erases data only to make room, which
// is no withdrawal.
//
// A command that is declared with effect.Online needs quorum. A command with an Offline field can
// also wait in the queue of a node without quorum. When quorum returns, the cluster applies the
// queued command, or refuses it if it conflicts with a change made meanwhile. Offline's fields are:
//   - Target: the video that the command changes.
//   - Creates: that video does not exist before the command.
//   - Label: what users see as the name of the change if the cluster refuses it.
//   - ReplayName: the title of the replay that the command creates.
//   - Find: a function that decides whether one particular command is a withdrawal.
//   - Unguarded: the command cannot widen an audience, so a change that the cluster has meanwhile
//     made to its user or its stream is no conflict.
//   - Automatic: a node also proposes the command by itself, without a user.
//   - Bulky: the command is large, and is the first to be refused when the queue fills up.
//   - Since040: the command may be queued even while some nodes still run Shoal 0.4.0.
//   - HasDeadline: the command is valid only for a limited time after a broadcast has ended.

func (c *dropCaption) Declare() effect.Declaration {
	return effect.Declaration{Subject: effect.Video, Withdraws: effect.Always, Offline: &effect.Offline{
		Target:    effect.Target{UUID: &c.UUID},
		Unguarded: true,
	}}
}

func (c *putCaption) Declare() effect.Declaration {
	return effect.Declaration{Subject: effect.Video, Withdraws: effect.Never, Offline: &effect.Offline{
		Target:    effect.Target{UUID: &c.UUID},
		Label:     "captions",
		Unguarded: true,
		Automatic: true,
		Bulky:     true,
	}}
}

func (c *createLive) Declare() effect.Declaration {
	return effect.Declaration{Subject: effect.Stream, Withdraws: effect.Never, Offline: &effect.Offline{
		Target:   effect.Target{UUID: &c.UUID},
		Label:    "new stream",
		Creates:  true,
		Since040: true,
	}}
}

func (c *createLiveV2) Declare() effect.Declaration { return c.Create.Declare() }

func (c *reopenStream) Declare() effect.Declaration {
	return effect.Declaration{Subject: effect.Video, Withdraws: effect.Never, Offline: &effect.Offline{
		Target:      effect.Target{UUID: &c.UUID},
		Label:       "continued stream",
		HasDeadline: true,
	}}
}

func (c *updateLive) Declare() effect.Declaration {
	return effect.Declaration{Subject: effect.Stream, Withdraws: effect.Sometimes, Offline: &effect.Offline{
		Target:   effect.Target{UUID: &c.UUID},
		Label:    "stream details",
		Since040: true,
	}}
}

func (c *updateLiveV2) Declare() effect.Declaration { return c.Update.Declare() }

func (c *updateLiveV3) Declare() effect.Declaration {
	d := c.Update.Declare()
	// This version is used only for an update that turns on a rehearsal. A rehearsal keeps the
	// encoder's media private, so every such update is a withdrawal.
	d.Withdraws = effect.Always
	return d
}

func (c *beginSession) Declare() effect.Declaration {
	return effect.Declaration{Subject: effect.Session, Withdraws: effect.Never, Offline: &effect.Offline{
		Target:    effect.Target{UUID: &c.Video},
		Label:     "broadcast",
		Automatic: true,
	}}
}

func (c *endSession) Declare() effect.Declaration {
	return effect.Declaration{Subject: effect.Session, Withdraws: effect.Never, Offline: &effect.Offline{
		Target:     effect.Target{Session: c.UUID},
		ReplayName: c.ReplayName,
		Automatic:  true,
	}}
}

func (c *rollOver) Declare() effect.Declaration {
	return effect.Declaration{Subject: effect.Session, Withdraws: effect.Never, Offline: &effect.Offline{
		Target:     effect.Target{Session: c.End.UUID},
		ReplayName: c.End.ReplayName,
		Label:      "broadcast",
		Automatic:  true,
	}}
}

func (c *resumeSaving) Declare() effect.Declaration {
	return effect.Declaration{Subject: effect.Session, Withdraws: effect.Never, Offline: &effect.Offline{
		Target:    effect.Target{Session: c.Session},
		Automatic: true,
	}}
}

func (c *withholdReplay) Declare() effect.Declaration {
	return effect.Declaration{Subject: effect.Session, Withdraws: effect.Always, Offline: &effect.Offline{
		Target:    effect.Target{Session: c.Session},
		Automatic: true,
	}}
}

func (c *deleteVideo) Declare() effect.Declaration {
	return effect.Declaration{Subject: effect.Video, Withdraws: effect.Always, Offline: &effect.Offline{
		Target:    effect.Target{UUID: &c.UUID},
		Unguarded: true,
	}}
}

func (c *updateVideo) Declare() effect.Declaration {
	return effect.Declaration{Subject: effect.Video, Withdraws: effect.Sometimes, Offline: &effect.Offline{
		Target:    effect.Target{UUID: &c.UUID},
		Label:     "stream details",
		Find:      c.findWithdrawal,
		Automatic: true,
		Since040:  true,
	}}
}

func (c *updateVideoV3) Declare() effect.Declaration {
	d := c.updateVideo.Declare()
	// updateVideoV3 has its own findWithdrawal, which also counts a shortened text as a withdrawal.
	d.Offline.Find = c.findWithdrawal
	return d
}

func (c *updateVideoV4) Declare() effect.Declaration {
	d := c.updateVideo.Declare()
	// updateVideoV4 has its own findWithdrawal too (see video_edit.go).
	d.Offline.Find = c.findWithdrawal
	return d
}

func (c *updateReviewed) Declare() effect.Declaration { return c.Update.Declare() }

// findWithdrawal recognizes an update that does nothing but make a video private. It returns
// Withdrawn, or AlreadyWithdrawn if the video is private already. A full queue confirms such a
// repeat to the user without storing it, instead of refusing it.
//
// For any other update it returns NothingWithdrawn, which is not final: package offline also
// compares the video's audience before and after each command (addition.readAfter), and counts a
// narrower audience as a withdrawal. That comparison cannot recognize a repeat, because a repeat
// leaves the audience unchanged.
func (c *updateVideo) findWithdrawal(q state.Querier) (effect.Finding, error) {
	makesPrivate := c.Privacy != nil && *c.Privacy == Private
	changesOnlyAudience := *c == (updateVideo{UUID: c.UUID, Privacy: c.Privacy, Passwords: c.Passwords})
	if !makesPrivate || !changesOnlyAudience {
		return effect.NothingWithdrawn, nil
	}
	current, err := ReadAudience(context.Background(), q, c.UUID, "")
	if current.Privacy == Private {
		return effect.AlreadyWithdrawn, err
	}
	return effect.Withdrawn, err
}

func (*updateAccount) Declare() effect.Declaration {
	return effect.Online(effect.Account, effect.Sometimes)
}

func (*createChannel) Declare() effect.Declaration {
	return effect.Online(effect.Channel, effect.Never)
}

func (*deleteChannel) Declare() effect.Declaration {
	return effect.Online(effect.Channel, effect.Always)
}

func (*updateChannel) Declare() effect.Declaration {
	return effect.Online(effect.Channel, effect.Sometimes)
}

func (*acceptCrew) Declare() effect.Declaration { return effect.Online(effect.Channel, effect.Never) }

func (*inviteCrew) Declare() effect.Declaration { return effect.Online(effect.Channel, effect.Never) }

func (*removeCrew) Declare() effect.Declaration { return effect.Online(effect.Channel, effect.Always) }

func (*dropRemote) Declare() effect.Declaration {
	return effect.Online(effect.Federation, effect.Always)
}

func (*pruneRemote) Declare() effect.Declaration {
	return effect.Online(effect.Federation, effect.FreesSpace)
}

func (*putRemote) Declare() effect.Declaration { return effect.Online(effect.Federation, effect.Never) }

func (*putRemoteV2) Declare() effect.Declaration {
	return effect.Online(effect.Federation, effect.Never)
}

func (*updateEvent) Declare() effect.Declaration {
	return effect.Online(effect.Stream, effect.Sometimes)
}

func (*forgetEnded) Declare() effect.Declaration { return effect.Online(effect.Stream, effect.Always) }

func (*provisionStreams) Declare() effect.Declaration {
	return effect.Online(effect.Stream, effect.Sometimes)
}

func (*undeclareOrphans) Declare() effect.Declaration {
	return effect.Online(effect.Stream, effect.Sometimes)
}

func (*rotateKey) Declare() effect.Declaration { return effect.Online(effect.Stream, effect.Always) }

func (*correctRecording) Declare() effect.Declaration {
	return effect.Online(effect.Recording, effect.Never)
}

func (*dropRecording) Declare() effect.Declaration {
	return effect.Online(effect.Recording, effect.FreesSpace)
}

func (*recoverRecording) Declare() effect.Declaration {
	return effect.Online(effect.Recording, effect.Never)
}

func (*beginRehearsal) Declare() effect.Declaration {
	return effect.Online(effect.Session, effect.Never)
}

func (*endRehearsal) Declare() effect.Declaration { return effect.Online(effect.Session, effect.Never) }

func (*recoverRollover) Declare() effect.Declaration {
	return effect.Online(effect.Recording, effect.Never)
}

func (*createSecret) Declare() effect.Declaration { return effect.Online(effect.Cluster, effect.Never) }

func (*deleteRetiredKey) Declare() effect.Declaration {
	return effect.Online(effect.Cluster, effect.Always)
}

func (*resetSecrets) Declare() effect.Declaration {
	return effect.Online(effect.Cluster, effect.Always)
}

func (*resetSecretsV2) Declare() effect.Declaration {
	return effect.Online(effect.Cluster, effect.Always)
}

func (*abandonSession) Declare() effect.Declaration {
	return effect.Online(effect.Session, effect.Never)
}

func (*abandonSessionV2) Declare() effect.Declaration {
	return effect.Online(effect.Session, effect.Never)
}

func (*updateSettings) Declare() effect.Declaration {
	return effect.Online(effect.Site, effect.Sometimes)
}

func (*issueToken) Declare() effect.Declaration { return effect.Online(effect.Account, effect.Never) }

func (*refreshToken) Declare() effect.Declaration { return effect.Online(effect.Account, effect.Never) }

func (*revokeToken) Declare() effect.Declaration { return effect.Online(effect.Account, effect.Always) }

func (*revokeUser) Declare() effect.Declaration { return effect.Online(effect.Account, effect.Always) }

func (*createUpload) Declare() effect.Declaration { return effect.Online(effect.Video, effect.Never) }

func (*createUploadV2) Declare() effect.Declaration { return effect.Online(effect.Video, effect.Never) }

func (*failUpload) Declare() effect.Declaration { return effect.Online(effect.Video, effect.Never) }

func (*finishUpload) Declare() effect.Declaration { return effect.Online(effect.Video, effect.Never) }

func (*takeOverUpload) Declare() effect.Declaration { return effect.Online(effect.Video, effect.Never) }

func (*createUser) Declare() effect.Declaration { return effect.Online(effect.Account, effect.Never) }

func (*createUserV2) Declare() effect.Declaration { return effect.Online(effect.Account, effect.Never) }

func (*deleteUser) Declare() effect.Declaration { return effect.Online(effect.Account, effect.Always) }

func (*updateUser) Declare() effect.Declaration {
	return effect.Online(effect.Account, effect.Sometimes)
}

func (*addViews) Declare() effect.Declaration { return effect.Online(effect.Log, effect.Never) }

func (c *markAudience) Declare() effect.Declaration {
	return effect.Declaration{Subject: effect.Stream, Withdraws: effect.Always, Offline: &effect.Offline{
		Target:    effect.Target{UUID: &c.Video},
		Unguarded: true,
	}}
}

func (*retireKey) Declare() effect.Declaration { return effect.Online(effect.Stream, effect.Always) }

func (*reserveFormerKey) Declare() effect.Declaration {
	return effect.Online(effect.Stream, effect.Sometimes)
}

func (*createCrewAccount) Declare() effect.Declaration {
	return effect.Online(effect.Account, effect.Never)
}

func (c *hideVideo) Declare() effect.Declaration {
	return effect.Declaration{Subject: effect.Video, Withdraws: effect.Always, Offline: &effect.Offline{
		Target:    effect.Target{UUID: &c.UUID},
		Unguarded: true,
	}}
}

func (c *unhideVideo) Declare() effect.Declaration {
	return effect.Declaration{Subject: effect.Video, Withdraws: effect.Never, Offline: &effect.Offline{
		Target: effect.Target{UUID: &c.UUID},
		Label:  "stream details",
	}}
}
