package capture

import (
	"cmp"

	"shoal/internal/catalog/grants"
)

// keepDevices is the action that leaves the setting in place when a crew member or an administrator
// leaves, or credentials are stolen.
var keepDevices = grants.Keep("the devices are connected to a node, and give nobody access")

// Grants declares the capture devices that feed streams.
var Grants = &grants.Kind{
	Name:         "capture",
	StoredAs:     "source",
	ActsByItself: true,
	List: grants.InStreams(Name, func(s grants.Stored[Setting]) []grants.Grant {
		// Cameras and devices are both stored as "source", with a version of URL, audio device and
		// video device. A device has no URL.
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
