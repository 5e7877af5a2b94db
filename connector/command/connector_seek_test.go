package command

import (
	"reflect"
	"testing"

	"nyala/connector/api"
)

func TestSeekMap(t *testing.T) {
	got, err := parseMap([]string{"a=x.a, b = x.b", "c=d"})
	if want := map[string]string{"a": "x.a", "b": "x.b", "c": "d"}; err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, %v", got, err)
	}
	for _, wrong := range []string{"a", "a=", "=b", "a=b,a=c"} {
		if _, err := parseMap([]string{wrong}); err == nil {
			t.Errorf("%q was accepted", wrong)
		}
	}
}

// The node must search the mirror again, but an explicit position must stay the one that was shown.
func TestConfirmedSeekKeepsTheMirror(t *testing.T) {
	req := api.SeekRequest{To: api.SeekMirror, Partitions: []api.SeekTarget{{Topic: "a", Partition: 1, To: api.SeekLatest}}}
	got := confirmed(req, api.SeekPlan{Version: 3, Moves: []api.SeekMove{{Topic: "a", To: 5}, {Topic: "a", Partition: 1, To: 7}}})
	want := api.SeekRequest{To: api.SeekMirror, IfVersion: 3, Partitions: []api.SeekTarget{{Topic: "a", Partition: 1, To: "7"}}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestSeekPositions(t *testing.T) {
	const at = "2026-11-20T10:00:00Z"
	got, err := parsePositions([]string{"a.b:010:7", at, "c:1:" + at})
	want := api.SeekRequest{To: at,
		Partitions: []api.SeekTarget{{Topic: "a.b", Partition: 10, To: "7"}, {Topic: "c", Partition: 1, To: at}}}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v", got, err)
	}
	for _, wrong := range [][]string{nil, {"", "a:0:1"}, {"earliest", "-1h"}} {
		if _, err := parsePositions(wrong); err == nil {
			t.Errorf("%q was accepted", wrong)
		}
	}
}
