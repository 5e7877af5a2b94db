// Package folderpath parses the path of an export with format: parquet, such as
// dt={yyyy}-{MM}-{dd}/hr={HH}, and names the folder of a time.
//
// A valid path cannot lead out of its destination, needs no escaping in a URL or in SQL, and gives
// each period a folder of its own. The package has no goroutines and no locks.
package folderpath

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Unit is the length of the period that one folder has.
type Unit int

// The units, from the longest to the shortest.
const (
	Month Unit = iota + 1
	Day
	Hour
)

func (u Unit) String() string { return [...]string{Month: "month", Day: "day", Hour: "hour"}[u] }

// Placeholders are ordered from the year to the hour, so a path of unit u has those up to index u.
var Placeholders = []string{"{yyyy}", "{MM}", "{dd}", "{HH}"}

// Padded replaces the placeholders without a leading zero, {M}, {d} and {H}, by those with one.
var Padded = strings.NewReplacer("{M}", "{MM}", "{d}", "{dd}", "{H}", "{HH}").Replace

// lengthMax leaves room for a destination and a file name within S3's keys of 1,024 bytes.
const lengthMax = 200

var (
	inBraces = regexp.MustCompile(`\{[^{}]*\}`)
	unsafe   = regexp.MustCompile(`[^A-Za-z0-9_=./-]`)
	// runTogether matches a number of varying length that is next to another, as in {M}{d}.
	runTogether = regexp.MustCompile(`\{[MdH]\}[0-9{]|[0-9}]\{[MdH]\}`)
)

// Template is a valid path.
type Template struct {
	text string
	unit Unit
}

// Parse checks a path. It ignores a slash at the end.
func Parse(text string) (Template, error) {
	text = strings.TrimSuffix(strings.TrimSpace(text), "/")
	if len(text) > lengthMax {
		return Template{}, fmt.Errorf("got %d bytes, want at most %d", len(text), lengthMax)
	}

	unit, err := unitOf(Padded(text))
	if err != nil {
		return Template{}, err
	}
	if runTogether.MatchString(text) {
		return Template{}, errors.New("{M}, {d} and {H} must not touch another number, because two periods could then share a folder")
	}

	t := Template{text: text, unit: unit}
	if err := checkFolders(t.Folder(time.Time{})); err != nil {
		return Template{}, err
	}
	if err := t.checkPartitions(); err != nil {
		return Template{}, err
	}
	return t, nil
}

// unitOf returns the unit of the finest placeholder. All coarser ones must be there too, or else two
// periods would share a folder.
func unitOf(text string) (Unit, error) {
	unit := Month
	for _, found := range inBraces.FindAllString(text, -1) {
		i := slices.Index(Placeholders, found)
		if i < 0 {
			return 0, fmt.Errorf("got the placeholder %q, want {yyyy}, {MM} (the month), {dd}, {HH}, {M}, {d} or {H}", found)
		}
		unit = max(unit, Unit(i))
	}

	for _, needed := range Placeholders[:unit+1] {
		if !strings.Contains(text, needed) {
			return 0, fmt.Errorf("it has no %s, so several periods would share a folder", needed)
		}
	}
	return unit, nil
}

// checkFolders checks a path whose placeholders have been replaced.
func checkFolders(path string) error {
	if found := unsafe.FindString(path); found != "" {
		return fmt.Errorf("got the character %q, want only ASCII letters, digits, placeholders and _ - . = /", found)
	}

	for name := range strings.SplitSeq(path, "/") {
		switch {
		case name == "":
			return errors.New("it starts with a slash or has two in a row, but it must be relative to the destination")
		case name[0] == '.' || name[0] == '_':
			return fmt.Errorf("a folder's name starts with %q, which makes readers skip it or leads out of the destination", name[:1])
		}
	}
	return nil
}

// checkPartitions rejects the folders that engines would take for partitions, but could not read.
func (t Template) checkPartitions() error {
	var keys []string
	for _, p := range t.Partitions() {
		key := strings.ToLower(p.Key)
		switch {
		case key == "" || p.Value == "" || strings.Contains(p.Value, "="):
			return fmt.Errorf("got the folder %q, want NAME=VALUE", p.Key+"="+p.Value)
		case inBraces.MatchString(key):
			return fmt.Errorf("got the folder %q, want its placeholders after the =", p.Key+"="+p.Value)
		case slices.Contains(keys, key):
			return fmt.Errorf("it names the partition %s twice", p.Key)
		}
		keys = append(keys, key)
	}
	return nil
}

// String returns the path, which Parse accepts.
func (t Template) String() string { return t.text }

// Unit returns the period of one folder.
func (t Template) Unit() Unit { return t.unit }

// Folder returns the folder for what the clock shows at a time, in that time's own zone.
func (t Template) Folder(at time.Time) string { return Fill(t.text, at) }

// Fill replaces the placeholders in a part of a path.
func Fill(text string, at time.Time) string {
	return strings.NewReplacer(
		"{yyyy}", at.Format("2006"), "{MM}", at.Format("01"), "{dd}", at.Format("02"), "{HH}", at.Format("15"),
		"{M}", at.Format("1"), "{d}", at.Format("2"), "{H}", strconv.Itoa(at.Hour()),
	).Replace(text)
}

// Partition is a folder of the form KEY=VALUE, which engines read as a column. Value may have
// placeholders.
type Partition struct{ Key, Value string }

// Partitions lists such folders, from the outermost.
func (t Template) Partitions() (list []Partition) {
	for name := range strings.SplitSeq(t.text, "/") {
		if key, value, found := strings.Cut(name, "="); found {
			list = append(list, Partition{key, value})
		}
	}
	return list
}
