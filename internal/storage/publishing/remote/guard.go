package remote

import "context"

// Guard decides whether a piece of work may still send anything.
type Guard interface {
	// Authorize returns an *Error if it may not. It must be cheap and safe for concurrent use.
	Authorize(context.Context) error
}

type guardKey struct{}

// WithGuard returns a context in which a Client asks g before each request, and before each piece of a
// request's body.
func WithGuard(ctx context.Context, g Guard) context.Context {
	return context.WithValue(ctx, guardKey{}, g)
}

// Authorize asks the context's Guard, if it has one.
func Authorize(ctx context.Context) error {
	if g, ok := ctx.Value(guardKey{}).(Guard); ok {
		return g.Authorize(ctx)
	}
	return nil
}

// guardedBody is a request's body that ends with an error once its request is no longer authorized.
type guardedBody struct {
	*watchedBody
	ctx context.Context
}

func (b guardedBody) Read(p []byte) (int, error) {
	n, err := b.watchedBody.Read(p)
	// Ask afterwards, because reading may have waited for the uplink.
	if err := Authorize(b.ctx); err != nil {
		return 0, err
	}
	return n, err
}
