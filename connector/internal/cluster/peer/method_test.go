package peer

import (
	"context"
	"strings"
	"testing"
)

func echo[T any](number uint8) Handler {
	return Method[T, T]{Number: number, Name: "echo"}.Handle(func(_ context.Context, request T) (T, error) { return request, nil })
}

// Earlier releases send and expect exactly these bodies.
func TestBodiesOnTheWire(t *testing.T) {
	handlers := Handlers{}
	handlers.Add(echo[None](1), echo[[]byte](2), echo[[]int](3))
	for _, c := range []struct {
		method          uint8
		body, wantError string
	}{
		{1, "", ""},
		{2, "not JSON", ""},
		{3, "[1,2]", ""},
		{3, "[1,", "invalid echo request from node n2"},
		{4, "", "unknown method 4"},
	} {
		got, err := handlers.Answer(t.Context(), "n2", c.method, []byte(c.body))
		if c.wantError != "" {
			if err == nil || !strings.Contains(err.Error(), c.wantError) {
				t.Errorf("method %d: got the error %v, want %q", c.method, err, c.wantError)
			}
		} else if err != nil || string(got) != c.body {
			t.Errorf("method %d: got %q and the error %v, want %q", c.method, got, err, c.body)
		}
	}
}
