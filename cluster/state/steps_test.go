package state

import (
	"reflect"
	"testing"
)

func TestStepsMigrateLastAndInOrder(t *testing.T) {
	reg := NewRegistry()
	reg.AddStep(3, "third")
	reg.AddSchema(Schema{Package: "catalog", Steps: []string{"tables"}})
	reg.AddStep(1, "first")

	want := []Schema{
		{Package: "catalog", Steps: []string{"tables"}},
		{Package: SharedSchema, Steps: []string{"first", "", "third"}},
	}
	if got := reg.Schemas(); !reflect.DeepEqual(got, want) {
		t.Errorf("Schemas() = %v, want %v", got, want)
	}
	if got := reg.Versions().Schemas[SharedSchema]; got != 3 {
		t.Errorf("version = %d, want 3", got)
	}
}
