package configs

// The destinations to which a node exports when the export is not in its own file.

import (
	"fmt"
	"slices"
	"strings"

	"nyala/configs/internal/yamldoc"
)

// Destination is a prefix below which a stored definition may export or keep cold ranges, and how
// to connect to it.
type Destination struct {
	To string // as Export.To
	S3 S3

	Catalog Catalog // for the exports below To
	HDFS    HDFS
}

// OnThisMachine returns To and S3, with a leading ~ or $NAME in paths expanded as in a shell.
func (d Destination) OnThisMachine(env func(string) (string, bool)) (location string, s3 S3, err error) {
	s3 = d.S3
	if s3.CredentialsFile, err = expandPath(s3.CredentialsFile, env); err == nil {
		location, err = expandPath(d.To, env)
	}
	return location, s3, err
}

// DestinationOf returns the S3 settings that this file has for an export of a stored definition. ok
// is false unless the file has an export to the same location, or the location is below one of
// node.destinations. Without that key, the file's own exports are the destinations.
func (c *Config) DestinationOf(e Export) (s3 S3, ok bool) { return c.DestinationAt(e.Location()) }

// DestinationAt is DestinationOf for any location. The file's backups count like its exports.
func (c *Config) DestinationAt(location string) (s3 S3, ok bool) {
	allowed := c.Destinations
	for _, own := range c.Backups {
		if own.To == location {
			return own.S3, true
		}
		if c.Destinations == nil {
			allowed = append(allowed, Destination{To: own.To, S3: own.S3})
		}
	}
	for _, own := range c.Exports {
		if own.Location() == location {
			return own.S3, true
		}
		if c.Destinations == nil {
			allowed = append(allowed, Destination{To: own.To, S3: own.S3})
		}
	}
	d, ok := innermostDestination(allowed, location)
	return d.S3, ok
}

// innermostDestination returns the longest of the destinations that location is at or below.
func innermostDestination(allowed []Destination, location string) (found Destination, ok bool) {
	for _, d := range allowed {
		rest, below := strings.CutPrefix(location+"/", strings.TrimSuffix(d.To, "/")+"/")
		if below && !leavesDirectory(rest) && len(d.To) > len(found.To) {
			found = d
		}
	}
	return found, found.To != ""
}

// leavesDirectory reports whether a path has the element "..".
func leavesDirectory(path string) bool {
	return slices.Contains(strings.FieldsFunc(path, func(r rune) bool { return r == '/' || r == '\\' }), "..")
}

// readDestinations reads node.destinations. An element is a prefix, or a mapping with its settings.
func (s *section) readDestinations() []Destination {
	items, ok := s.Elements("destinations")
	if !ok {
		return nil
	}
	read := []Destination{}
	for i, n := range items {
		if n.Kind != yamldoc.KindMapping {
			n = &yamldoc.Node{Kind: yamldoc.KindMapping, At: n.At,
				Entries: []yamldoc.Entry{{Key: &yamldoc.Node{Text: "to", At: n.At}, Value: n}}}
		}
		d := s.section(n, "node.destinations[]", fmt.Sprintf("destination number %d", i+1), s.At)
		to, s3 := yamldoc.Required(d.Section, "to", specifyDestination, parseDestination), d.readS3()
		if to.OK && !strings.HasPrefix(to.Value, "s3://") && s3 != (S3{}) {
			d.Report(to.At, d.Object("to"), s3OutsideBucket(to.Value))
		}
		read = append(read, Destination{to.Value, s3, d.readCatalog(), d.readHDFS(to)})
	}
	return read
}

func (p *printer) destinations(list []Destination) {
	var each []string
	for _, d := range list {
		each = append(each, flowMapping(slices.Concat(textPairs("to", d.To), d.S3.pairs(), d.HDFS.pairs(), d.Catalog.pairs())...))
	}
	if list != nil {
		p.line(1, "destinations: ["+strings.Join(each, ", ")+"]")
	}
}
