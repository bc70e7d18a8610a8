package cdn

import "shoal/internal/catalog/grants"

type storedSetting struct {
	Setting
	AddedBy int64 `json:"addedBy,omitempty"` // see grants.Grant.Author
}

// Grants declares the proxy, which sees its viewers' addresses and decides what they get.
var Grants = &grants.Kind{
	Name: "cdn",
	List: grants.InSite(settingName, func(s storedSetting) []grants.Grant {
		return []grants.Grant{{Version: s.URL, Label: grants.Host(s.URL), Author: s.AddedBy}}
	}),
	Revoke: grants.DeleteSiteSetting,

	CrewLeft:  grants.NotForCrew,
	AdminLeft: grants.AskAboutOwn, // the nodes alone may not be able to serve the audience
	Theft:     grants.Keep("it holds no secret"),
	Restore:   grants.Revoke,
}
