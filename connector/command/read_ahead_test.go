package command

import (
	"bytes"
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"
)

func TestReadAheadKeepsAPausedResponseAlive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		from, to := io.Pipe()
		errTruncated, want := errors.New("cut"), []byte{}
		for i := range 20 {
			want = append(want, bytes.Repeat([]byte{byte(i)}, readAheadBytes)...)
		}
		go func() {
			for rest := want; len(rest) > 0; rest = rest[readAheadBytes/4:] {
				began := time.Now()
				to.Write(rest[:readAheadBytes/4])
				if waited := time.Since(began); waited > 2*readAheadEvery {
					t.Errorf("the node waited for %s", waited)
				}
			}
			to.CloseWithError(errTruncated)
		}()
		r := newReadAhead(from)
		defer r.Close()
		time.Sleep(time.Minute)
		if got, err := io.ReadAll(r); err != errTruncated || !bytes.Equal(got, want) {
			t.Errorf("got %d bytes and %v, want all %d and the node's error", len(got), err, len(want))
		}
	})
}
