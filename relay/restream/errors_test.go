package restream

import (
	"strings"
	"testing"

	"shoal/internal/network/rtmp"
)

func TestRedactEscapedKey(t *testing.T) {
	for _, key := range []string{`top\secret`, `top"secret?a=1`, "top\u200bsecret"} {
		name, _, _ := strings.Cut(key, "?")
		err := redact(&rtmp.RefusedError{Command: "publish", Description: "no stream " + name}, key)
		if strings.Contains(err.Error(), "secret") {
			t.Errorf("key %q: got %q", key, err)
		}
	}
}
