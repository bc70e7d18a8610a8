package updatecheck

import "shoal/internal/catalog/grants"

// keepConsent is the rule that leaves the consent in place, with the reason why that is safe.
var keepConsent = grants.Keep("it gives nobody access, and only signed releases are installed")

// Grants declares the consent to check for updates, and to install them.
var Grants = &grants.Kind{
	Name:         "update check",
	ActsByItself: true,
	List: grants.InSite(SettingName, func(s Setting) []grants.Grant {
		return []grants.Grant{{Version: s.Mode}}
	}),
	Revoke: grants.DeleteSiteSetting,

	CrewLeft:  grants.NotForCrew,
	AdminLeft: keepConsent,
	Theft:     keepConsent,
	Restore:   grants.Revoke,
}
