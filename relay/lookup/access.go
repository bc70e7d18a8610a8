// Package lookup connects the output protocols to the catalog (the database of videos and
// channels), so that the protocols do not have to import the catalog. The package looks up a
// video's access rules, name and recordings. Pathways lists the nodes for HLS content steering.
package lookup

import (
	"context"
	"errors"
	"net/netip"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/library"
	"shoal/internal/media"
	"shoal/relay"
	"shoal/relay/hls"
)

// Gate implements relay.Gate. It authorizes media requests by the access rules in the media
// library.
type Gate struct{ *library.Library }

var (
	_ relay.FullGate    = Gate{}
	_ hls.PublishedGate = Gate{}
)

var verdicts = map[library.Access]hls.Verdict{
	library.Unknown: hls.Unknown, library.Open: hls.Open, library.Admitted: hls.Token, library.Forbidden: hls.Forbidden,
	library.Unavailable: hls.Unavailable, library.Expired: relay.Expired,
}

// Admit implements hls.Gate.
func (g Gate) Admit(id media.LiveID, query string) hls.Verdict {
	return verdicts[g.Library.Admit(id, hls.TokenOf(query))]
}

// Published implements hls.PublishedGate.
func (g Gate) Published(id media.LiveID) bool {
	v, ok := g.Video(string(id))
	return ok && v.OnAir()
}

// rtspTokenLifetime is long, because an RTSP player cannot renew its token.
const rtspTokenLifetime = 7 * 24 * time.Hour

// Passwords checks the video passwords that RTSP players send.
type Passwords struct {
	Library *library.Library
	Auth    *auth.Auth
}

// Unlock exchanges a stream's password for a media token.
func (p Passwords) Unlock(ctx context.Context, id media.LiveID, password string, from netip.Addr) (string, error) {
	v, ok := p.Library.Video(string(id))
	if !ok || v.Privacy != catalog.PasswordProtected {
		return "", errors.New("the stream has no password")
	}
	if err := p.Auth.Unlock(ctx, v, password, from); err != nil {
		return "", err
	}
	token, _, err := p.Auth.MediaToken(ctx, v, rtspTokenLifetime)
	return token, err
}
