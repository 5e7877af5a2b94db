package query

import (
	"bytes"
	"errors"
	"io"
	"testing"

	"nyala/internal/codes"
)

func TestStreamRoundTrip(t *testing.T) {
	_, b := sample()
	var wire bytes.Buffer
	w := NewStreamWriter(&wire)
	for range 2 {
		if err := w.Write(&b); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.End(); err != nil {
		t.Fatal(err)
	}
	whole := wire.Bytes()
	r := NewStreamReader(bytes.NewReader(whole))
	for range 2 {
		if got, err := r.Next(); err != nil || got.Rows != b.Rows {
			t.Fatalf("got %v, %v", got, err)
		}
	}
	if _, err := r.Next(); err != io.EOF {
		t.Fatalf("got %v, want EOF", err)
	}
	// A stream that is truncated anywhere never looks complete.
	for length := range whole {
		r := NewStreamReader(bytes.NewReader(whole[:length]))
		var err error
		for err == nil {
			_, err = r.Next()
		}
		if !errors.Is(err, ErrCut) {
			t.Fatalf("cut at %d: got %v, want ErrCut", length, err)
		}
	}
}

func TestStreamError(t *testing.T) {
	var wire bytes.Buffer
	if err := NewStreamWriter(&wire).Fail(errors.New("disk on fire")); err != nil {
		t.Fatal(err)
	}
	if _, err := NewStreamReader(&wire).Next(); err == nil || err.Error() != "disk on fire" {
		t.Fatalf("got %v", err)
	}
}

func TestStreamErrorKeepsItsCode(t *testing.T) {
	var wire bytes.Buffer
	if err := NewStreamWriter(&wire).Fail(codes.Errorf(codes.ColdUnavailable, "no bucket")); err != nil {
		t.Fatal(err)
	}
	released := wire.Bytes()[:wire.Len()-4-len(codes.ColdUnavailable)] // as release 0.6.0 sends it

	for want, frame := range map[string][]byte{codes.ColdUnavailable: wire.Bytes(), "": released} {
		_, err := NewStreamReader(bytes.NewReader(frame)).Next()
		if err == nil || err.Error() != "no bucket" || codes.Of(err) != want {
			t.Errorf("got %v with the code %q, want %q", err, codes.Of(err), want)
		}
	}
}
