package main

import (
	"os"
	"regexp"
	"testing"
)

func TestVersionHeadsTheChangelog(t *testing.T) {
	changelog, err := os.ReadFile("../../CHANGELOG.md")
	if err != nil {
		t.Fatal(err)
	}
	top := regexp.MustCompile(`(?m)^## (\d\S+)`).FindSubmatch(changelog) // skips "Unreleased"
	if _, out, _ := shoal(t, "version"); top == nil || out != "shoal "+string(top[1])+"\n" {
		t.Errorf("shoal version prints %q, but the changelog starts with %q", out, top)
	}
}
