package limit

import (
	"context"
	"fmt"

	"shoal/internal/sys/health"
)

// wrongKey is the problem that Check reports. Anyone can send a wrong key, so it causes no email.
var wrongKey = &health.Reason{Code: "wrong_key", Warning: true, Audience: health.AllUsers}

// Check reports the last encoder that was rejected for a wrong key or URL.
func (m *Mistakes) Check() health.Check {
	return health.Check{Name: "encoder_keys", Reasons: []*health.Reason{wrongKey}, Observe: m.observe}
}

func (m *Mistakes) observe(context.Context) ([]health.Result, error) {
	mistake, ok := m.Latest()
	if !ok {
		return []health.Result{health.Kept("")}, nil // the check passes
	}
	detail := fmt.Sprintf("Incorrect %s over %s", mistake.Cause, mistake.Protocol)
	if mistake.IsEncoder {
		detail += " from " + mistake.From.String()
	}
	return []health.Result{wrongKey.Broken("", detail)}, nil
}
