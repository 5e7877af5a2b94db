package ingest

import (
	"reflect"
	"strings"
	"testing"

	"nyala/offsets"
)

// It finds the callbacks by reflection, so that one which checkHost omits fails the test.
func TestCallbackBesideAHostIsRejected(t *testing.T) {
	for _, field := range reflect.VisibleFields(reflect.TypeFor[Options]()) {
		isCallback := field.Type.Kind() == reflect.Func && len(field.Index) == 1
		if !isCallback || field.Name == "Reached" || field.Name == "TakesScopes" {
			continue
		}
		o := Options{Name: "app", Host: &memoryHost{}}
		reflect.ValueOf(&o).Elem().FieldByIndex(field.Index).Set(reflect.MakeFunc(field.Type, nil))

		_, fromNew := New(o)
		_, fromLogs := OpenLogs(t.Context(), o)
		_, fromReread := OpenReread(t.Context(), RereadOptions{Connector: o})
		_, fromJudge := NewJudge(o).Row(t.Context(), &DeadLetter{})
		for _, err := range []error{fromNew, fromLogs, fromReread, fromJudge} {
			if want := "got Host and the deprecated " + field.Name + ","; err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %q", err, want)
			}
		}
	}
}

func TestNilCallbacksFollowTheCheckpoint(t *testing.T) {
	read, unread := offsets.Source{Connector: "app", Topic: offsets.TopicID{1}}, offsets.Source{Connector: "app", Topic: offsets.TopicID{2}}
	o := &Options{Name: "app", Checkpoint: func(s offsets.Source) (int64, bool) {
		if s != read {
			return 0, false
		}
		return 7, true
	}}
	for source, want := range map[offsets.Source]int64{read: 7, unread: 0} {
		if got := o.host().Decided(source); got != want {
			t.Errorf("%s is decided below %d, want %d", source, got, want)
		}
		if got, err := o.host().HasRead(t.Context(), "app", source.Topic); err != nil || got != (want > 0) {
			t.Errorf("%s: HasRead returns %t, %v", source, got, err)
		}
	}
	if allocations := testing.AllocsPerRun(10, func() { o.host().Release(1) }); allocations > 0 {
		t.Errorf("the adapter costs %v allocations for each call", allocations)
	}
}
