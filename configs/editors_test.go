package configs

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"unicode/utf16"

	"pgregory.net/rapid"

	"nyala/configs/internal/yamldoc"
)

const savedFile = `cluster:
  name: tracking # the café's
  nodes:
    - {id: n1, peer: 10.0.0.1:7401, http: 10.0.0.1:7481, data: data/n1}
kafka: {brokers: [kafka-1:9092], sasl: {mechanism: PLAIN, username: "${file:user}", password_file: secret}}
tables:
  - name: events
    columns:
      - {name: event_id, type: int64}
      - {name: note, type: string, default: 'a b'}
    primary_key: [event_id]
    hash: {columns: [event_id], buckets: 4}
connectors:
  - {name: events, topics: [events], table: events, fields: {event_id: id}}
`

func inUTF16(order binary.AppendByteOrder, text string) string {
	var b []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		b = order.AppendUint16(b, unit)
	}
	return string(b)
}

// TestSavedForms parses one configuration in the forms in which editors, shells and web pages save
// it.
func TestSavedForms(t *testing.T) {
	w := testEnv{files: map[string]string{"user": "ann\n", "secret": "hunter2\n"}}
	want, faults := w.parse(t, "nyala.yaml", savedFile)
	if faults != nil {
		t.Fatal(faults)
	}
	for name, form := range map[string]func(string) string{
		"byte-order mark":           func(s string) string { return "\ufeff" + s },
		"UTF-16, little endian":     func(s string) string { return inUTF16(binary.LittleEndian, "\ufeff"+s) },
		"UTF-16, big endian":        func(s string) string { return inUTF16(binary.BigEndian, "\ufeff"+s) },
		"UTF-16 without its mark":   func(s string) string { return inUTF16(binary.LittleEndian, s) },
		"line ends of Windows":      func(s string) string { return strings.ReplaceAll(s, "\n", "\r\n") },
		"code fence":                func(s string) string { return "\n```yaml\n" + s + "```\n\n" },
		"beginning of a code fence": func(s string) string { return "```\n" + s },
	} {
		t.Run(name, func(t *testing.T) {
			w := testEnv{files: map[string]string{}}
			for file, text := range map[string]string{"user": "ann\n", "secret": "hunter2\n"} {
				w.files[file] = strings.ReplaceAll(form(text), "```", "")
				if strings.Contains(name, "fence") {
					w.files[file] = text // a password may contain anything
				}
			}
			got, err := Parse("nyala.yaml", []byte(form(savedFile)), w.lookup, w.read)
			if err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("got %+v and %v, want %+v", got, err, want)
			}
		})
	}
}

// TestNoBreakSpaces checks that special spaces in the file's structure are equivalent to plain
// ones, and that quoted ones are kept.
func TestNoBreakSpaces(t *testing.T) {
	w := testEnv{files: map[string]string{"user": "ann\n", "secret": "hunter2\n"}}
	want, _ := w.parse(t, "nyala.yaml", savedFile)
	rapid.Check(t, func(rt *rapid.T) {
		blank := rapid.SampledFrom([]rune{' ', '\u00a0', '\u202f', '\u2003', '\u3000'})
		var b strings.Builder
		quoted := false
		for _, r := range savedFile {
			if r == '\'' && !strings.HasSuffix(b.String(), "é") {
				quoted = !quoted
			}
			if r == ' ' && !quoted {
				r = blank.Draw(rt, "blank")
			}
			b.WriteRune(r)
		}
		got, err := Parse("nyala.yaml", []byte(b.String()), w.lookup, w.read)
		if err != nil || !reflect.DeepEqual(got, want) {
			rt.Fatalf("got %+v and %v\n%s", got, err, b.String())
		}
	})
	c, faults := w.parse(t, "nyala.yaml", strings.Replace(savedFile, "'a b'", "'a\u00a0b '", 1))
	if faults != nil || c.Tables[0].Columns[1].Default != "a\u00a0b " {
		t.Errorf("got %v and %v, want the text as it is in quotes", c, faults)
	}
}

