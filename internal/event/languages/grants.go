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
		g := s.Grant("", l.Key)
		g.Label = cmp.Or(l.Name, l.Code)
		g.Author = l.AddedBy
		all = append(all, g)
	}
	return all
}

func replaceKey(ctx context.Context, r grants.Revocation) error {
	_, err := streamconfig.Update(ctx, r.Settings, r.Grant.Stream, SettingName, func(s *setting, _ bool) bool {
		i := slices.IndexFunc(s.Languages, func(l language) bool { return l.Key == r.Grant.Version })
		if i < 0 {
			return false
		}
		s.Languages[i].Key = newKey()
		s.Languages[i].AddedBy = 0
		return true
	})
	return err
}
