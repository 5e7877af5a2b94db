package catalog

import (
	"testing"
	"time"
)

func TestDutyIsOverdueByItsLastResult(t *testing.T) {
	r, id := flat(t), DutyID{DutyBackup, "/backups"}
	r.propose(RaiseFormat{NewestFormat})
	after := func(d time.Duration) Micros { return r.Clock() + Micros(d.Microseconds()) }
	every := func(d time.Duration) Command { return SetDuties{[]Schedule{{id, d}}} }
	want := func(when string, in, overdue time.Duration) {
		t.Helper()
		if d, known := r.Snapshot().Duty(id); !known || d.Overdue(after(in)).Round(time.Minute) != overdue {
			t.Errorf("%s: got %+v, overdue by %s in %s, want %s", when, d, d.Overdue(after(in)), in, overdue)
		}
	}
	r.want(Unchanged, NoteDuties{[]Success{{id, r.Clock()}}})
	r.want(Done, every(time.Hour))
	r.want(Unchanged, every(time.Hour))
	want("new", 2*time.Hour, 0)
	want("never succeeded", 3*time.Hour, 59*time.Minute)

	r.now = after(3 * time.Hour)
	r.want(Done, every(30*time.Minute))
	want("shortened while overdue", 0, 119*time.Minute)
	r.want(Done, NoteDuties{[]Success{{id, after(1000 * time.Hour)}}})
	want("a result from the future", 2*time.Hour, 59*time.Minute)
	r.want(Unchanged, NoteDuties{[]Success{{id, after(-time.Hour)}}})

	r.now = after(20 * time.Minute)
	r.want(Done, every(time.Minute))
	want("shortened while punctual", 3*time.Minute, 0)

	r.now = after(time.Hour)
	r.want(Done, SetDuties{})
	r.want(Done, every(time.Minute))
	want("defined again", 3*time.Minute, 0)
}
