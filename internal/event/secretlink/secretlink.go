// Package secretlink manages links that grant one use of one stream without an account, such as
// posting captions. New builds a link's setting, its kind of grant and the declaration of its withdrawals.
package secretlink

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"strings"

	"shoal/internal/api"
	"shoal/internal/catalog/grants"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/media"
	"shoal/internal/sys/narrow"
)

// Request is embedded in the request that saves a link.
type Request struct {
	Renew bool `json:"renew" doc:"Replace the key, which revokes the current link."`
}

func (r Request) renews() bool { return r.Renew }

// Secret is embedded in a stored link.
type Secret struct {
	Key     string `json:"key" narrow:"grant,renew"`
	AddedBy int64  `json:"addedBy,omitempty" narrow:"none"` // the user who created the key, or 0
}

func (s *Secret) secret() *Secret { return s }

// These constraints are met by embedding Request and Secret.
type (
	request            interface{ renews() bool }
	holder[Stored any] interface {
		*Stored
		secret() *Secret
	}
)

// Spec describes a link. Its type parameters, Name, Summary, Since and Show are those of api.Setting.
type Spec[In, Stored, Out any] struct {
	Name, Summary string
	Since         int
	Show          func(Stored) Out
	// Edit, if set, validates the request's other fields and copies them to the stored link.
	Edit func(In, *Stored) error

	// KindName and AdviceIfKept become part of the grants.Kind.
	KindName     string
	AdviceIfKept grants.Advice
}

// Link holds what a node must register for one kind of link.
type Link[Stored any] struct {
	Routes      api.Routes
	Grants      *grants.Kind
	Declaration *streamconfig.Declaration
}

// New builds a kind of link.
func New[In request, Stored, Out any, P holder[Stored]](spec Spec[In, Stored, Out]) Link[Stored] {
	save := func(_ context.Context, r api.SettingRequest, in In, old *Stored) (next Stored, err error) {
		if old != nil {
			next = *old
		}
		if old == nil || in.renews() {
			*P(&next).secret() = Secret{Key: newKey(r.Video.LiveID()), AddedBy: r.User.ID}
		}
		if spec.Edit != nil {
			err = spec.Edit(in, &next)
		}
		return next, err
	}
	return Link[Stored]{
		Routes: api.Setting[In, Stored, Out]{
			Name:    spec.Name,
			Summary: spec.Summary,
			Grant:   spec.KindName,
			Since:   spec.Since,
			Save:    save,
			Show:    spec.Show,
		},
		Grants: &grants.Kind{
			Name:           spec.KindName,
			StoredAs:       "link",
			IsStreamSecret: true,
			List:           grants.InStreams(spec.Name, listKey),
			Revoke:         replaceKey[Stored, P],

			CrewLeft:  grants.Revoke,
			AdminLeft: grants.RevokeOwnAskOthers,
			Theft:     grants.Revoke,
			Restore:   grants.Revoke,

			AdviceIfRevoked: grants.NewLinks,
			AdviceIfKept:    spec.AdviceIfKept,
		},
		Declaration: &streamconfig.Declaration{Name: spec.Name, Rules: narrow.RulesOf[Stored](), NewKey: newKey},
	}
}

// newKey returns a secret for a link. It starts with the ID by which Find looks it up.
func newKey(stream media.LiveID) string { return string(stream) + "_" + rand.Text() }

// Find returns the link with the given key, and its stream. The link is nil if the key is invalid.
func Find[Stored any, P holder[Stored]](
	ctx context.Context,
	l Link[Stored],
	settings *streamconfig.Store,
	key string,
) (*Stored, media.LiveID, error) {
	id, _, _ := strings.Cut(key, "_")
	link, err := streamconfig.Get[Stored](ctx, settings, media.LiveID(id), l.Declaration.Name)
	if err != nil {
		return nil, "", err
	}
	if link == nil {
		return nil, "", nil
	}
	if subtle.ConstantTimeCompare([]byte(key), []byte(P(link).secret().Key)) != 1 {
		return nil, "", nil
	}
	return link, media.LiveID(id), nil
}

// listKey returns a link's grant, whose Item is the setting's name and whose Version is the key.
func listKey(s grants.Stored[Secret]) []grants.Grant {
	g := s.Grant(s.Name, s.Value.Key)
	g.Author = s.Value.AddedBy
	return []grants.Grant{g}
}

// replaceKey gives a link a new key, unless its key has changed since the grant was listed.
func replaceKey[Stored any, P holder[Stored]](ctx context.Context, r grants.Revocation) error {
	g := r.Grant
	_, err := streamconfig.Update(ctx, r.Settings, g.Stream, g.Item, func(link *Stored, _ bool) bool {
		secret := P(link).secret()
		if secret.Key != g.Version {
			return false
		}
		*secret = Secret{Key: newKey(g.Stream)}
		return true
	})
	return err
}
