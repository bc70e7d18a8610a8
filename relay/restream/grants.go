package restream

import (
	"context"
	"slices"

	"shoal/internal/catalog/grants"
	"shoal/internal/catalog/streamconfig"
)

// Grants declares restream targets as a kind of grant (an address that receives data), so that they
// can be listed, suspended and revoked. It includes the targets that Accounts has set up.
var Grants = &grants.Kind{
	Name:         "restream",
	ActsByItself: true,
	List:         grants.InStreams(SettingName+"*", listTargets),
	Revoke:       stopTarget,
	Suspend: func(ctx context.Context, r grants.Revocation) error {
		_, err := Suspend(ctx, r.Settings, r.Grant.Stream, r.HasSameAuthor)
		return err
	},

	CrewLeft:  grants.SuspendOwn,
	AdminLeft: grants.SuspendOwn,
	Theft:     grants.AskOwner,
	Restore:   grants.Revoke,

	AdviceIfKept: grants.Advice{Item: "restream", Text: "Reset the keys of the restream targets at their services."},
}

func listTargets(s grants.Stored[Setting]) (all []grants.Grant) {
	for _, t := range s.Value.Targets {
		g := s.Grant(t.ID, grants.Tuple(t.URL, t.Key))
		g.Label = grants.Host(t.URL)
		g.Author, g.ByAdmin = t.AddedBy, t.Admin
		g.Off, g.Suspended = t.Paused, t.Suspended
		if s.Name == accountsSettingName {
			g.Author = s.Owner
		}
		all = append(all, g)
	}
	return all
}

// stopTarget pauses a target that a user has entered. A target that is not in the stream's own list
// belongs to a connected account. Such a target could not be resumed, so it is removed instead.
func stopTarget(ctx context.Context, r grants.Revocation) error {
	g := r.Grant
	paused, err := streamconfig.Update(ctx, r.Settings, g.Stream, SettingName, func(s *Setting, _ bool) bool {
		i := slices.IndexFunc(s.Targets, func(t Target) bool { return t.ID == g.Item })
		if i < 0 {
			return false
		}
		s.Targets[i].Paused = true
		return true
	})
	if err != nil {
		return err
	}
	if paused {
		return nil
	}
	return NewAccounts(r.Settings).Remove(ctx, g.Stream, g.Item)
}
