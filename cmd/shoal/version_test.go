package main

import (
	"os"
	"regexp"
	"testing"

	"shoal/internal/testkit/assert"
)

func TestVersionHeadsTheChangelog(t *testing.T) {
	changelog, err := os.ReadFile("../../CHANGELOG.md")
	assert.NoError(t, err)
	top := regexp.MustCompile(`(?m)^## (\d\S+)`).FindSubmatch(changelog) // skips "Unreleased"
	if _, out, _ := shoal(t, "version"); top == nil || out != "shoal "+string(top[1])+"\n" {
		t.Errorf("shoal version prints %q, but the changelog starts with %q", out, top)
	}
}
