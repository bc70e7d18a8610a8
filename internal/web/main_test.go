package web_test

import (
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	process "shoal/internal/testkit/node"
)

var (
	shots  = flag.String("shots", "", "write screenshots into this folder")
	height = flag.Int("height", 0, "minimum height of the screens, so that screenshots show whole pages")
)

// TestMain lets more tests run at once than there are cores, because most of them wait for a browser.
//
//shoal:test pages
func TestMain(m *testing.M) {
	flag.Parse()
	asked := false
	flag.Visit(func(f *flag.Flag) { asked = asked || f.Name == "test.parallel" })
	if !asked {
		_ = flag.Set("test.parallel", strconv.Itoa(2*runtime.GOMAXPROCS(0))) // it is a number
	}
	code := process.Main(m)
	browser.CloseShared()
	for _, cleanup := range slices.Backward(fixtures.cleanups) {
		cleanup()
	}
	if fixtures.failed.Load() {
		code = 1
	}
	os.Exit(code)
}

// fixtures holds what TestMain cleans up.
var fixtures struct {
	mu       sync.Mutex
	cleanups []func()
	failed   atomic.Bool
}

// fixture is a value that is built on first use and shared by all tests.
type fixture[T any] struct {
	build   func(testing.TB) T
	once    sync.Once
	value   T
	built   bool
	skipped bool
}

func (f *fixture[T]) get(t testing.TB) T {
	t.Helper()
	f.once.Do(func() {
		defer func() { f.skipped = t.Skipped() }()
		f.value = f.build(fixtureTB{t})
		f.built = true
	})
	if f.skipped {
		t.Skip("missing prerequisite of a shared fixture")
	}
	if !f.built {
		t.Fatal("another test failed to build a shared fixture")
	}
	return f.value
}

// fixtureTB extends the life of a test's resources to the end of TestMain.
type fixtureTB struct{ testing.TB }

func (fixtureTB) Context() context.Context { return context.Background() }

func (fixtureTB) Output() io.Writer { return os.Stderr }

func (fixtureTB) Cleanup(f func()) {
	fixtures.mu.Lock()
	defer fixtures.mu.Unlock()
	fixtures.cleanups = append(fixtures.cleanups, f)
}

func (fixtureTB) Errorf(format string, args ...any) {
	fmt.Fprintf(os.Stderr, "shared fixture: "+format+"\n", args...)
	fixtures.failed.Store(true)
}

func (t fixtureTB) TempDir() string {
	dir, err := os.MkdirTemp("", "shoal-web-")
	assert.NoError(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}

// saveScreenshot saves a screenshot if -shots is set.
func saveScreenshot(t testing.TB, p *browser.Page, name string) {
	t.Helper()
	if *shots == "" {
		return
	}
	assert.NoError(t, os.WriteFile(filepath.Join(*shots, name+".png"), p.Screenshot(), 0o644))
}
