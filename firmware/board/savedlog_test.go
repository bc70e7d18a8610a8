package board

import (
	"context"
	"encoding/json"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/testkit/assert"
)

// journal stands in for journald and journalctl. An entry's cursor is its number.
type journal struct {
	mu      sync.Mutex
	entries []string
}

func (j *journal) add(priority, program, message string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	entry, _ := json.Marshal(map[string]string{
		"__CURSOR": strconv.Itoa(len(j.entries) + 1), "__REALTIME_TIMESTAMP": strconv.FormatInt(time.Now().UnixMicro(), 10),
		"PRIORITY": priority, "SYSLOG_IDENTIFIER": program, "MESSAGE": message,
	})
	j.entries = append(j.entries, string(entry))
}

func (j *journal) Write(line []byte) (int, error) {
	j.add("6", "shoal", strings.TrimSpace(string(line)))
	return len(line), nil
}

func (j *journal) run(_ context.Context, _ string, args ...string) ([]byte, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	cursor, _ := strconv.Atoi(strings.TrimPrefix(args[len(args)-1], "--after-cursor="))
	return []byte(strings.Join(j.entries[cursor:], "\n")), nil
}

func TestWarningsSurviveReboot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "warnings.log")
		boot := func(use func(*journal, *slog.Logger)) {
			j := new(journal)
			log := slog.New(slog.NewTextHandler(j, nil))
			saved := &SavedLog{File: file, Run: j.run, Log: log}
			ctx, shutDown := context.WithCancel(t.Context())
			go func() { _ = saved.Keep(ctx) }()
			use(j, log)
			shutDown()
			synctest.Wait()
		}
		download := func() string {
			synctest.Wait()
			var out strings.Builder
			service := Service{Run: new(journal).run, SavedLogFile: file}
			assert.NoError(t, service.logs(t.Context(), nil, &out))
			return out.String()
		}

		boot(func(j *journal, log *slog.Logger) {
			log.Info("started")
			j.add("6", "shoal", "  password  s3cret-word")
			time.Sleep(time.Hour)
		})
		if _, err := os.Stat(file); err == nil {
			t.Fatalf("wrote without a warning:\n%s", download())
		}

		boot(func(j *journal, log *slog.Logger) {
			j.add("2", "kernel", "Undervoltage detected!")
			log.Warn("node is unreachable")
			time.Sleep(journalPollInterval)
			before := download()
			for attempt := range 2 * maxSavedLines {
				log.Warn("node is unreachable", "attempt", attempt)
				time.Sleep(time.Minute)
			}
			if after := download(); before == "" || after != before {
				t.Errorf("want one write for a repeated warning, got:\n%s\nand then:\n%s", before, after)
			}
		})
		boot(func(j *journal, _ *slog.Logger) {
			slog.New(slog.NewJSONHandler(j, nil)).Error("disk failed")
			j.add("6", "shoal", "panic: out of range")
		})
		for _, want := range []string{"kernel: Undervoltage", "attempt=599", "disk failed", "panic: out of range"} {
			if got := download(); !strings.Contains(got, want) {
				t.Errorf("the log lacks %q:\n%s", want, got)
			}
		}

		boot(func(_ *journal, log *slog.Logger) {
			for i := range 2 * maxSavedLines {
				log.Warn(strconv.Itoa(i), "detail", strings.Repeat("x", 2*maxMessageBytes))
			}
		})
		if size := len(download()); size > maxSavedLines*(maxMessageBytes+50) {
			t.Errorf("the saved log has grown to %d bytes", size)
		}
	})
}
