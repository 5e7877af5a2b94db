package progress

import (
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/api"
)

func TestMeterEstimatesOnlyWhatItKnows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m Meter
		after := func(d time.Duration, add int64, want string) {
			t.Helper()
			time.Sleep(d)
			m.Add(add)
			if got := Line(m.Report()); got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		}
		m.Resume("copying", 400, 1000, api.UnitRows)
		m.Skip(100)
		after(time.Second, 10, "copying: 510 of 1,000 rows (51 %), time left unknown")
		after(9*time.Second, 90, "copying: 600 of 1,000 rows (60 %), about 40 s left")
		after(time.Minute, 0, "copying: 600 of 1,000 rows (60 %), time left unknown")
		m.Add(50)
		after(time.Minute, 50, "copying: 700 of 1,000 rows (70 %), about 6 min left")
		after(0, 301, "copying: 1,001 rows, time left unknown")
		m.Begin("reading", 0, api.UnitBytes)
		after(time.Minute, 2048, "reading: 2.0 KiB, time left unknown")
		m.Step("waiting")
		after(time.Minute, 0, "waiting")
	})
}
