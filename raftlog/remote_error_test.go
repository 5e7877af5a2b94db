package raftlog

import (
	"bytes"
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

func TestOnlyAReleasedPeersTextIsMatched(t *testing.T) {
	for code, text := range map[string]string{
		codes.FileCompacted: "store: tablet 7: file 3.keys was compacted into another one",
		codes.NodeReplaced:  "catalog: node_replaced: node n1: it was removed from the cluster",
		codes.NotAdmitted:   "the cluster does not admit this data directory: another process runs as node_replaced",
	} {
		var released encoder
		released.u8(uint8(statusError))
		released.string(text)
		if _, err := decodeStatus(released.b); codes.Of(err) != code {
			t.Errorf("%v: got the code %q, want %s", err, codes.Of(err), code)
		}
		current := encodeError(statusError, errors.New(text))
		if _, err := decodeStatus(current); codes.Of(err) != "" || !bytes.HasPrefix(current, released.b) {
			t.Errorf("got the code %q from %q, want none, and the released encoding first", codes.Of(err), current)
		}
	}
}
