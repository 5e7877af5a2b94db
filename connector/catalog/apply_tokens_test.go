package catalog

import (
	"testing"
	"time"

	"nyala/store/vfs"
)

func TestNoSecretOfATokenIsRevived(t *testing.T) {
	r := newReplica(t, vfs.NewMem())
	r.initialise(3)
	r.want(Done, RaiseFormat{7})
	r.want(Malformed, ReplaceToken{ID: "a", Overlap: time.Hour})
	r.want(Conflict, ReplaceToken{ID: "a", Next: "a"})
	r.want(Done, ReplaceToken{ID: "a", Next: "b", Overlap: time.Hour})
	r.want(Unchanged, ReplaceToken{ID: "a", Next: "b", Overlap: time.Hour})
	first := r.Snapshot().TokenSecret("a")
	r.want(Done, ReplaceToken{ID: "b", Next: "c", Overlap: 2 * time.Hour})
	if got := r.Snapshot().TokenSecret("a"); got != first || got.Ended || got.Until == 0 {
		t.Errorf("a later overlap changed %+v to %+v", first, got)
	}
	r.want(Conflict, ReplaceToken{ID: "c", Next: "a"})
	r.want(Conflict, ReplaceToken{ID: "other", Next: "c"})
	r.want(Done, ReplaceToken{ID: "a"})
	r.want(Unchanged, ReplaceToken{ID: "c"})
	r.want(Conflict, ReplaceToken{ID: "c", Next: "d"})
	if s := r.Snapshot(); !s.TokenSecret("c").Ended || !s.TokenRevoked("b") || s.TokenRevoked("other") {
		t.Errorf("got %+v", s.TokenSecrets)
	}
}
