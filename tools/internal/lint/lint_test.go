package main

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"
)

// fixture is a module in which each line that a check must report ends with "// want CHECK".
var fixture = map[string]string{
	"go.mod":       "module nyala\ngo 1.26\n",
	"configs/a.go": "package configs\ntype Format string",
	"ingest/decode/a.go": `package decode
import ("strings"; "nyala/configs")
type Options struct{ Format string }
func f(o Options, f, g configs.Format) {
	_ = o.Format == "csv" // want formats
	_ = strings.HasSuffix(string(f), "avro") // want formats
	switch f { case "raw": } // want formats
	_ = f == g || f == ""
}`,
	"store/schema/a.go": `package schema
type Kind uint8
const Old, New Kind = 1, 2
func f(k Kind) {
	switch k { case Old: } // want kinds
	switch k { case Old: default: } // want kinds
	switch k { case Old, New: }
	//nyala:allow kinds a reason
	switch k { case Old: }
	//nyala:allow kinds
	switch k { case Old: } // want kinds
	_ = k //nyala:allow kinds needless // want kinds
}`,
	"internal/codes/released.go": `package codes
import "strings"
func f(err error) bool { return strings.Contains(err.Error(), "two words") }`,
	"connector/a.go": `package connector
import ("fmt"; "regexp"; "slices"; "strings")
func f(err error, s struct{ Warnings []string }, name string, pattern *regexp.Regexp) {
	_ = strings.Contains(err.Error(), "clock") // want prose
	_ = err.Error() == "stopped" // want prose
	_ = pattern.MatchString(fmt.Sprint(err)) // want prose
	_ = strings.HasPrefix(name, "has no leader") // want prose
	_ = slices.ContainsFunc(s.Warnings, func(w string) bool { return strings.Contains(w, name) }) // want prose
	for _, w := range s.Warnings {
		line, _, _ := strings.Cut(w, "\n")
		fmt.Sscanf(line, "row %d", new(int)) // want prose
	}
	_ = strings.HasPrefix(name, "nyala.")
}`,
	"raftlog/a.go": `package raftlog
import ("context"; "slices")
func checkName() error { return nil }
func checkpoint() error { return nil }
func f(ctx context.Context, a, b bool, send func(context.Context) bool) {
	_ = a && checkpoint() != nil // want conditions
	_ = a || b && !send(ctx) // want conditions
	_ = a || ctx.Err() != nil || checkName() != nil
	_ = a && slices.ContainsFunc([]int{}, func(int) bool { return send(ctx) })
	if err := checkpoint(); err != nil || a {}
	_ = a && b && a && !(b || a || b) // want conditions
	_ = a && b && a && !(b || a)
	_ = a && b && a && b && a && b
}`,
	"connector/catalog/a.go": `package catalog
import ("maps"; "slices")
type Catalog struct{ command interface{ apply() }; hook func() }
type drop map[int]int
var m drop
var table = []func(){func() { for range m {} }} // want order
func New() *Catalog { return &Catalog{hook: func() { for range m {} }} } // want order
func (c *Catalog) Apply() { c.command.apply(); c.hook(); table[0]() }
func (c *Catalog) Restore() { for range maps.All(m) {} } // want order
func (c *Catalog) Status() { for range m {} }
func odd(k, _ int) bool { k %= 2; return k == 1 }
func count(k int) bool { m[0]++; return true }
func (d drop) apply() {
	_ = slices.Collect(maps.Values(d)) // want order
	last := len(slices.Sorted(maps.Keys(d)))
	maps.DeleteFunc(d, odd)
	maps.DeleteFunc(d, func(k, _ int) bool { return k > last })
	maps.DeleteFunc(d, func(k, _ int) bool { last = k; return true }) // want order
	maps.DeleteFunc(d, func(k, _ int) bool { return count(k) }) // want order
}`,
	"store/a.go": `package store
import "nyala/store/batch"
type Tablet struct{}
func (t *Tablet) Apply() { batch.Merge(map[string]int{}) }
func (t *Tablet) Restore() {}`,
	"store/batch/a.go": `package batch
func Merge[M ~map[string]int](m M) { for range m {} } // want order`,
}

func TestEachCheckReportsExactlyItsViolations(t *testing.T) {
	root, files := t.TempDir(), fstest.MapFS{}
	want := map[string]bool{}
	for name, text := range fixture {
		files[name] = &fstest.MapFile{Data: []byte(text)}
		for i, line := range strings.Split(text, "\n") {
			if _, check, ok := strings.Cut(line, "// want "); ok {
				want[site{name, i + 1, check}.String()] = true
			}
		}
	}
	if err := os.CopyFS(root, files); err != nil {
		t.Fatal(err)
	}
	p, err := load(root)
	if err != nil {
		t.Fatal(err)
	}
	for _, finding := range lint(p) {
		at := strings.Join(strings.Split(finding, ": ")[:2], ": ")
		if !want[at] {
			t.Errorf("unexpected: %s", finding)
		}
		delete(want, at)
	}
	for at := range want {
		t.Errorf("not reported: %s", at)
	}
}
