package archtest

import (
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
)

var cacheLifetime = regexp.MustCompile(`"(?:public, ?)?(?:max-age|s-maxage)=(\d+)`)

// TestLongCacheLifetimes keeps what a shared cache may store for over a minute in one package.
//
//shoal:test norace
func TestLongCacheLifetimes(t *testing.T) {
	for _, p := range packages(t) {
		if strings.HasSuffix(p.ImportPath, "/cachecontrol") {
			continue
		}
		for _, name := range p.GoFiles {
			source, err := os.ReadFile(filepath.Join(p.Dir, name))
			assert.NoError(t, err)
			for _, match := range cacheLifetime.FindAllSubmatch(source, -1) {
				if seconds, _ := strconv.Atoi(string(match[1])); seconds > 60 {
					t.Errorf("%s/%s lets shared caches keep a response for %d s: use package cachecontrol", p.ImportPath, name, seconds)
				}
			}
		}
	}
}
