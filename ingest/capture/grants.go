package capture

import (
	"cmp"

	"shoal/internal/catalog/grants"
)

// keepDevices is the action that leaves the setting in place when a crew member or an administrator
// leaves, or credentials are stolen.
var keepDevices = grants.Keep("the devices are connected to a node, and give nobody access")

// Grants declares each stream's capture setting as a grant, because the devices feed the stream
// without anyone being logged in. The last four fields say what happens to the setting when a crew
// member leaves, an administrator leaves, secrets are stolen or a backup is restored. Only a
// restore deletes it.
var Grants = &grants.Kind{
	Name:         "capture",
	StoredAs:     "source",
	ActsByItself: true,
	List: grants.InStreams(Name, func(s grants.Stored[Setting]) []grants.Grant {
		// This kind shares the name "source" (StoredAs) with the streams that package pull reads
		// from a URL. In both, a grant's Version is a tuple of the URL, the audio device and the
		// video device. A capture has no URL, so the first value is nil.
		g := s.Grant(Name, grants.Tuple(nil, s.Value.Audio, s.Value.Video))
		g.Label = cmp.Or(s.Value.Video, s.Value.Audio)
		g.Author = s.Value.AddedBy
		return []grants.Grant{g}
	}),
	Revoke: grants.DeleteStreamSetting(Name),

	CrewLeft:  keepDevices,
	AdminLeft: keepDevices,
	Theft:     keepDevices,
	Restore:   grants.Revoke,
}
