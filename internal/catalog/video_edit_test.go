package catalog

import (
	"reflect"
	"strings"
	"testing"
)

// A field that detailsOf lacks would lose its withdrawal in a merge.
func TestDetailsHaveEveryRule(t *testing.T) {
	details := reflect.ValueOf(detailsOf(Video{}))
	for i := range details.NumField() {
		field := details.Type().Field(i)
		tag := field.Tag.Get("narrow")
		hasRule := tag != "none" && !strings.HasPrefix(tag, "kind=")
		if isDetail := !details.Field(i).IsZero(); isDetail != hasRule {
			t.Errorf("%s has the tag %q, but its presence in detailsOf is %v", field.Name, tag, isDetail)
		}
	}
}
