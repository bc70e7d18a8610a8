package cdn

import (
	"shoal/internal/catalog/grants"
	"shoal/internal/catalog/siteconfig"
)

// storedSetting is the Setting as it is stored, with the ID of the user who saved it.
type storedSetting struct {
	Setting
	AddedBy int64 `json:"addedBy,omitempty" narrow:"none"` // see grants.Grant.Author
}

// Declaration registers the setting. Its "narrow" tags say which value of each field publishes
// less, and so wins in a merge or a restore; see package narrow.
var Declaration = siteconfig.Declare[storedSetting](settingName)

// Grants registers the proxy as a grant: an outside party that is trusted with data or access. The
// proxy sees its viewers' addresses and decides what they receive.
var Grants = &grants.Kind{
	Name: "cdn",
	List: grants.InSite(settingName, func(s storedSetting) []grants.Grant {
		return []grants.Grant{{Version: s.URL, Label: grants.Host(s.URL), Author: s.AddedBy}}
	}),
	Revoke: grants.DeleteSiteSetting,

	// These fields say what happens to the setting when a crew member or an administrator leaves, a
	// node is stolen, or a backup is restored.
	CrewLeft: grants.NotForCrew,
	// Ask before removing a proxy that the departing administrator entered, because the nodes alone
	// may not be able to serve the audience.
	AdminLeft: grants.AskAboutOwn,
	Theft:     grants.Keep("it holds no secret"),
	Restore:   grants.Revoke,
}
