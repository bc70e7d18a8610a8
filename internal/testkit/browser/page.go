package browser

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/browser"
	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/inspector"
	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
)

// actionTimeout fails a test whose page has stopped answering, so that the other tests can finish.
const actionTimeout = 5 * time.Minute

// Emulation describes the device and the user preferences that a page emulates.
type Emulation struct {
	Width, Height int  // in CSS pixels; 0 for 1280 by 800
	Phone         bool // touch input, two device pixels per CSS pixel
	Dark          bool // prefers-color-scheme: dark
	// Animated turns off the preference for reduced motion. Animations are costly to draw
	// in software.
	Animated bool
	Language string // Accept-Language and navigator.language; "" for "en"
}

// Page is one tab, with storage of its own. On an error, its methods fail the test that opened it.
type Page struct {
	tb   testing.TB
	ctx  context.Context
	bidi *bidiTab // drives the tab with WebDriver BiDi; nil in Chromium, which uses DevTools
	// closeTab ends ctx, and so every action that is under way.
	closeTab context.CancelFunc
	// These are set only in a Page that Frame has returned.
	parent *Page
	frame  cdp.FrameID

	mu         sync.Mutex
	pageErrors []string
	requests   []string
	contexts   map[cdp.FrameID]runtime.ExecutionContextID // of each frame's current document
}

// Open creates a tab that emulates the given device and preferences. It is closed when the test
// ends.
func (b *Browser) Open(tb testing.TB, look Emulation) *Page {
	tb.Helper()
	p := &Page{tb: tb, contexts: map[cdp.FrameID]runtime.ExecutionContextID{}}
	ctx, cancel := chromedp.NewContext(b.ctx, chromedp.WithNewBrowserContext(), chromedp.WithListener(p.handleEvent))
	tb.Cleanup(cancel)
	p.ctx = ctx
	p.closeTab = cancel
	p.do("open a tab", look.apply)
	return p
}

// Emulate changes the emulated device and preferences of a Chromium tab without reloading it.
func (p *Page) Emulate(look Emulation) {
	p.tb.Helper()
	p.do("change the look", look.apply)
}

func (l Emulation) apply(ctx context.Context, t *chromedp.Target) (none chromedp.Void, err error) {
	if l.Width == 0 {
		l.Width, l.Height = 1280, 800
	}
	scheme, motion, scale := "light", "reduce", 1.0
	if l.Dark {
		scheme = "dark"
	}
	if l.Animated {
		motion = "no-preference"
	}
	if l.Phone {
		scale = 2
	}
	version, err := chromedp.CallBrowser(ctx, browser.GetVersion, cdp.Empty{})
	// Never disable touch, because that would also remove the mouse that Chromium's start-up flag
	// blink-settings declares.
	if l.Phone && err == nil {
		err = call(ctx, t, emulation.SetTouchEmulationEnabled, emulation.SetTouchEmulationEnabledParams{Enabled: true})
	}
	return none, errors.Join(
		err,
		call(ctx, t, network.Enable, network.EnableParams{}),
		call(ctx, t, log.Enable, cdp.Empty{}),
		call(ctx, t, runtime.Enable, cdp.Empty{}),
		call(ctx, t, emulation.SetDeviceMetricsOverride, emulation.SetDeviceMetricsOverrideParams{
			Width: int64(l.Width), Height: int64(l.Height), DeviceScaleFactor: scale, Mobile: l.Phone,
		}),
		call(ctx, t, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{
			{Name: "prefers-color-scheme", Value: scheme},
			{Name: "prefers-reduced-motion", Value: motion},
		}}),
		call(ctx, t, emulation.SetUserAgentOverride, emulation.SetUserAgentOverrideParams{
			UserAgent: version.UserAgent, AcceptLanguage: cmp.Or(l.Language, "en"),
		}),
	)
}

func call[P any](ctx context.Context, t *chromedp.Target, c cdp.Command[P, cdp.Empty], params P) error {
	_, err := cdp.Call(ctx, t, c, params)
	return err
}

