package raftlog

import (
	"errors"
	"fmt"
	"testing"

	"nyala/internal/codes"
)

// failing is the file name, and the body of a call, for which a test's node returns errWithCode.
const failing = "failing"

var errWithCode = fmt.Errorf("wrapped: %w", codes.Errorf(codes.NotAdmitted, "any words"))

func TestRemoteErrorsKeepTheirCodes(t *testing.T) {
	sim(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.boot("n1", "n2", "n3")
		w.waitLeader()
		_, called := w.nodes[0].log.Call(t.Context(), "n2", 9, []byte(failing))
		_, fetched := w.nodes[0].log.Fetch(t.Context(), "n2", 7, failing, 0)
		for _, err := range []error{called, fetched} {
			got := codes.Find(errors.Join(codes.Errorf("other", "another node"), err), codes.NotAdmitted)
			if got == nil || got.Error() != errWithCode.Error() {
				t.Errorf("found %v in %v", got, err)
			}
		}
	})
}

func TestRemoteErrorsGetNoCodeFromTheirText(t *testing.T) {
	sent := errors.New("catalog: node_replaced: node n1: it was removed from the cluster")
	if _, err := decodeStatus(encodeError(statusError, sent)); err == nil || codes.Of(err) != "" {
		t.Errorf("got %v with the code %q, want an error without a code", err, codes.Of(err))
	}
}
