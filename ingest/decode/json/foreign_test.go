//go:build external

package json

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"nyala/ingest/decode"
	"nyala/store/batch"
	"nyala/store/schema"
)

// reading is a time as a program wrote it. The record has it as c, and the microseconds since 1970
// as us.
type reading struct {
	Form string
	Unit string // for a number; ms if empty
	Zone string // for text without a zone
}

// TestForeignClocks lets other programs write the current time and times that are often formatted
// differently, and decodes each as a record. All must become rows with the same microsecond.
func TestForeignClocks(t *testing.T) {
	// Debian does not put the database servers on a user's PATH. The pattern is valid.
	servers, _ := filepath.Glob("/usr/lib/postgresql/*/bin")
	t.Setenv("PATH", strings.Join(append([]string{os.Getenv("PATH"), "/usr/sbin"}, servers...), ":"))
	moments := []string{
		"0", "-1", "1700000040000000000", "1699999999123456789", "1711846800000000000", "1729992600500000000", "-310995000123456789",
		"4102444800000001000",
	}
	script := func(name string) string { return filepath.Join("testdata", "clocks", name) }
	t.Run("Go", func(t *testing.T) { checkReadings(t, goClock(t, moments)) })
	for _, p := range []struct {
		name, program string
		needs         string // the program that must be installed
		args          []string
	}{
		{"Python", "python3", "python3", []string{script("clock.py")}},
		{"JavaScript", "node", "node", []string{script("clock.mjs")}},
		{"Java", "java", "javac", []string{script("Clock.java")}},
	} {
		t.Run(p.name, func(t *testing.T) {
			need(t, p.needs)
			out, err := exec.Command(p.program, append(p.args, moments...)...).Output()
			if err != nil {
				t.Fatal(err)
			}
			checkReadings(t, out)
		})
	}
	t.Run("PostgreSQL", func(t *testing.T) {
		need(t, "initdb")
		need(t, "postgres")
		dir := openDir(t)
		data := filepath.Join(dir, "data")
		asNobody(t, exec.Command("initdb", "--no-locale", "--encoding", "UTF8", "--no-sync", "--auth", "trust", "--username", "postgres",
			"--pgdata", data))
		server := exec.Command("postgres", "--single", "-j", "-D", data, "postgres")
		checkReadings(t, runScript(t, server, dir, script("postgres.sql")))
	})
	t.Run("MariaDB", func(t *testing.T) {
		need(t, "mariadbd")
		dir := openDir(t)
		server := exec.Command("mariadbd", "--no-defaults", "--bootstrap", "--skip-innodb", "--default-storage-engine=MyISAM",
			"--datadir="+dir)
		checkReadings(t, runScript(t, server, dir, script("mariadb.sql")))
	})
}

func need(t *testing.T, program string) {
	t.Helper()
	if _, err := exec.LookPath(program); err != nil {
		t.Fatalf("the test needs %s: %v", program, err)
	}
}

// goClock writes times as Go's standard library does.
func goClock(t *testing.T, moments []string) []byte {
	var out []byte
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	times := []time.Time{time.Now()} // includes a monotonic clock reading
	for _, m := range moments {
		ns, err := strconv.ParseInt(m, 10, 64)
		if err != nil {
			t.Fatal(err)
		}
		times = append(times, time.Unix(0, ns))
	}
	for _, now := range times {
		line := func(form string, c any, us int64) {
			text, err := json.Marshal(map[string]any{"form": form, "c": c, "us": us})
			if err != nil {
				t.Fatal(err)
			}
			out = append(append(out, text...), '\n')
		}
		us := time.Unix(now.Unix(), 0).UnixMicro() + int64(now.Nanosecond()/1000)
		second := now.Unix() * 1e6
		for _, zone := range []*time.Location{time.Local, time.UTC, berlin} {
			now := now.In(zone)
			line("MarshalJSON", now, us)
			line("String", now.String(), us)
			line("RFC1123Z", now.Format(time.RFC1123Z), second)
			line("RubyDate", now.Format(time.RubyDate), second)
		}
		line("String of time.Now()", now.String(), us)
		line("UnixDate", now.UTC().Format(time.UnixDate), second)
		line("UnixMilli", now.UnixMilli(), now.UnixMilli()*1000)
	}
	return out
}

// openDir is a folder that another user may write into.
func openDir(t *testing.T) string {
	dir, err := os.MkdirTemp("", "nyala-clock-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	if err := os.Chmod(dir, 0o777); err != nil {
		t.Fatal(err)
	}
	return dir
}

// asNobody runs a database program as the user nobody, because it does not run as root.
func asNobody(t *testing.T, c *exec.Cmd) {
	t.Helper()
	if os.Getuid() == 0 {
		c.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 65534, Gid: 65534}}
	}
	if out, err := c.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", c.Path, err, out)
	}
}

// runScript passes a script to a database that runs without clients, and returns the file that it
// writes.
func runScript(t *testing.T, server *exec.Cmd, dir, script string) []byte {
	t.Helper()
	commands, err := os.ReadFile(script)
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(dir, "readings")
	server.Stdin = bytes.NewReader(bytes.ReplaceAll(commands, []byte("OUT"), []byte(file)))
	asNobody(t, server)
	out, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// checkReadings decodes each line as a record.
func checkReadings(t *testing.T, lines []byte) {
	t.Helper()
	s := &schema.Schema{Version: 1, Key: []int{0}, Buckets: 1, Columns: []schema.Column{
		{ID: 1, Name: "c", Type: schema.Type{Kind: schema.Timestamp}}, {ID: 2, Name: "us", Type: schema.Type{Kind: schema.Int64}},
	}}
	forms := map[string]int{}
	for line := range bytes.Lines(lines) {
		var r reading
		if err := json.Unmarshal(line, &r); err != nil {
			t.Fatalf("%q: %v", line, err)
		}
		o := decode.Options{Schema: s, TimeZone: r.Zone}
		if r.Unit != "" {
			var err error
			if o.TimestampUnit, err = decode.ParseUnit(r.Unit); err != nil {
				t.Fatal(err)
			}
		}
		d, err := New(o)
		if err != nil {
			t.Fatal(err)
		}
		rows := batch.NewBuilder(s.Columns, 1)
		if _, err := decode.Decode(d, &decode.Record{Value: line}, rows); err != nil {
			t.Errorf("%s is a bad record: %v", bytes.TrimSpace(line), err)
			continue
		}
		c, us := rows.Columns[0].View(), rows.Columns[1].View()
		if got, want := c.Value(0).Int, us.Value(0).Int; got != want {
			t.Errorf("%s: got %d", bytes.TrimSpace(line), got)
		}
		forms[r.Form]++
	}
	if len(forms) < 3 {
		t.Errorf("got %d forms", len(forms))
	}
	t.Log(strings.ReplaceAll(fmt.Sprint(forms), "map", ""))
}
