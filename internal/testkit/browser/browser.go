// Package browser drives headless Chromium for tests. It opens pages as a phone or desktop browser,
// in a given language and theme, and collects their errors.
//
// Each Browser is one Chromium process with its own profile, which ends with the test or with
// CloseShared. It contacts only the hosts that the pages under test refer to.
package browser

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

// startTimeout is generous: a cold start on a busy board takes seconds.
const startTimeout = 60 * time.Second

// disabledFeatures are parts of Chromium that pages do not need. Those from InitialWebUI on would
// start extra renderer processes for every window or navigation.
const disabledFeatures = "Translate,MediaRouter,OptimizationHints,AutofillServerCommunication," +
	"InitialWebUI,WebUIReloadButton,WebUIOmniboxPopup,WebUIOmniboxAimPopup,PreloadTopChromeWebUI," +
	"SpareRendererForSitePerProcess,BackForwardCache,RenderDocument"

// WithoutMDNS is a flag for Start that stops WebRTC from announcing itself on the machine's
// network.
const WithoutMDNS = "disable-features=WebRtcHideLocalIpsWithMdns," + disabledFeatures

// Browser is one running Chromium.
type Browser struct {
	ctx   context.Context // of the browser itself; pages derive from it
	close func()
}

// Start runs Chromium until the test ends. The flags are added to the defaults, as "name" or
// "name=value" without dashes.
func Start(tb testing.TB, flags ...string) *Browser {
	tb.Helper()
	return start(tb, testenv.Program(tb, "chromium"), flags)
}

// StartLowCPU is like Start, but uses as little CPU as possible, for tests that play many videos.
func StartLowCPU(tb testing.TB, flags ...string) *Browser {
	tb.Helper()
	return start(tb, headlessShell(tb), slices.Concat(lightFlags, flags))
}

func start(tb testing.TB, path string, flags []string, options ...chromedp.ExecAllocatorOption) *Browser {
	tb.Helper()
	b, err := launch(path, flags, options...)
	assert.NoError(tb, err)
	tb.Cleanup(b.close)
	return b
}

// headlessShell returns the path of chromium-headless-shell, or of the full Chromium if the shell
// is not installed. The shell is cheaper, because it draws no browser UI. Debian's wrapper script
// in PATH is avoided, because it starts the shell as a child and would leave it running after a
// crash.
func headlessShell(tb testing.TB) string {
	tb.Helper()
	testenv.Needs(tb, "chromium")
	if path, err := exec.LookPath("/usr/lib/chromium/chromium-headless-shell"); err == nil {
		return path
	}
	return testenv.Program(tb, "chromium")
}

// lightFlags make Chromium start fewer processes, which uses less CPU.
var lightFlags = []string{
	"in-process-gpu", "disable-software-rasterizer",
	"enable-features=NetworkServiceInProcess2", "disable-audio-output",
}

var sharedFlags = []string{
	// Pages close too soon for JIT compilation to pay off.
	"js-flags=--no-opt --no-maglev --no-sparkplug", "v8-cache-options=none", "disable-smooth-scrolling",
	// Example hosts in fixtures must not reach a proxy or a DNS server.
	"no-proxy-server", "host-resolver-rules=MAP *.example ~NOTFOUND",
}

var shared struct {
	once    sync.Once
	browser *Browser
	err     error
}

// Shared returns one Chromium for all tests of a package, starting it on first use. Each page has
// its own cookies, storage and cache. The package's TestMain must call CloseShared.
func Shared(tb testing.TB) *Browser {
	tb.Helper()
	path := headlessShell(tb)
	shared.once.Do(func() { shared.browser, shared.err = launch(path, slices.Concat(lightFlags, sharedFlags)) })
	assert.NoError(tb, shared.err)
	return shared.browser
}

// CloseShared stops the shared Chromium, if it was started. Call it after all tests have ended.
func CloseShared() {
	if shared.browser != nil {
		shared.browser.close()
	}
}

func launch(path string, flags []string, extra ...chromedp.ExecAllocatorOption) (*Browser, error) {
	options := []chromedp.ExecAllocatorOption{
		chromedp.ExecPath(path),
		chromedp.Flag("no-sandbox", os.Geteuid() == 0), // Chromium's sandbox does not run as root.
		chromedp.WSURLReadTimeout(startTimeout),
	}
	for _, f := range append([]string{
		"headless", "disable-gpu", "no-first-run", "disable-background-networking",
		"disable-component-update", "disable-sync", "disable-default-apps", "disable-extensions", "disable-breakpad",
		"disable-dev-shm-usage", "disable-features=" + disabledFeatures, "hide-scrollbars",
		"force-color-profile=srgb", "autoplay-policy=no-user-gesture-required",
		// A headless machine has no mouse, so declare a fine pointer that can hover.
		"blink-settings=primaryHoverType=2,availableHoverTypes=2,primaryPointerType=4,availablePointerTypes=4",
		// Treat every page as being in the foreground.
		"disable-background-timer-throttling", "disable-backgrounding-occluded-windows", "disable-renderer-backgrounding",
	}, flags...) {
		options = append(options, allocatorFlag(f))
	}
	allocatorCtx, cancelAllocator := chromedp.NewExecAllocator(context.Background(), append(options, extra...)...)
	ctx, cancel := chromedp.NewContext(allocatorCtx, chromedp.WithErrorf(discardLog))
	stop := func() {
		closeCtx, done := context.WithTimeout(ctx, 5*time.Second)
		defer done()
		_ = chromedp.Cancel(closeCtx) // if this fails, cancel and cancelAllocator kill it
		cancel()
		cancelAllocator()
		chromedp.FromContext(allocatorCtx).Allocator.Wait()
	}
	if err := chromedp.Do(ctx); err != nil {
		stop()
		return nil, fmt.Errorf("start Chromium (%s): %w", path, err)
	}
	return &Browser{ctx: ctx, close: stop}, nil
}

func allocatorFlag(s string) chromedp.ExecAllocatorOption {
	if name, value, ok := strings.Cut(s, "="); ok {
		if name == "disable-features" && value != disabledFeatures {
			value += "," + disabledFeatures // Chromium reads only one such flag
		}
		return chromedp.Flag(name, value)
	}
	return chromedp.Flag(s, true)
}

// discardLog drops chromedp's errors about events that newer Chromium versions add.
func discardLog(string, ...any) {}