// Goto navigates to url and waits for the page to load.
func (p *Page) Goto(url string) {
	p.tb.Helper()
	if bidi := p.bidi; bidi != nil {
		bidi.mustCall("browsingContext.navigate", object{"context": bidi.tab, "url": url, "wait": "complete"}, nil)
		return
	}
	p.do("open "+url, chromedp.Navigate(url))
}

// Reload reloads the page.
func (p *Page) Reload() {
	p.tb.Helper()
	if bidi := p.bidi; bidi != nil {
		bidi.mustCall("browsingContext.reload", object{"context": bidi.tab, "wait": "complete"}, nil)
		return
	}
	p.do("reload", chromedp.Reload())
}

// Eval returns the value of a JavaScript expression, awaiting it if it is a promise.
func Eval[T any](p *Page, expression string) T {
	p.tb.Helper()
	v, err := evaluate[T](p, actionTimeout, expression)
	if err != nil {
		p.tb.Fatalf("evaluate %s: %v", expression, err)
	}
	return v
}

func evaluate[T any](p *Page, timeout time.Duration, expression string) (v T, err error) {
	if p.bidi != nil {
		err = p.bidi.eval(expression, &v)
		return v, err
	}
	return run(p, timeout, chromedp.Evaluate[T](expression, chromedp.EvalAwaitPromise, p.inFrame))
}

// run runs an action, and closes the tab if the action takes longer than timeout.
func run[T any](p *Page, timeout time.Duration, action chromedp.Action[T]) (T, error) {
	watchdog := time.AfterFunc(timeout, p.closeTab)
	v, err := chromedp.Run(p.ctx, action)
	if !watchdog.Stop() {
		return v, fmt.Errorf("the page did not answer within %v", timeout)
	}
	return v, err
}

// Do evaluates a JavaScript expression and discards its value.
func (p *Page) Do(expression string) {
	p.tb.Helper()
	if p.bidi != nil {
		if _, err := p.bidi.run(expression); err != nil {
			p.tb.Fatalf("evaluate %s: %v", expression, err)
		}
		return
	}
	p.do("evaluate "+expression, chromedp.Evaluate[chromedp.Void](expression, chromedp.EvalAwaitPromise, p.inFrame))
}

// Wait waits until a JavaScript expression is true, and fails the test if the time limit passes
// first. A promise counts as its result, and an exception as false. The wait continues across
// navigations. Unlike chromedp.Poll, it is no user gesture, which would allow audio to play.
func (p *Page) Wait(limit time.Duration, condition string) {
	p.tb.Helper()
	deadline := time.Now().Add(limit)
	for {
		failure, err := p.await(time.Until(deadline), condition)
		switch {
		case err == nil && failure == "":
			return
		case err != nil && p.ctx.Err() == nil && time.Now().Before(deadline):
			select { // a navigation is in progress
			case <-time.After(50 * time.Millisecond):
			case <-p.ctx.Done():
			}
		case err != nil:
			p.tb.Fatalf("wait for %s: %v\npage errors: %q", condition, err, p.Errors())
		default:
			p.tb.Fatalf("not within %v: %s: %s\npage errors: %q", limit, condition, failure, p.Errors())
		}
	}
}

// playbackState is a JavaScript expression that describes the page's video, if it has one.
const playbackState = `[...document.querySelectorAll('video')].map((v) => ' ' + JSON.stringify({
	phase: v.parentElement.dataset.phase, paused: v.paused, time: v.currentTime, duration: v.duration,
	readyState: v.readyState, error: v.error?.message, hidden: document.hidden,
})).join()`

// pageMessages is a JavaScript expression with the page's URL and its visible status and error texts.
const pageMessages = `' at ' + location.href + ' showing ' + JSON.stringify(
	[...document.querySelectorAll('[role=alert], [role=status]')].map((e) => e.checkVisibility?.() ? e.innerText : '').filter(Boolean))`

