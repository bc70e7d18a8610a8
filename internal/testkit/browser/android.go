package browser

import (
	"context"
	"testing"
	"time"

	"github.com/chromedp/cdproto/browser"
	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/chromedp"

	"shoal/internal/testkit/testenv"
)

// StartAndroid is like Start, but with Android's rules: sound needs a tap, and a page is frozen
// once it has been hidden and silent for freezeAfter, which is a minute on a phone. A page counts as
// silent from 30 s after its last audio.
func StartAndroid(tb testing.TB, freezeAfter time.Duration, flags ...string) *Browser {
	tb.Helper()
	flags = append([]string{
		"enable-features=stop-in-background:DelayForBackgroundTabFreezingMills/" + Milliseconds(freezeAfter),
		"autoplay-policy=document-user-activation-required", "disable-audio-output",
	}, flags...)
	return start(tb, testenv.Program(tb, "chromium"), flags,
		chromedp.Flag("disable-background-timer-throttling", false),
		chromedp.Flag("disable-backgrounding-occluded-windows", false))
}

// SetHidden hides or shows the page, as locking or unlocking a phone does. It works with
// StartAndroid and WebKit. A frozen page runs no timers, so it answers Eval but not Wait.
func (p *Page) SetHidden(hidden bool) {
	p.tb.Helper()
	switch {
	case p.bidi != nil:
		p.bidi.mustCall("shoal.setHidden", object{"hidden": hidden}, nil)
	case hidden:
		p.setWindowState(browser.WindowStateMinimized)
	default:
		p.setWindowState(browser.WindowStateNormal)
	}
	deadline := time.Now().Add(startTimeout)
	for Eval[bool](p, "document.hidden") != hidden {
		if time.Now().After(deadline) {
			p.tb.Fatalf("document.hidden did not become %t", hidden)
		}
		time.Sleep(50 * time.Millisecond)
	}
}

func (p *Page) setWindowState(state browser.WindowState) {
	p.tb.Helper()
	p.do("change the window's state", func(ctx context.Context, t *chromedp.Target) (none chromedp.Void, err error) {
		window, err := cdp.Call(ctx, t, browser.GetWindowForTarget, browser.GetWindowForTargetParams{})
		if err != nil {
			return none, err
		}
		return none, call(ctx, t, browser.SetWindowBounds, browser.SetWindowBoundsParams{
			WindowID: window.WindowID, Bounds: &browser.Bounds{WindowState: state},
		})
	})
}
