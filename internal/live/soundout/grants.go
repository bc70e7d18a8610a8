package soundout

import (
	"shoal/internal/catalog/grants"
	"shoal/internal/catalog/streamconfig"
)

type storedSetting struct {
	Setting
	AddedBy int64 `json:"addedBy,omitempty" narrow:"none"` // ID of the user who saved the setting
}

// Declaration tells package streamconfig which values of the setting publish less ("are narrower").
// It reads that from the narrow tags of the fields.
var Declaration = streamconfig.Declare[storedSetting](settingName)

// Grants declares the sound cards that play streams. A grant is anything that gives access or
// receives data. The last four fields say what happens to it when a crew member or an administrator
// leaves, after a theft, and after a backup is restored.
var Grants = &grants.Kind{
	Name:         "sound output",
	ActsByItself: true,
	List: grants.InStreams(settingName, func(s grants.Stored[storedSetting]) []grants.Grant {
		// The grant is identified by the device alone, because the node's ID changes in a restore.
		const item = "" // a stream has only one sound output
		g := s.Grant(item, s.Value.Device)
		g.Label = s.Value.Device
		g.Author = s.Value.AddedBy
		return []grants.Grant{g}
	}),
	Revoke: grants.DeleteStreamSetting(settingName),

	CrewLeft:  grants.Keep("only an administrator can choose a card"),
	AdminLeft: grants.AskAboutOwn,
	Theft:     grants.Keep("it holds no secret"),
	Restore:   grants.Revoke,
}