// TestOtherPaths checks that paths in other notations are rejected, with a hint in our notation.
func TestOtherPaths(t *testing.T) {
	for path, want := range map[string]string{
		"$.user.id": "write user.id", "$['user']['a.b']": `write user.a\.b`, `$["id"]`: "write id", "/user/id": "write user.id",
		"/a~1b/c.d": `write a/b.c\.d`,
		".user.id":  "write user.id", "user[0].id": "array", "items[*]": "array", "a.*.b": "array", "$.a[2]": "array",
		"user.id": "", `a\.b`: "", "soap:Body": "", "_id.$oid": "", "a/b": "", "$type": "",
	} {
		_, err := parsePath(yamldoc.Value{Text: path})
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", path, err, want)
		}
	}
}

// TestDoubts checks the warnings for valid files that may not mean what was intended.
func TestDoubts(t *testing.T) {
	w := testEnv{files: map[string]string{"user": "ann\n", "secret": "hunter2\n"}}
	for from, to := range map[string]string{
		"{event_id: id}":       "{event_id: user:id}",
		"fields: {event_id: i": "fields: {event_id: 'id ', note: i",
	} {
		var warnings []Fault
		file := strings.Replace(savedFile, from, to, 1)
		if _, faults := w.parse(t, "nyala.yaml", file, Doubts(func(f Fault) { warnings = append(warnings, f) })); faults != nil ||
			len(warnings) != 1 || warnings[0].Line == 0 {
			t.Errorf("%s: got errors %v and warnings %v, want one warning with its position", to, faults, warnings)
		}
	}
}

// TestDataFolder checks that ~ and $NAME expand as in a shell, unless a directory has that literal
// name.
func TestDataFolder(t *testing.T) {
	t.Chdir(t.TempDir())
	env := testEnv{env: map[string]string{"HOME": "/home/ann", "DATA": "/srv/"}}.lookup
	for written, want := range map[string]string{
		"~/nyala": "/home/ann/nyala", "$HOME/nyala": "/home/ann/nyala", "$DATA/nyala": "/srv/nyala", "data/~": "data/~", "~x/a": "~x/a",
		"a$HOME": "a$HOME",
	} {
		if got, err := (ClusterNode{Data: written}).DataFolder(env); err != nil || got != want {
			t.Errorf("%s: got %q and %v, want %q", written, got, err, want)
		}
	}
	if _, err := (ClusterNode{Data: "$NONE/nyala"}).DataFolder(env); err == nil {
		t.Error("got no error for a variable that is not set")
	}
	if err := os.MkdirAll(filepath.Join("~", "nyala"), 0o755); err != nil {
		t.Fatal(err)
	}
	if got, err := (ClusterNode{Data: "~/nyala"}).DataFolder(env); err != nil || got != "~/nyala" {
		t.Errorf("got %q and %v, want the directory that is there", got, err)
	}
}

func TestVersionsThatAreNotInCommitOrderGetAWarning(t *testing.T) {
	head, _, _ := strings.Cut(savedFile, "tables:")
	w := testEnv{files: map[string]string{"user": "ann\n", "secret": "hunter2\n"}}
	for path, want := range map[string]int{"source.ts_ms": 1, "source.pos": 1, "source.lsn": 0} {
		file := head + "tables: [{name: t, columns: [{name: id, type: int64}, {name: v, type: int64}], " +
			"primary_key: [id], version_column: v}]\n" +
			"connectors: [{name: c, table: t, topics: [t], format: debezium-json, fields: {v: " + path + "}}]\n"
		var warnings []Fault
		if _, faults := w.parse(t, "nyala.yaml", file, Doubts(func(f Fault) { warnings = append(warnings, f) })); faults != nil ||
			len(warnings) != want {
			t.Errorf("%s: got errors %v and warnings %v, want %d warnings", path, faults, warnings, want)
		}
	}
}
