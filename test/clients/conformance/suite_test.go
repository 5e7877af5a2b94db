//go:build external

package conformance

import (
	"bytes"
	"encoding/json"
	"flag"
	"os"
	"slices"
	"sync"
	"testing"

	"github.com/goccy/go-yaml"

	"nyala/test/clients/internal/driver"
	"nyala/test/internal/rig"
)

var workers = flag.Int("workers", 48, "the number of concurrent cases")

// suite is what the cases of one driver share.
type suite struct {
	language string
	driver   *driver.Driver
	node     *node
	proxy    *proxy
}

func TestConformance(t *testing.T) {
	commands := driver.Build(t)
	types := readData[[]columnType](t, "testdata/values.yaml")
	n := startNode(t, valueTables(types))
	p := startProxy(t, n)
	for _, language := range driver.Languages() {
		t.Run(language, func(t *testing.T) {
			s := &suite{language, driver.Start(t, commands[language]), n, p}
			t.Run("values", func(t *testing.T) { s.checkValues(t, types) })
			t.Run("scenarios", s.checkScenarios)
			t.Run("faults", s.checkFaults)
			if s.logged(t, token) {
				t.Error("the client has logged its token")
			}
		})
	}
}

// selected reports whether data applies to this driver. What holds for python holds for asyncio.
func (s *suite) selected(only []string) bool {
	return only == nil || slices.Contains(only, s.language) || s.language == "asyncio" && slices.Contains(only, "python")
}

func (s *suite) logged(t *testing.T, text string) bool {
	log, err := os.ReadFile(s.driver.Log)
	rig.Check(t, err)
	return bytes.Contains(log, []byte(text))
}

// group runs subtests concurrently. t.Parallel would allow one for each core, but most of them wait.
type group struct {
	sync.WaitGroup
	t     *testing.T
	slots chan struct{}
}

func newGroup(t *testing.T) *group { return &group{t: t, slots: make(chan struct{}, *workers)} }

func (g *group) run(name string, test func(*testing.T)) {
	g.slots <- struct{}{}
	g.Go(func() {
		defer func() { <-g.slots }()
		g.t.Run(name, test)
	})
}

func readData[T any](t *testing.T, name string) T {
	text, err := os.ReadFile(name)
	rig.Check(t, err)
	var data any
	rig.Check(t, yaml.Unmarshal(text, &data))
	return decode[T](t, encode(data))
}

// decode parses JSON with exact numbers. It rejects unknown fields, so that no check is misspelled.
func decode[T any](t *testing.T, text []byte) (value T) {
	t.Helper()
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&value); err != nil {
		t.Fatalf("%v in %.300s", err, text)
	}
	return value
}

func encode(value any) []byte {
	text, err := json.Marshal(value)
	if err != nil {
		panic(err)
	}
	return text
}