// await polls a JavaScript condition inside the page. It returns "" if the condition became true
// within the time limit, and otherwise a description of the page's state.
func (p *Page) await(limit time.Duration, condition string) (failure string, err error) {
	return evaluate[string](p, limit+actionTimeout, `new Promise((done) => {
		const until = performance.now() + `+Milliseconds(max(limit, 0))+`;
		const look = async () => {
			let thrown = '';
			try {
				if (await (`+condition+`)) return done('');
			} catch (e) {
				thrown = String(e);
			}
			if (performance.now() > until) return done('it stayed false ' + thrown + `+playbackState+` + `+pageMessages+`);
			setTimeout(look, 50);
		};
		look();
	})`)
}

// Press types keys, which are characters or constants from package kb.
func (p *Page) Press(keys string) {
	p.tb.Helper()
	p.do("press "+keys, chromedp.KeyEvent(keys))
}

// Click clicks the center of the first element that matches a CSS selector, once it is visible. It
// first opens the collapsed sections around the element, as a user would.
func (p *Page) Click(selector string) {
	p.tb.Helper()
	p.Reveal(selector)
	p.click(selector)
}

// Reveal waits for an element, and clicks the summary of each closed details element around it.
func (p *Page) Reveal(selector string) {
	p.tb.Helper()
	element := `document.querySelector(` + strconv.Quote(selector) + `)`
	p.Wait(time.Minute, element)
	// findClosed returns a selector for the summary of the outermost closed details element.
	findClosed := `(() => {
		let summary;
		for (let e = ` + element + `; e; e = e.parentElement) {
			if (e.matches('details:not([open]) > :not(summary)')) summary = e.parentElement.querySelector('summary');
		}
		const steps = [];
		for (let e = summary; e; e = e.id ? null : e.parentElement) {
			const position = [...e.parentNode.children].indexOf(e) + 1;
			steps.unshift(e.id ? '#' + CSS.escape(e.id) : e.localName + ':nth-child(' + position + ')');
		}
		return steps.join(' > ');
	})()`
	for range 10 { // each round opens one level of nested sections
		summary := Eval[string](p, findClosed)
		if summary == "" {
			return
		}
		p.click(summary)
	}
	p.tb.Fatalf("the sections around %s do not open", selector)
}

// openSections lists the IDs of the open details and dialog elements.
const openSections = `[...document.querySelectorAll('[open]')].map((e) => e.id || e.localName)`

// click clicks an element. In a Chromium tab, a layout shift can make the click miss, so a listener
// in the page records whether the element was hit. After three misses, click returns without failing
// the test.
func (p *Page) click(selector string) {
	p.tb.Helper()
	if p.bidi != nil {
		p.bidi.click(selector)
		return
	}
	if p.parent != nil {
		p.clickInFrame(selector)
		return
	}
	ctx, cancel := context.WithTimeout(p.ctx, time.Minute)
	defer cancel()
	for range 3 {
		// Replace the listener of any earlier call, which would count a click on that call's element
		// as a hit.
		p.Do(`{
			window.struck = false;
			document.removeEventListener('click', window.noteClick, { capture: true });
			window.noteClick = (e) => { window.struck ||= e.target.closest(` + strconv.Quote(selector) + `) !== null; };
			document.addEventListener('click', window.noteClick, { capture: true });
		}`)
		click := chromedp.Click(chromedp.CSS(selector), chromedp.NodeVisible)
		err := chromedp.Do(ctx, click)
		for isStaleNode(err) {
			time.Sleep(50 * time.Millisecond)
			err = chromedp.Do(ctx, click)
		}
		if err != nil {
			p.tb.Fatalf("click %s: %v", selector, err)
		}
		// If the click navigated, window.struck is undefined or the evaluation fails. Both count
		// as a hit.
		missed, err := chromedp.Run(ctx, chromedp.Evaluate[bool](`window.struck === false`))
		if err != nil {
			return
		}
		if !missed {
			return
		}
		p.tb.Logf("a click missed %s; the open sections are %q", selector, Eval[[]string](p, openSections))
		time.Sleep(500 * time.Millisecond) // lets the layout settle
	}
}

