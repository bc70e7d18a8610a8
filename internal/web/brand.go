package web

import (
	"bytes"
	"fmt"
	"html"
	"net/http"
	"regexp"
	"strings"

	"shoal/internal/event/collections"
)

// Brand replaces Shoal's name and appearance in the pages. The zero value changes nothing.
type Brand struct {
	Name    string
	Tagline string
	// These are paths on this origin, and each may be empty. If Logo is set, Icon is a square
	// version of it.
	Logo, Icon, Stylesheet string

	LogoWidth, LogoHeight int
	LogoBackground        string // background behind the logo: "light", "dark" or "" for none

	// FrontPage is the path that / redirects to. The list of streams is always at /streams.
	FrontPage string
}

// customization is everything that makes a response differ from the static page that the UI build
// produced.
type customization struct {
	Brand
	sections    collections.Sections
	head        string // replaces the title element
	stylesheets string // link elements
	origin      string
	pushPath    string // the endpoint to which the page connects for media while its scripts load
	preload     bool   // the page may also request media before its scripts have loaded
	article     string // a page of the manual, as HTML
}

func (h *Handler) customize(r *http.Request, head string) customization {
	c := customization{head: head, sections: h.sectionsFor(r)}
	if h.opts.Brand != nil {
		c.Brand = h.opts.Brand(r.Context())
	}
	if c.Logo != "" {
		c.origin, _ = h.opts.API.Origin(r) // if the origin is unknown, link previews have no image
	}
	var paths []string
	if h.opts.Plugins != nil && AllowsTheme(r.URL.Path) {
		paths = append(paths, h.opts.Plugins.Stylesheets(r.Context())...)
	}
	for _, path := range append(paths, c.Stylesheet) {
		if path != "" {
			c.stylesheets += htmlLine(`<link rel="stylesheet" href="%s">`, path)
		}
	}
	return c
}

// home serves the front page.
func (h *Handler) home(w http.ResponseWriter, r *http.Request) {
	if h.opts.Brand != nil {
		if path := h.opts.Brand(r.Context()).FrontPage; path != "" {
			w.Header().Set("Cache-Control", "no-store")
			http.Redirect(w, r, path, http.StatusFound)
			return
		}
	}
	h.servePage(w, r, "home", http.StatusOK)
}

// The parts of the static pages that are replaced.
var (
	titleElement = regexp.MustCompile(`<title[^>]*>([^<]*)</title>\n`)
	iconElement  = regexp.MustCompile(`<link rel="icon"[^>]*>\n`)
	brandLink    = regexp.MustCompile(`<a class="brand".*?</a>`)
	heroSection  = regexp.MustCompile(`(?s)<section class="hero">.*?</section>`)
)

// htmlLine formats a line of HTML with escaped values.
func htmlLine(format string, values ...string) string {
	escaped := make([]any, len(values))
	for i, v := range values {
		escaped[i] = html.EscapeString(v)
	}
	return fmt.Sprintf(format, escaped...) + "\n"
}

// apply returns a static page with the customization. The CSS class "own" marks the elements that
// show the instance's branding instead of Shoal's.
func (c *customization) apply(page []byte) []byte {
	replace := func(part *regexp.Regexp, with string) { page = part.ReplaceAllLiteral(page, []byte(with)) }
	if c.Name != "" {
		replace(brandLink, c.homeLink())
		replace(heroSection, c.banner())
	}
	if c.Icon != "" {
		icons := htmlLine(`<link rel="icon" href="%s">`, c.Icon)
		if c.Logo != "" {
			icons += htmlLine(`<link rel="apple-touch-icon" href="%s">`, c.Icon)
		}
		replace(iconElement, icons)
	}
	// If / redirects to another page, reveal the link to the list of streams.
	if c.FrontPage != "" {
		page = bytes.Replace(page, []byte(`<a hidden href="/streams"`), []byte(`<a href="/streams"`), 1)
	}
	page = revealSections(page, c.sections)
	// bootTag is the start of the tag of the page's inline boot script. The attributes that are
	// added to it tell the script to connect for media, and to request media, before the other
	// scripts load.
	if c.preload {
		page = bytes.Replace(page, []byte(bootTag), []byte(bootTag+" data-preload"), 1)
	}
	if c.pushPath != "" {
		page = bytes.Replace(page, []byte(bootTag), []byte(bootTag+` data-push="`+html.EscapeString(c.pushPath)+`"`), 1)
	}
	page = bytes.Replace(page, []byte("<!-- article -->"), []byte(c.article), 1)
	if c.head != "" {
		replace(titleElement, c.head)
	} else if c.Name != "" {
		page = titleElement.ReplaceAllFunc(page, c.addPreview)
	}
	return bytes.Replace(page, []byte("</head>"), []byte(c.stylesheets+"</head>"), 1)
}

// homeLink returns the header's link to the front page, with the instance's name and logo.
func (c *customization) homeLink() string {
	if c.Logo == "" {
		return htmlLine(`<a class="brand own" href="/"><span>%s</span></a>`, c.Name)
	}
	class := "brand own with-logo"
	if c.LogoWidth > 2*c.LogoHeight {
		class += " wordmark" // a wide logo most likely contains the name
	}
	return `<a class="` + class + `" href="/">` + c.logoImage() + htmlLine(`<span>%s</span></a>`, c.Name)
}

// logoImage returns the logo's element, or "" if there is no logo.
func (c *customization) logoImage() string {
	if c.Logo == "" {
		return ""
	}
	return strings.TrimSpace(htmlLine(`<img class="logo %s" src="%s" width="%s" height="%s" alt="">`,
		c.LogoBackground, c.Logo, fmt.Sprint(c.LogoWidth), fmt.Sprint(c.LogoHeight)))
}

// banner returns the top of the home page, where it replaces the header's name and logo. The page's
// script adds the dates.
func (c *customization) banner() string {
	name := html.EscapeString(c.Name)
	if c.FrontPage != "" {
		name = `<a href="/">` + name + `</a>`
	}
	return fmt.Sprintf(`<section class="hero own">%s<div><h1>%s</h1><p id="dates"></p><p id="intro">%s</p></div></section>`,
		c.logoImage(), name, html.EscapeString(c.Tagline))
}

// addPreview adds the instance's name to a page's title element, and appends the meta tags for link
// previews.
func (c *customization) addPreview(title []byte) []byte {
	var b strings.Builder
	b.Write(bytes.TrimSuffix(title, []byte("</title>\n")))
	b.WriteString(htmlLine(" · %s</title>", c.Name))
	b.WriteString(htmlLine(`<meta property="og:site_name" content="%[1]s"><meta property="og:title" content="%[1]s">`, c.Name))
	if c.Tagline != "" {
		b.WriteString(htmlLine(`<meta name="description" content="%[1]s"><meta property="og:description" content="%[1]s">`, c.Tagline))
	}
	if c.origin != "" {
		b.WriteString(htmlLine(`<meta property="og:image" content="%s">`, c.origin+c.Icon))
	}
	return []byte(b.String())
}
