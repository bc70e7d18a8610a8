package browser

import (
	"context"

	"github.com/chromedp/cdproto/browser"
	"github.com/chromedp/chromedp"
)

// SaveDownloads makes Chromium save the tab's downloads, which it otherwise drops without a request.
// It returns their directory.
func (p *Page) SaveDownloads() string {
	p.tb.Helper()
	dir := p.tb.TempDir()
	p.do("allow downloads", func(ctx context.Context, t *chromedp.Target) (none chromedp.Void, err error) {
		return none, call(ctx, t, browser.SetDownloadBehavior, browser.SetDownloadBehaviorParams{
			Behavior:         "allow",
			BrowserContextID: chromedp.FromContext(p.ctx).BrowserContextID,
			DownloadPath:     dir,
		})
	})
	return dir
}
