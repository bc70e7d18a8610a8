// Package late lets two components that need each other be built one after the other. The component
// that is built first is given an empty Ref. Once the second component exists, Bind stores it in
// that Ref. This package calls such a component a part.
package late

import (
	"fmt"
	"sync/atomic"
)

// A Ref refers to a part that may not have been built yet. T is a pointer or an interface. The zero
// value is ready to use. It is safe for concurrent use, because other nodes can send requests while
// this one is being built.
type Ref[T any] struct {
	part atomic.Pointer[T]
}

// Bind supplies the part. It panics if the Ref already has one.
func (r *Ref[T]) Bind(part T) {
	if !r.part.CompareAndSwap(nil, &part) {
		panic(fmt.Sprintf("late: %T is bound twice", part))
	}
}

// Get returns the part. It returns the zero value before Bind, and if r is nil.
func (r *Ref[T]) Get() T {
	var none T
	if r == nil {
		return none
	}
	if part := r.part.Load(); part != nil {
		return *part
	}
	return none
}
