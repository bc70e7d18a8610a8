package late

import "testing"

func TestRefIsBoundOnce(t *testing.T) {
	var ref Ref[*int]
	if ref.Get() != nil {
		t.Error("an unbound Ref has a part")
	}
	if (*Ref[*int])(nil).Get() != nil {
		t.Error("a nil Ref has a part")
	}
	first := new(1)
	ref.Bind(first)
	defer func() {
		if recover() == nil {
			t.Error("the second Bind did not panic")
		}
		if ref.Get() != first {
			t.Error("the second Bind replaced the part")
		}
	}()
	ref.Bind(new(2))
}
