package branding

import (
	"bytes"
	"context"
	"errors"
	"image/color"
	"net/http"
	"net/url"

	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/media/poster"
)

// LogoRoutes describes GET, PUT and DELETE /api/v1/shoal/settings/logo.
type LogoRoutes struct{ Source *Source }

type logoReply struct {
	Path  string `json:"path" doc:"URL path of the logo's PNG file. Empty if there is no logo."`
	Plate string `json:"plate" doc:"The background that it is shown on: light, dark, or empty for none."`
}

// Operations implements api.Routes.
func (l LogoRoutes) Operations() []api.Operation {
	const path = "/settings/" + LogoSetting
	return []api.Operation{
		api.Handle(api.Operation{ID: "getLogo", Method: "GET", Path: path, Access: api.Admin, Summary: "Get the instance's logo."}, l.get),
		api.Handle(api.Operation{
			ID:       "putLogo",
			Method:   "PUT",
			Path:     path,
			Access:   api.Admin,
			Images:   true,
			Resource: api.SiteSettingResource(LogoSetting),
			Summary:  "Set the instance's logo.",
		}, l.put),
		api.Handle(api.Operation{ID: "deleteLogo", Method: "DELETE", Path: path, Access: api.Admin, Summary: "Remove the instance's logo."},
			func(c *api.Call, _, _ *api.None) (api.None, error) {
				return api.None{}, c.Server.SiteConfig.Delete(c.Context(), LogoSetting)
			}),
	}
}

func (l LogoRoutes) get(c *api.Call, _, _ *api.None) (reply logoReply, _ error) {
	if b := l.Source.Brand(c.Context()); b.Logo != nil {
		reply = logoReply{b.LogoPath, b.Logo.Plate}
	}
	return reply, nil
}

func (l LogoRoutes) put(c *api.Call, _ *api.None, b *api.ImageBody) (logoReply, error) {
	logo, err := NewLogo(bytes.NewReader(*b))
	if errors.Is(err, poster.ErrFormat) || errors.Is(err, poster.ErrSize) {
		return logoReply{}, api.CodeErrorf(http.StatusBadRequest, api.CodeInvalidImage, "Invalid logo: %v.", err)
	}
	if err == nil {
		err = c.Server.SiteConfig.Set(c.Context(), LogoSetting, logo)
	}
	if err != nil {
		return logoReply{}, err
	}
	return l.get(c, nil, nil)
}

// AppearanceRoutes returns the routes of the Appearance setting.
func AppearanceRoutes(c *catalog.Catalog) api.Routes {
	return api.SiteSetting[Appearance, Appearance, Appearance]{
		Name: AppearanceSetting, Summary: "color and front page", Grant: api.NoGrant,
		Save: func(ctx context.Context, a Appearance, _ *Appearance) (Appearance, error) { return a.normalize(ctx, c) },
	}
}

// normalize validates a, and returns it with the color and the front page video in canonical form.
func (a Appearance) normalize(ctx context.Context, c *catalog.Catalog) (Appearance, error) {
	if rgba, ok := ParseColor(a.Color); ok {
		a.Color = Hex(rgba)
	} else if a.Color != "" {
		return a, api.Invalid("color", "must be a hexadecimal color, such as #b3161d")
	}
	switch {
	case a.FrontVideo != "" && a.FrontChannel != "":
		return a, api.Invalid("frontVideo", "cannot be set together with frontChannel")
	case a.FrontVideo != "":
		v, err := c.Video(ctx, a.FrontVideo)
		isNotPublic := err == nil && v.Privacy != catalog.Public
		if errors.Is(err, catalog.ErrNotFound) || isNotPublic {
			err = api.Invalid("frontVideo", "must be a public stream or video of this instance")
		}
		a.FrontVideo = v.UUID
		return a, err
	case a.FrontChannel != "":
		_, err := c.Channel(ctx, a.FrontChannel)
		if errors.Is(err, catalog.ErrNotFound) {
			err = api.Invalid("frontChannel", "must be the handle of a channel")
		}
		return a, err
	}
	return a, nil
}

// FrontPage returns the path of the chosen front page, or "" if it is gone or no longer public.
func (a Appearance) FrontPage(ctx context.Context, c *catalog.Catalog) string {
	if a.FrontVideo != "" {
		if v, err := c.Video(ctx, a.FrontVideo); err == nil && v.Privacy == catalog.Public {
			return "/w/" + v.UUID
		}
	}
	if a.FrontChannel != "" {
		if ch, err := c.Channel(ctx, a.FrontChannel); err == nil {
			return "/c/" + url.PathEscape(ch.Name)
		}
	}
	return ""
}

// Accent returns the brand's color for dark backgrounds, or false if it has none.
func (s *Source) Accent() (color.RGBA, bool) {
	c, ok := ParseColor(s.Brand(context.Background()).Color)
	return OnDark(c), ok
}

// Icon returns the path of the icon that was made from the logo, or "" if there is no logo.
func (s *Source) Icon(ctx context.Context) string {
	if b := s.Brand(ctx); b.Logo != nil {
		return b.IconPath
	}
	return ""
}
