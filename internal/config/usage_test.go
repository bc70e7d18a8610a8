package config

import (
	"reflect"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
)

func TestEveryFlagIsDescribed(t *testing.T) {
	isBool := map[string]bool{"config": false}
	for _, k := range Default().keys() {
		isBool[k.path] = k.value.Kind() == reflect.Bool
	}
	for _, group := range flagGroups {
		for _, f := range group.flags {
			switch boolean, ok := isBool[f.path]; {
			case !ok:
				t.Errorf("%s is not a key, or is described twice", f.path)
			case f.description == "":
				t.Errorf("%s has no description", f.path)
			case boolean != (f.placeholder == ""):
				t.Errorf("%s: a flag needs a placeholder unless it is boolean", f.path)
			}
			delete(isBool, f.path)
		}
	}
	for path := range isBool {
		t.Errorf("%s is missing from flagGroups in usage.go", path)
	}
}

func TestUsage(t *testing.T) {
	var out strings.Builder
	assert.NoError(t, Usage(&out))
	wanted := []string{"Common flags:\n  --config FILE", "RTMP listen address for encoders (default: :1935)\n"}
	for _, k := range Default().keys() {
		wanted = append(wanted, k.flag()+" ", k.env()+"\n")
	}
	for _, want := range wanted {
		if !strings.Contains(out.String(), want) {
			t.Errorf("usage lacks %q", want)
		}
	}
}

func TestUsageGivesOneDefault(t *testing.T) {
	var out strings.Builder
	assert.NoError(t, Usage(&out))
	for entry := range strings.SplitSeq(out.String(), "\n  --") {
		if strings.Count(entry, "(default:") > 1 {
			t.Errorf("several defaults in --%s", entry)
		}
	}
}

func TestPrintedDefaultsParse(t *testing.T) {
	r, c := &loader{origins: origins{}}, Default()
	for _, k := range c.keys() {
		if text := k.format(); text != "" {
			r.setText(k, text, k.flag())
		}
	}
	if len(r.problems) > 0 || !reflect.DeepEqual(c, Default()) {
		t.Errorf("got %+v, %v; want the defaults", c, r.problems)
	}
}
