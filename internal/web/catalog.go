package web

import (
	"context"
	"net/url"

	"shoal/internal/catalog"
	"shoal/internal/catalog/branding"
)

// Catalog implements Pages with the catalog.
type Catalog struct{ *catalog.Catalog }

// RemoteMediaURLs returns the URLs from which a remote video may load media. They include the
// video's own URL, because its playlist may not be known yet.
func (c Catalog) RemoteMediaURLs(ctx context.Context, ref string) []string {
	v, err := c.Video(ctx, ref)
	if err != nil {
		return nil
	}
	if v.Remote == nil {
		return nil
	}
	return []string{v.Remote.URL, v.Remote.Playlist, v.Remote.File.URL}
}

// Exists implements Pages.
func (c Catalog) Exists(ctx context.Context, kind Kind, ref string) bool {
	var err error
	switch kind {
	case Video:
		_, err = c.Video(ctx, ref)
	case Channel:
		_, err = c.Channel(ctx, ref)
	case Account:
		_, err = c.Account(ctx, ref)
	}
	return err == nil
}

// JoinedInto implements joinedVideos.
func (c Catalog) JoinedInto(ctx context.Context, ref string, link *url.URL) (into, query string) {
	v, start, err := c.Catalog.JoinedInto(ctx, ref)
	if err != nil {
		return "", ""
	}
	return catalog.ShortUUID(v.UUID), catalog.JoinedQuery(link, start)
}

// Brand returns a function for Options.Brand that reads the instance's branding from source.
func (c Catalog) Brand(source *branding.Source) func(context.Context) Brand {
	return func(ctx context.Context) Brand {
		b := source.Brand(ctx)
		out := Brand{Logo: b.LogoPath, Icon: b.IconPath, Stylesheet: b.StylePath, FrontPage: b.FrontPage(ctx, c.Catalog)}
		// Leave the name empty, so that pages keep Shoal's own, until the owner has set a name, a
		// logo or a tagline.
		if b.Custom || b.Tagline != "" {
			out.Name, out.Tagline = b.Name, b.Tagline
		}
		if b.Logo != nil {
			out.LogoWidth, out.LogoHeight, out.LogoBackground = b.Logo.Width, b.Logo.Height, b.Logo.Plate
		}
		return out
	}
}
