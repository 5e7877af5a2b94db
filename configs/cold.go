package configs

// A range's cold key, which moves the files of old ranges to object storage.

import (
	"path"
	"path/filepath"
	"strings"
	"time"

	"nyala/configs/internal/yamldoc"
	"nyala/store/schema"
)

// Cold says when the files of a table's old ranges leave the local disks, and where they go. The
// zero value means that the key is omitted.
type Cold struct {
	After time.Duration // how long after its end a range moves
	To    string        // s3://BUCKET/PREFIX, or the absolute path of a directory that all nodes share
	Grace time.Duration // how long a tablet sleeps before its later files move, and its unused objects are deleted
	None  bool          // cold: none, which brings the files back; the other fields are then zero
}

const (
	coldSection      = "tables[].range.cold"
	defaultColdGrace = 24 * time.Hour
	minColdAfter     = time.Minute
	minColdGrace     = time.Minute
)

// ColdDestination returns the longest entry of node.destinations that location is at or below. The
// file's exports and backups do not count, because a node must still reach the objects after the
// definition has stopped naming them.
func (c *Config) ColdDestination(location string) (Destination, bool) {
	return innermostDestination(c.Destinations, location)
}

// readCold reads a range's cold key. retain is in the unit of the range column, and 0 means forever.
func (s *section) readCold(kind schema.Kind, retain int64) Cold {
	n := s.Node("cold")
	if n == nil {
		return Cold{}
	}
	if !isTime(kind) {
		s.needsTimeRange(kind, "cold")
		return Cold{}
	}
	if n.Kind != yamldoc.KindMapping {
		return Cold{None: yamldoc.Optional(s.Section, "cold", false, parseColdNone).Value}
	}
	c := s.section(n, coldSection, s.Object("cold"), s.At)
	after := yamldoc.Required(c.Section, "after", "set how long after its end a range moves, such as after: 7d",
		parseDurationFrom(minColdAfter))
	to := yamldoc.Required(c.Section, "to", "specify s3://BUCKET/PREFIX, or a directory that all nodes share", parseColdDestination)
	grace := yamldoc.Optional(c.Section, "grace", defaultColdGrace, parseDurationFrom(minColdGrace))
	retainMicros := retain
	if kind == schema.Date {
		retainMicros *= microsPerDay
	}
	if after.OK && retain > 0 && after.Value.Microseconds() >= retainMicros {
		c.Report(after.At, c.Object("after"),
			yamldoc.Problemf("has no effect: retain drops a range %s after its end, so it never moves", formatRetain(retain, kind)).
				WithHint("make after shorter than retain"))
	}
	return Cold{After: after.Value, To: to.Value, Grace: grace.Value}
}

func parseColdNone(v yamldoc.Value) (bool, error) {
	if v.Text != "none" {
		return false, yamldoc.Got(v, wants[coldSection])
	}
	return true, nil
}

// parseColdDestination accepts only a location that means the same on every node, because the
// cluster stores it.
func parseColdDestination(v yamldoc.Value) (string, error) {
	to, err := parseDestination(v)
	if err != nil || strings.HasPrefix(to, "s3://") {
		return to, err
	}
	if IsHDFS(to) {
		return "", yamldoc.Got(v, "s3://BUCKET/PREFIX or an absolute path").
			WithHint("HDFS can store exports and backups, but no cold ranges")
	}
	if !strings.HasPrefix(to, "/") && !filepath.IsAbs(to) {
		return "", yamldoc.Got(v, "s3://BUCKET/PREFIX or an absolute path").
			WithHint("all nodes use this directory, so it cannot depend on a node's working directory, ~ or $NAME")
	}
	if leavesDirectory(to) {
		return "", yamldoc.Got(v, "a path without ..")
	}
	return path.Clean(to), nil // two spellings would be two destinations, whose claims contradict each other
}

// checkColdDestinations reports the tables of a node's own file whose cold.to the node may not use.
func (r *reader) checkColdDestinations(root *yamldoc.Node, c *Config) {
	for _, t := range c.Tables {
		if t.Range == nil || t.Range.Cold.To == "" {
			continue
		}
		to := t.Range.Cold.To
		if _, ok := c.ColdDestination(to); !ok {
			r.Report(r.locate(root, []string{"tables", t.Name, "range", "cold", "to"}), "table "+t.Name+": range: cold: to",
				yamldoc.Problemf("%s is not below any of node.destinations", yamldoc.Quote(to)).WithHint(c.coldDestinationHint(to)))
		}
	}
}

// coldDestinationHint shows what to add to the file. A new node.destinations replaces its default,
// so the hint keeps the locations of the file's exports and backups.
func (c *Config) coldDestinationHint(to string) string {
	if c.Destinations != nil {
		return "add " + scalarText(to) + " to that list in every node's file"
	}
	all := []Destination{{To: to}}
	add := func(d Destination) {
		if _, covered := innermostDestination(all, d.To); !covered {
			all = append(all, d)
		}
	}
	for _, e := range c.Exports {
		add(Destination{To: e.To, S3: e.S3})
	}
	for _, b := range c.Backups {
		add(Destination{To: b.To, S3: b.S3})
	}
	var p printer
	p.destinations(all)
	return "add node: {" + strings.TrimSpace(p.String()) + "} to every node's file"
}

// pairs returns nothing if the key is omitted, so that the text of other tables stays as released.
func (c Cold) pairs() []string {
	switch {
	case c.None:
		return []string{"cold", "none"}
	case c == Cold{}:
		return nil
	}
	return []string{"cold", flowMapping("after", formatDuration(c.After), "to", scalarText(c.To), "grace", formatDuration(c.Grace))}
}
