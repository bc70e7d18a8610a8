package acme

import (
	"context"

	"github.com/mholt/acmez/v3/acme"
)

// dnsSolver answers dns-01 challenges (RFC 8555, section 8.4) with Config.SetTXT.
type dnsSolver func(ctx context.Context, name, value string) error

// Present implements acmez.Solver.
func (setTXT dnsSolver) Present(ctx context.Context, c acme.Challenge) error {
	return setTXT(ctx, c.DNS01TXTRecordName(), c.DNS01KeyAuthorization())
}

// CleanUp implements acmez.Solver.
func (setTXT dnsSolver) CleanUp(ctx context.Context, c acme.Challenge) error {
	return setTXT(ctx, c.DNS01TXTRecordName(), "")
}
