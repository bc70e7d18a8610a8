package alerts

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/grants"
	"shoal/internal/catalog/siteconfig"
)

// A grant is something that gives access or receives data: here, the SMTP server and each recipient
// of alerts. A grants.Kind says what happens to its grants when a crew member leaves (CrewLeft), an
// administrator leaves (AdminLeft), a node is stolen (Theft) or a backup is restored (Restore).
// "Own" in an action's name means the grants that the leaving person added, which is why this file
// records who added what.

// storedSetting is a Setting with the IDs of the users who added its server and each recipient.
type storedSetting struct {
	Setting
	ServerAddedBy     int64            `json:"serverAddedBy,omitempty" narrow:"none"`
	RecipientsAddedBy map[string]int64 `json:"recipientsAddedBy,omitempty" narrow:"none"` // by address
}

// Declaration registers the setting. Its "narrow" tags say which value of each field publishes
// less, and so wins in a merge or a restore; see package narrow.
var Declaration = siteconfig.Declare[storedSetting](SettingName)

// server identifies the SMTP account, so that a change of the host or the username can be detected.
func (s Setting) server() string { return grants.Tuple(s.Host, s.Username) }

// saveSetting validates a new setting, and records the caller as the author of a changed server and
// of each added recipient. Those that are unchanged keep their authors.
func saveSetting(ctx context.Context, in Setting, old *storedSetting) (next storedSetting, err error) {
	old = cmp.Or(old, &storedSetting{})
	next.Setting, err = validateSetting(ctx, in, &old.Setting)
	// A validation error is returned at the end, and the caller then discards next.
	next.ServerAddedBy = auth.UserOf(ctx)
	if next.server() == old.server() {
		next.ServerAddedBy = old.ServerAddedBy
	}
	next.RecipientsAddedBy = map[string]int64{}
	for _, to := range next.To {
		next.RecipientsAddedBy[to] = auth.UserOf(ctx)
		if slices.Contains(old.To, to) {
			next.RecipientsAddedBy[to] = old.RecipientsAddedBy[to]
		}
	}
	return next, err
}

// RecipientGrants declares the recipients of alerts, which can name private streams.
var RecipientGrants = &grants.Kind{
	Name:         "alert recipient",
	ActsByItself: true,
	List: grants.InSite(SettingName, func(s storedSetting) (all []grants.Grant) {
		for _, to := range s.To {
			all = append(all, grants.Grant{Item: to, Label: to, Author: s.RecipientsAddedBy[to]})
		}
		return all
	}),
	Revoke: removeRecipient,

	CrewLeft:  grants.NotForCrew,
	AdminLeft: grants.RevokeOwn,
	Theft:     grants.Keep("it holds no secret"),
	Restore:   grants.Revoke,
}

var errLastRecipient = errors.New("the setting needs a recipient")

// removeRecipient removes one address. If that was the last one, it deletes the whole setting.
func removeRecipient(ctx context.Context, r grants.Revocation) error {
	_, err := siteconfig.Update(ctx, r.SiteConfig, SettingName, func(s *storedSetting) (storedSetting, error) {
		if s == nil {
			return storedSetting{}, catalog.ErrNotFound
		}
		s.To = slices.DeleteFunc(s.To, func(to string) bool { return to == r.Grant.Item })
		delete(s.RecipientsAddedBy, r.Grant.Item)
		if len(s.To) == 0 {
			// Abort the update, so that the setting is deleted below instead.
			return *s, errLastRecipient
		}
		return *s, nil
	})
	if errors.Is(err, errLastRecipient) {
		return grants.DeleteSiteSetting(ctx, r)
	}
	return err
}

// ServerGrants declares the SMTP server.
var ServerGrants = &grants.Kind{
	Name:   "mail server",
	List:   grants.InSite(SettingName, listServer),
	Revoke: grants.DeleteSiteSetting,

	CrewLeft:  grants.NotForCrew,
	AdminLeft: grants.AskAboutOwn, // without it, the remaining administrators would get no alerts
	Theft:     grants.AskOwner,
	Restore:   grants.Revoke,
}

func listServer(s storedSetting) []grants.Grant {
	g := grants.Grant{Version: s.server(), Label: s.Host, Author: s.ServerAddedBy}
	if s.Password != "" {
		g.Advice = []grants.Advice{{Item: "email", Text: "Change the password of the email account that sends alerts."}}
	}
	return []grants.Grant{g}
}
