package command

import (
	"encoding/json"
	"errors"
	"log/slog"
	"strings"
	"testing"
)

// Every JSON line must be an object that any parser accepts unchanged.
func TestLogLinesHaveEachKeyOnce(t *testing.T) {
	for _, format := range []string{"text", "json"} {
		var out strings.Builder
		l, err := newLogger(&out, slog.LevelInfo, format)
		if err != nil {
			t.Fatal(err)
		}
		l = l.With("node", "n1", "room", "ingest").With("node", "n1")
		l.Info("a", "node", "n2", "node", "n3", "room", "ingest", "error", errors.New("x"))
		l.Info("b", "msg", "m", "level", 3, "time", "t", "room", "store")
		l.Info("c", slog.Group("g", "node", "n2"))
		l.Debug("not seen")
		want := map[string]string{
			"text": `level=INFO msg=a node=n1 room=ingest node_2=n2 node_3=n3 error=x
level=INFO msg=b node=n1 room=ingest msg_2=m level_2=3 time_2=t room_2=store
level=INFO msg=c node=n1 room=ingest g.node=n2
`,
			"json": `"level":"INFO","msg":"a","node":"n1","room":"ingest","node_2":"n2","node_3":"n3","error":"x"}
"level":"INFO","msg":"b","node":"n1","room":"ingest","msg_2":"m","level_2":3,"time_2":"t","room_2":"store"}
"level":"INFO","msg":"c","node":"n1","room":"ingest","g":{"node":"n2"}}
`}[format]
		got := ""
		for line := range strings.Lines(out.String()) {
			if format == "json" && !json.Valid([]byte(line)) {
				t.Errorf("no JSON: %s", line)
			}
			got += line[strings.Index(line, "level"):]
		}
		got = strings.ReplaceAll(got, "level\":\"INFO", "\"level\":\"INFO")
		if got != want {
			t.Errorf("%s: got\n%swant\n%s", format, got, want)
		}
	}
}
