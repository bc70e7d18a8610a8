package pull

import (
	"context"

	"shoal/internal/catalog/grants"
	"shoal/internal/catalog/streamconfig"
)

// Grants declares the cameras and source URLs as grants: access that may have to end when a crew
// member or an administrator leaves, a node is stolen, or a backup is restored.
var Grants = &grants.Kind{
	Name:         "source",
	ActsByItself: true,
	List: grants.InStreams(Name, func(s grants.Stored[Setting]) []grants.Grant {
		// The grant's version identifies the source by its URL, audio device and video device. The
		// two devices are nil here, and set only by capture.Grants.
		return []grants.Grant{sourceGrant(s, Name, grants.Tuple(s.Value.URL, nil, nil))}
	}),
	Revoke: grants.DeleteStreamSetting(Name),
	Suspend: func(ctx context.Context, r grants.Revocation) error {
		_, err := Suspend(ctx, r.Settings, r.Grant.Stream, r.HasSameAuthor)
		return err
	},

	CrewLeft:  grants.SuspendOwn,
	AdminLeft: grants.SuspendOwn,
	Theft:     grants.AskOwner,
	Restore:   grants.Revoke,

	AdviceIfKept: grants.CameraPasswords,
}

// keepWithSource is the action that leaves a source's audio unchanged, because the action of Grants
// already decides about the whole source.
var keepWithSource = grants.Keep("it ends with its source")

// AudioGrants declares the audio of each source, which can be muted by itself.
var AudioGrants = &grants.Kind{
	Name:   "source audio",
	List:   grants.InStreams(Name, listAudio),
	Revoke: mute,

	CrewLeft:  keepWithSource,
	AdminLeft: keepWithSource,
	Theft:     keepWithSource,
	Restore:   grants.Revoke,
}

func sourceGrant(s grants.Stored[Setting], item, version string) grants.Grant {
	g := s.Grant(item, version)
	g.Label = grants.Host(s.Value.URL)
	g.Author, g.Suspended = s.Value.AddedBy, s.Value.Suspended
	return g
}

func listAudio(s grants.Stored[Setting]) []grants.Grant {
	var device any
	if s.Value.Sound != (Sound{}) {
		device = s.Value.Sound.Device
	}
	g := sourceGrant(s, "", grants.Tuple(s.Value.URL, device))
	g.Off = s.Value.Mute
	return []grants.Grant{g}
}

func mute(ctx context.Context, r grants.Revocation) error {
	_, err := streamconfig.Update(ctx, r.Settings, r.Grant.Stream, Name, func(s *Setting, _ bool) bool {
		s.Mute = true
		return true
	})
	return err
}