// isStaleNode reports whether an element changed between finding and locating it, so that no click was
// sent. Chromium renumbers all nodes when a document has loaded, and pages redraw lists and hide buttons.
func isStaleNode(err error) bool {
	texts := []string{"node with given id", "detached from document", "does not have a layout object"}
	return err != nil && slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(err.Error(), text) })
}

// Screenshot returns the visible part of the page as a PNG.
func (p *Page) Screenshot() []byte {
	p.tb.Helper()
	if bidi := p.bidi; bidi != nil {
		var shot struct{ Data []byte }
		bidi.mustCall("browsingContext.captureScreenshot", object{"context": bidi.tab}, &shot)
		return shot.Data
	}
	shot, err := run(p, actionTimeout, chromedp.CaptureScreenshot())
	if err != nil {
		p.tb.Fatalf("take a screenshot: %v", err)
	}
	return shot
}

// Errors lists the page's errors so far: exceptions, console and log errors (including
// Content-Security-Policy violations) and failed requests.
func (p *Page) Errors() []string {
	p = cmp.Or(p.parent, p) // a frame's events are recorded by its tab
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.pageErrors)
}

// Requests lists the URLs that the page has requested, in order.
func (p *Page) Requests() []string {
	p = cmp.Or(p.parent, p)
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.requests)
}

// handleEvent records the errors and requests among Chromium's DevTools events, and answers the
// question whether to leave the page.
func (p *Page) handleEvent(event any) {
	switch e := event.(type) {
	case *runtime.EventExecutionContextCreated:
		p.recordContext(e.Context)
	case *inspector.EventTargetCrashed:
		p.recordError("the tab crashed")
		go p.closeTab() // its actions would never end
	case *runtime.EventExceptionThrown:
		p.recordError("exception: " + exceptionText(e.ExceptionDetails))
	case *runtime.EventConsoleAPICalled:
		if e.Type == runtime.ConsoleAPICalledTypeError || e.Type == runtime.ConsoleAPICalledTypeAssert {
			p.recordError("console: " + formatArguments(e.Args))
		}
	case *log.EventEntryAdded:
		if e.Entry.Level == log.EntryLevelError {
			p.recordError(fmt.Sprintf("log: %s %s", e.Entry.Text, e.Entry.URL))
		}
	case *network.EventRequestWillBeSent:
		p.mu.Lock()
		p.requests = append(p.requests, e.Request.URL)
		p.mu.Unlock()
	case *page.EventJavascriptDialogOpening:
		if e.Type == page.DialogTypeBeforeunload {
			go p.acceptDialog() // a listener must not wait for the browser
		}
	case *network.EventLoadingFailed:
		if !e.Canceled {
			p.recordError("request: " + e.ErrorText)
		}
	}
}

func (p *Page) acceptDialog() {
	accept := func(ctx context.Context, t *chromedp.Target) (none chromedp.Void, err error) {
		return none, call(ctx, t, page.HandleJavaScriptDialog, page.HandleJavaScriptDialogParams{Accept: true})
	}
	if err := chromedp.Do(p.ctx, accept); err != nil {
		p.recordError("accept a dialog: " + err.Error())
	}
}

func (p *Page) recordError(s string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pageErrors = append(p.pageErrors, s)
}

func (p *Page) do(what string, action chromedp.Action[chromedp.Void]) {
	p.tb.Helper()
	if _, err := run(p, actionTimeout, action); err != nil {
		p.tb.Fatalf("%s: %v", what, err)
	}
}

func formatArguments(args []*runtime.RemoteObject) string {
	var s []string
	for _, a := range args {
		if a.Value != nil {
			s = append(s, string(a.Value))
		} else {
			s = append(s, a.Description)
		}
	}
	return strings.Join(s, " ")
}

func exceptionText(d *runtime.ExceptionDetails) string {
	if d.Exception != nil && d.Exception.Description != "" {
		return d.Exception.Description
	}
	return d.Text
}

// Milliseconds formats d for JavaScript's timers.
func Milliseconds(d time.Duration) string { return strconv.FormatInt(d.Milliseconds(), 10) }
