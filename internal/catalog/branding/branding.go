// Package branding derives the instance's appearance from its name, logo and colour, and serves the
// resulting files. Each file name contains a hash of the file's content, so the names are the same
// on every node.
package branding

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"html"
	"image/color"
	"net/http"
	"strings"
	"sync/atomic"
	"time"
	"unicode"

	"shoal/internal/catalog"
	"shoal/internal/catalog/siteconfig"
	"shoal/internal/network/cachecontrol"
)

// Prefix is the URL path under which the logo, icon and style sheet are served.
const Prefix = "/brand/"

// The names of the settings in siteconfig.
const (
	AppearanceSetting = "appearance"
	LogoSetting       = "logo"
)

// defaultColor is the UI's accent in the light theme.
var defaultColor = color.RGBA{0x00, 0x67, 0x5f, 0xff}

// Appearance is the stored choice of colour and front page.
type Appearance struct {
	Color        string `json:"color" narrow:"none" rule:"line,max=20" doc:"The accent color as #rrggbb, or empty for the default."`
	FrontChannel string `json:"frontChannel" narrow:"clear" rule:"line,max=200" doc:"The handle of a channel to show as the front page."`
	FrontVideo   string `json:"frontVideo" narrow:"clear" rule:"line,max=200" doc:"The UUID of a public stream or video to show as the front page."`
}

// AppearanceDeclaration tells package siteconfig, through the narrow tags of Appearance, which
// changes to the setting publish less.
var AppearanceDeclaration = siteconfig.Declare[Appearance](AppearanceSetting)

// Brand is the instance's appearance at one moment. It is immutable.
type Brand struct {
	Appearance
	Name    string
	Tagline string // empty unless the owner changed the default
	Custom  bool   // the instance has its own name or logo
	Logo    *Logo  // may be nil

	// The paths of the files. Each is empty if the default applies.
	LogoPath, IconPath, StylePath string

	files map[string][]byte
}

// Source provides the current Brand. It is safe for concurrent use.
type Source struct {
	settings   func(context.Context) (catalog.Settings, error)
	appearance func(context.Context) (*Appearance, error)
	logo       func(context.Context) (*Logo, error)
	last       atomic.Pointer[Brand]
}

// NewSource returns a Source for the replicated state.
func NewSource(c *catalog.Catalog, s *siteconfig.Store) *Source {
	return &Source{
		settings:   c.Settings,
		appearance: siteconfig.Cached[Appearance](s, AppearanceSetting),
		logo:       siteconfig.Cached[Logo](s, LogoSetting),
	}
}

// Brand returns the current brand. It returns the same pointer until the brand changes. If the
// replicated state cannot be read, it returns the previous brand.
func (s *Source) Brand(ctx context.Context) *Brand {
	settings, errSettings := s.settings(ctx)
	appearance, errAppearance := s.appearance(ctx)
	logo, errLogo := s.logo(ctx)
	previous := s.last.Load()
	if errors.Join(errSettings, errAppearance, errLogo) != nil {
		return cmp.Or(previous, &Brand{Name: catalog.DefaultSettings().Name})
	}
	b := Brand{Appearance: *cmp.Or(appearance, &Appearance{}), Name: settings.Name, Tagline: Tagline(settings), Logo: logo}
	if previous != nil && previous.Appearance == b.Appearance && previous.Logo == logo &&
		previous.Name == b.Name && previous.Tagline == b.Tagline {
		return previous
	}
	next := b.withFiles()
	s.last.Store(next)
	return next
}

// Tagline returns the instance's short description, unless it is Shoal's default slogan, in which
// case it returns "".
func Tagline(s catalog.Settings) string {
	if s.Short == catalog.DefaultSettings().Short {
		return ""
	}
	return s.Short
}

// withFiles returns a copy of b with its logo, icon and style sheet generated and their paths set.
func (b Brand) withFiles() *Brand {
	b.files = map[string][]byte{}
	add := func(name, ext string, content []byte) string {
		sum := sha256.Sum256(content)
		path := fmt.Sprintf("%s%s-%x.%s", Prefix, name, sum[:8], ext)
		b.files[path] = content
		return path
	}
	b.Custom = b.Logo != nil || b.Name != catalog.DefaultSettings().Name
	accent, ok := ParseColor(b.Color)
	var css []byte
	if ok {
		css = stylesheet(accent)
	} else {
		accent = defaultColor
	}
	switch {
	case b.Logo != nil:
		b.LogoPath, b.IconPath = add("logo", "png", b.Logo.Image), add("icon", "png", b.Logo.Icon)
	case b.Custom:
		b.IconPath = add("icon", "svg", monogram(b.Name, accent))
	}
	if b.Custom {
		css = append(css, hideFishCSS...)
	}
	if css != nil {
		b.StylePath = add("color", "css", css)
	}
	return &b
}

// monogram returns an SVG icon that shows the first letter or digit of a name.
func monogram(name string, background color.RGBA) []byte {
	var initial string
	for _, r := range name {
		if unicode.IsLetter(r) || unicode.IsDigit(r) {
			initial = html.EscapeString(strings.ToUpper(string(r)))
			break
		}
	}
	return fmt.Appendf(nil, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 64 64"><rect width="64" height="64" rx="14" fill="%s"/>`+
		`<text x="32" y="46" text-anchor="middle" font-family="system-ui,sans-serif" `+
		`font-size="40" font-weight="700" fill="%s">%s</text></svg>`,
		Hex(background), Hex(textOn(background)), initial)
}

// ServeHTTP serves the files under Prefix.
func (s *Source) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	content, ok := s.Brand(r.Context()).files[r.URL.Path]
	if !ok {
		h.Set("Cache-Control", "no-store") // this node may not have the change yet
		http.NotFound(w, r)
		return
	}
	h.Set("Cache-Control", cachecontrol.Media)
	h.Set("Content-Security-Policy", "default-src 'none'; sandbox")
	h.Set("X-Content-Type-Options", "nosniff")
	http.ServeContent(w, r, r.URL.Path, time.Time{}, bytes.NewReader(content))
}
