package heartbeat

import (
	"shoal/internal/catalog/grants"
	"shoal/internal/catalog/siteconfig"
)

type storedSetting struct {
	Setting
	AddedBy int64 `json:"addedBy,omitempty" narrow:"none"` // the ID of the user who saved the setting
}

// Declaration registers the setting. Its "narrow" tags say which value of each field publishes
// less, and so wins in a merge or a restore; see package narrow.
var Declaration = siteconfig.Declare[storedSetting](SettingName)

// Grants declares the monitor's URL.
var Grants = &grants.Kind{
	Name:         "heartbeat",
	ActsByItself: true,
	List: grants.InSite(SettingName, func(s storedSetting) []grants.Grant {
		return []grants.Grant{{Version: s.URL, Label: grants.Host(s.URL), Author: s.AddedBy}}
	}),
	Revoke: grants.DeleteSiteSetting,

	CrewLeft:  grants.NotForCrew,
	AdminLeft: grants.RevokeOwn,
	Theft:     grants.AskOwner,
	Restore:   grants.Revoke,

	AdviceIfKept: grants.Advice{
		Item: "heartbeat",
		Text: "Get a new heartbeat URL from your monitor. Until then, the stolen node can report that all is well.",
	},
}
