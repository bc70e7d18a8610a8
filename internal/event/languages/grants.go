package languages

import (
	"cmp"
	"context"
	"slices"

	"shoal/internal/catalog/grants"
	"shoal/internal/catalog/streamconfig"
)

// Grants declares the interpreters' keys.
var Grants = &grants.Kind{
	Name:           "interpreter",
	IsStreamSecret: true,
	List:           grants.InStreams(SettingName, listKeys),
	Revoke:         replaceKey,

	CrewLeft:  grants.Revoke,
	AdminLeft: grants.RevokeOwnAskOthers,
	Theft:     grants.Revoke,
	Restore:   grants.Revoke,

	AdviceIfRevoked: grants.NewLinks,
	AdviceIfKept: grants.Advice{
		Item: "languages",
		Text: "Reset the interpreters' links. Until then, the thief can speak on their channels.",
	},
}

func listKeys(s grants.Stored[setting]) (all []grants.Grant) {
	for _, l := range s.Value.Languages {
		// The grant has no item name. The key is its version, by which replaceKey finds the language.
		g := s.Grant("", l.Key)
		g.Label = cmp.Or(l.Name, l.Code)
		g.Author = l.AddedBy
		all = append(all, g)
	}
	return all
}

// replaceKey gives a new key to the language that has the revoked one, which is the grant's Version.
func replaceKey(ctx context.Context, r grants.Revocation) error {
	_, err := streamconfig.Update(ctx, r.Settings, r.Grant.Stream, SettingName, func(s *setting, _ bool) bool {
		i := slices.IndexFunc(s.Languages, func(l language) bool { return l.Key == r.Grant.Version })
		if i < 0 {
			return false
		}
		s.Languages[i].Key = newKey()
		s.Languages[i].AddedBy = 0 // no user has created the new key
		return true
	})
	return err
}

var keepSoundCard = grants.Keep("only an administrator can choose a sound card, and it holds no secret")

// InputGrants declares the sound cards that feed languages.
var InputGrants = &grants.Kind{
	Name:         "interpreter input",
	ActsByItself: true,
	List:         grants.InStreams(SettingName, listInputs),
	Revoke:       removeInput,

	CrewLeft:  keepSoundCard,
	AdminLeft: keepSoundCard,
	Theft:     keepSoundCard,
	Restore:   grants.Revoke,
}

func listInputs(s grants.Stored[setting]) (all []grants.Grant) {
	for _, l := range s.Value.Languages {
		if l.Input != nil {
			g := s.Grant(l.Code, l.Input.Audio) // without the node, whose ID changes in a restore
			g.Label = cmp.Or(l.Name, l.Code)
			all = append(all, g)
		}
	}
	return all
}

func removeInput(ctx context.Context, r grants.Revocation) error {
	_, err := streamconfig.Update(ctx, r.Settings, r.Grant.Stream, SettingName, func(s *setting, _ bool) bool {
		i := slices.IndexFunc(s.Languages, func(l language) bool { return l.Code == r.Grant.Item })
		if i < 0 {
			return false
		}
		s.Languages[i].Input = nil
		return true
	})
	return err
}
