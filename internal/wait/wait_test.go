package wait

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestDoublingNeverGivesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pauses := Doubling(time.Minute, 10*time.Minute)
		for range 2 {
			for _, minutes := range []time.Duration{1, 2, 4, 8, 10, 10, 10} {
				got := pauses.NextBackOff()
				if got != minutes*time.Minute || !Sleep(t.Context(), got) {
					t.Fatalf("got a pause of %v, want %v", got, minutes*time.Minute)
				}
			}
			pauses.Reset()
		}
		if got := Doubling(time.Minute, time.Second).NextBackOff(); got != time.Second {
			t.Errorf("got a first pause of %v, want the limit", got)
		}
	})
}

func TestSleepEndsWithContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if Sleep(ctx, time.Hour) {
		t.Error("the sleep reports that its time is over")
	}
}
