package progress

// Passes a Meter through exported functions that have no parameter for it.

import "context"

type meterKey struct{}

// With returns a context whose work m counts.
func With(ctx context.Context, m *Meter) context.Context {
	return context.WithValue(ctx, meterKey{}, m)
}

// From returns the Meter of a context, or a new one.
func From(ctx context.Context) *Meter {
	if m, ok := ctx.Value(meterKey{}).(*Meter); ok {
		return m
	}
	return &Meter{}
}
