package broadcast

import (
	"context"
	"time"

	"shoal/internal/media"
)

// absencePollInterval is how soon a change of the setting applies to a break in progress.
const absencePollInterval = 5 * time.Second

func (l *Lives) absence(id media.LiveID) (time.Duration, error) {
	if l.Absence == nil {
		return 0, nil
	}
	ctx, cancel := context.WithTimeout(l.working, looking)
	defer cancel()
	return l.Absence(ctx, id)
}

// extendBreak is called when a broadcast is due to end for lack of an encoder. It reports whether
// the stream allows a longer absence, and if so sets the timer again.
func (a *actor) extendBreak(reason string) bool {
	if reason != lost && reason != goodbye {
		return false
	}
	absence, err := a.lives.absence(a.id)
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.state != Interrupted || a.stopped || a.gone {
		return false
	}
	if a.unused && a.stream != nil && a.stream.Info().Init == nil {
		return false // nothing was broadcast, so this is no break
	}
	left := absence - time.Since(a.since)
	if err != nil {
		left = absencePollInterval // an end cannot be undone
	}
	if limit := a.live.Limits.Duration; limit > 0 {
		left = min(left, time.Until(a.started.Add(limit)))
	}
	if left <= 0 {
		return false
	}
	a.endSoon(min(left, absencePollInterval), reason)
	return true
}
