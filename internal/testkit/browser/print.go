package browser

import (
	"context"
	"regexp"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
)

var pdfPage = regexp.MustCompile(`/Type\s*/Page\b`)

// PrintedPages returns how many sheets the page takes on paper of the given size in inches. It works
// in Chromium only.
func (p *Page) PrintedPages(width, height float64) int {
	p.tb.Helper()
	var pdf page.PrintToPDFResult
	p.do("print", func(ctx context.Context, t *chromedp.Target) (none chromedp.Void, err error) {
		pdf, err = cdp.Call(ctx, t, page.PrintToPDF, page.PrintToPDFParams{PaperWidth: width, PaperHeight: height})
		return none, err
	})
	return len(pdfPage.FindAll(pdf.Data, -1))
}
