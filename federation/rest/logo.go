package rest

import (
	"bytes"
	"errors"
	"net/http"

	"shoal/internal/api"
	"shoal/internal/catalog/branding"
	"shoal/internal/media/poster"
)

// Logo describes GET, PUT and DELETE /api/v1/shoal/settings/logo.
type Logo struct{ Source *branding.Source }

type logoReply struct {
	Path  string `json:"path" doc:"Of a PNG file. Empty if there is no logo."`
	Plate string `json:"plate" doc:"The background that it is shown on: light, dark, or empty for none."`
}

// Operations implements api.Routes.
func (l Logo) Operations() []api.Operation {
	const path = "/settings/" + branding.LogoSetting
	return []api.Operation{
		handle(api.Operation{ID: "getLogo", Method: "GET", Path: path, Access: api.Admin, Summary: "Get the instance's logo."}, l.get),
		handle(api.Operation{ID: "putLogo", Method: "PUT", Path: path, Access: api.Admin, Images: true, Summary: "Set the instance's logo."}, l.put),
		handle(api.Operation{ID: "deleteLogo", Method: "DELETE", Path: path, Access: api.Admin, Summary: "Remove the instance's logo."},
			func(c *call, _, _ *None) (None, error) {
				return None{}, c.api.SiteConfig.Delete(c.Context(), branding.LogoSetting)
			}),
	}
}

func (l Logo) get(c *call, _, _ *None) (reply logoReply, _ error) {
	if b := l.Source.Brand(c.Context()); b.Logo != nil {
		reply = logoReply{b.LogoPath, b.Logo.Plate}
	}
	return reply, nil
}

func (l Logo) put(c *call, _ *None, b *api.ImageBody) (logoReply, error) {
	logo, err := branding.NewLogo(bytes.NewReader(*b))
	if errors.Is(err, poster.ErrFormat) || errors.Is(err, poster.ErrSize) {
		return logoReply{}, api.CodeErrorf(http.StatusBadRequest, api.CodeInvalidImage, "Invalid logo: %v.", err)
	}
	if err == nil {
		err = c.api.SiteConfig.Set(c.Context(), branding.LogoSetting, logo)
	}
	if err != nil {
		return logoReply{}, err
	}
	return l.get(c, nil, nil)
}
