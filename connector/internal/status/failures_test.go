package status

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"nyala/store"
)

func TestPassingFailuresAreNotReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var f Failures
		k, failed := workKinds[store.WorkFlush], errors.New("failed")
		for _, step := range []struct {
			pause   time.Duration
			err     error
			reasons int
		}{
			{0, failed, 0}, {k.After / 2, failed, 0}, {0, nil, 0}, // a success ends a streak
			{k.After, failed, 0}, {k.Expiry + 1, failed, 0}, // so does a long pause
			{k.After, failed, 1}, {0, nil, 0},
			{0, failed, 0}, {k.After, failed, 1},
		} {
			time.Sleep(step.pause)
			f.TabletAttempted(store.WorkFlush, 7, step.err)
			if got := f.reasons(); len(got) != step.reasons {
				t.Errorf("after %+v: got %q", step, got)
			}
		}
		time.Sleep(k.Expiry + 1)
		if got := f.reasons(); len(got) != 0 {
			t.Errorf("work that was abandoned: got %q", got)
		}
	})
}
