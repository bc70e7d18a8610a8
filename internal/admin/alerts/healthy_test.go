package alerts

import "testing"

func TestOngoingFailure(t *testing.T) {
	for p, want := range map[Problem]bool{
		{Kind: DiskFull}:                true,
		{Kind: NodeError}:               true,
		{Kind: SourceLost, Seconds: 15}: true,
		{Kind: SourceLost, Seconds: 3}:  false,
		{Kind: WrongKey, Warning: true}: false,
		{Kind: Repaired}:                false,
	} {
		if got := p.isOngoingFailure(); got != want {
			t.Errorf("%+v: got %v", p, got)
		}
	}
}
