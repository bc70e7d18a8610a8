package fallback

import "shoal/internal/catalog/grants"

// PlaysOwnVideos is the action that leaves a setting in place when its author leaves or credentials
// are stolen. It suits settings that only choose among the instance's videos.
var PlaysOwnVideos = grants.Keep("it plays only videos that are public, or that their owner has agreed to broadcast")

// Grants declares the fallbacks.
var Grants = &grants.Kind{
	Name: "fallback",
	List: grants.InStreams(SettingName, func(s grants.Stored[Setting]) []grants.Grant {
		g := s.Grant("", grants.Tuple(s.Value.sourceID(), s.Value.Consent != nil))
		g.Author = s.Value.AddedBy
		return []grants.Grant{g}
	}),
	Revoke: grants.DeleteStreamSetting(SettingName),

	CrewLeft:  PlaysOwnVideos,
	AdminLeft: PlaysOwnVideos,
	Theft:     PlaysOwnVideos,
	Restore:   grants.Revoke,
}
