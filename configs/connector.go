package configs

// Parsing of a connector: its topics, policies, field paths and added columns.

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"nyala/store/schema"
)

const headerPrefix, timePrefix = "headers.", "time."

// readConnectors reads the connectors section.
func (r *reader) readConnectors(top *section, known tables) []Connector {
	items, _ := top.elements("connectors")
	if len(items) > 0 && !r.hasKafka {
		p := problem{"kafka is missing, but connectors need it", "add kafka: {brokers: [host:9092]}"}
		if r.submitted {
			p.hint += " to the nodes' files, and restart them"
		}
		top.fault(top.node("connectors").at, "", p)
	}
	var read []Connector
	names, groups := map[string]int{}, map[string]*Connector{}
	var all []*connectorSettings
	for i, n := range items {
		label := "connector " + peek(n, "name", fmt.Sprintf("number %d", i+1))
		for _, c := range r.readShares(r.section(n, "connectors[]", label, top.at), known, items) {
			c.number = i + 1
			all = append(all, c)
		}
	}
	for _, c := range all {
		read = append(read, c.Connector)
		if !c.name.ok {
			continue
		}
		if line, duplicate := names[c.Name]; duplicate {
			r.fault(c.name.at, fmt.Sprintf("connector number %d", c.number), problem{
				fmt.Sprintf("name: %q is already the name of a connector, on line %d", c.Name, line), ""})
			continue
		}
		names[c.Name] = c.name.at.line
		if first := groups[c.ConsumerGroup]; first != nil && c.group.ok {
			r.fault(c.group.at, c.object("consumer_group"), problem{
				fmt.Sprintf("%q is already the group of connector %s", c.ConsumerGroup, first.Name), "each connector needs its own group"})
			continue
		}
		groups[c.ConsumerGroup] = &c.Connector
	}
	r.reportIdle(known, all)
	return read
}

// connectorSettings is a connector that is being parsed.
type connectorSettings struct {
	*section
	Connector
	number      int // 1-based position in the file
	name, group setting[string]
	table       *tableSettings   // nil when it is unknown
	fields      map[string]Field // Fields by column
	creates     bool             // it was expanded from a connector with create_tables
}

func (c *connectorSettings) read(known tables) {
	s, faults := c.section, len(c.faults)
	c.name = required(s, "name", "it identifies the connector in status and logs", parseGroupName)
	c.Name = c.name.value
	c.readTopics()
	c.group = optional(s, "consumer_group", defaultGroupPrefix+c.Name, parseGroupName)
	if !c.group.given {
		c.group.ok, c.group.at = c.name.ok, c.name.at
	}
	c.ConsumerGroup = c.group.value
	c.readTableName(known)
	c.readKeys()
	c.checkTranslated()
	c.checkDeadLetterTopic()
	c.readFields()
	c.checkDebezium()
	c.readAdd()
	c.readConstants()
	c.checkTimes()
	c.checkRescue()
	c.readDropFields()
	c.readHashColumns()
	c.checkKeyFormat()
	c.checkRows()
	c.checkEnvelope()
	c.checkMerge()
	c.checkVersions()
	c.checkCells()
	c.checkDecoding(len(c.faults) == faults)
}

// readKeys reads the format, and then each key that depends on no other.
func (c *connectorSettings) readKeys() {
	format := optional(c.section, "format", defaultFormat, choice(formats...))
	c.Format = format.value
	for _, k := range c.keySpecs() {
		switch {
		case k.formats != nil && !format.ok:
		case k.formats != nil && !slices.Contains(k.formats, c.Format):
			c.notOfFormat(k.name)
		case k.read != nil:
			k.read(c.section)
		}
	}
	c.checkSchemas()
}

func (c *connectorSettings) readTopics() {
	topics, ok := list(c.section, "topics", parseTopic)
	c.Topics = values(topics)
	pattern := optional(c.section, "topics_regex", "", parsePattern)
	c.TopicsRegex = pattern.value
	if whole := WholePattern(pattern.value); pattern.ok && pattern.given && whole != pattern.value {
		c.doubt(pattern.at, c.object("topics_regex"), problem{
			fmt.Sprintf("%s matches anywhere in a topic's name, unlike the topics.regex of Kafka Connect", quote(pattern.value)),
			fmt.Sprintf("%s matches only complete names", quote(whole))})
	}
	switch n := c.node("topics"); {
	case n != nil && pattern.given:
		c.fault(pattern.at, c.label, problem{"got both topics and topics_regex, want one of them", ""})
	case n == nil && !pattern.given:
		c.missing("topics", "list the topics to read, or set topics_regex")
	case ok && len(topics) == 0:
		c.fault(n.at, c.object("topics"), problem{"got no topic, want at least one", ""})
	}
}

// WholePattern anchors a pattern so that it matches only complete names. A topics_regex matches
// anywhere in a name, unlike the topics.regex of Kafka Connect.
func WholePattern(pattern string) string {
	if strings.HasPrefix(pattern, "^") && strings.HasSuffix(pattern, "$") && !strings.Contains(pattern, "|") {
		return pattern
	}
	if strings.HasPrefix(pattern, "^(") && strings.HasSuffix(pattern, ")$") {
		return pattern
	}
	return "^(" + strings.TrimSuffix(strings.TrimPrefix(pattern, "^"), "$") + ")$"
}

func parsePattern(v value) (string, error) {
	text, err := parseText(v)
	if err != nil {
		return "", err
	}
	if _, err := regexp.Compile(text); err != nil {
		return "", problem{got(v, "a regular expression").message, strings.TrimPrefix(err.Error(), "error parsing regexp: ")}
	}
	return text, nil
}

func (c *connectorSettings) readTableName(known tables) {
	if n := c.node("table"); n != nil && n.kind == kindMapping && len(n.entries) == 1 && n.entries[0].key.text == "topic" {
		c.fault(n.at, c.object("table"), problem{"YAML reads " + byTopic + " as a mapping", "put it in quotes: " + quote(byTopic)})
		return
	}
	found := required(c.section, "table", "name the table to write to", anyText)
	if c.table != nil { // a connector that byTopic expanded to
		c.Table = c.table.Name
		return
	}
	c.Table = found.value
	if !found.ok || c.Table == byTopic {
		return
	}
	c.table = known.byName[found.value]
	if c.table == nil && known.whole {
		hint := suggestOrList(found.value, "the tables", known.names)
		if len(known.names) == 0 {
			hint = "the file has no tables"
		} else if strings.Contains(found.value, "{") {
			hint = quote(byTopic) + " is the only placeholder, and must be the entire value"
		}
		if c.submitted && len(known.names) == 0 {
			hint += ": pass --add to keep the cluster's"
		}
		c.fault(found.at, c.object("table"), problem{"there is no table " + quote(found.value), hint})
	}
}

func parseStartFrom(v value) (StartFrom, error) {
	if v.text == string(StartEarliest) || v.text == string(StartLatest) {
		return StartFrom{At: StartPosition(v.text)}, nil
	}
	want := "earliest, latest or a time in RFC 3339 such as 2026-01-31T12:00:00Z"
	p := got(v, want)
	if at, err := parseTime(v, want); err == nil {
		return StartFrom{At: StartAtTime, Time: at}, nil
	}
	p.hint = cmp.Or(suggest(v.text, []string{string(StartEarliest), string(StartLatest)}), withoutZone(v.text))
	return StartFrom{}, p
}

func (c *connectorSettings) checkDeadLetterTopic() {
	topic := c.DeadLetterTopic
	if topic == "" {
		return
	}
	pattern, err := regexp.Compile(c.TopicsRegex)
	if slices.Contains(c.Topics, topic) || c.TopicsRegex != "" && err == nil && pattern.MatchString(topic) {
		c.fault(c.node("dead_letter_topic").at, c.object("dead_letter_topic"),
			problem{fmt.Sprintf("the connector itself reads %q", topic), "dead letters would loop forever"})
	}
}

func (c *connectorSettings) readFields() {
	c.fields = map[string]Field{}
	for _, e := range c.byColumn("fields") {
		var column *columnSettings
		f, ok := c.readField(e)
		if c.table != nil {
			column = c.table.column(f.Column, e.key.at, c.object("fields"))
		}
		if ok && (c.table == nil || column != nil) {
			c.Fields, c.fields[f.Column] = append(c.Fields, f), f
		}
	}
}

// readField reads the source of a column's value: either a path, or a mapping with a path, a time
// unit and a zone.
func (c *connectorSettings) readField(e entry) (f Field, ok bool) {
	f.Column = e.key.text
	object := fmt.Sprintf("%s of %s", c.object("fields"), f.Column)
	if e.value.kind != kindMapping {
		v, ok := c.scalar(e.value, object, "a single value", false)
		if ok {
			f.Path, ok = parseValue(c.reader, v, object, c.parseFieldPath)
		}
		if message := doubtfulPath(f.Path); ok && message != "" {
			c.doubt(v.at, object, problem{message, ""})
		}
		return f, ok
	}
	s := c.reader.section(e.value, "connectors[].fields.COLUMN", object, e.value.at)
	path := optional(s, "path", f.Column, c.parseFieldPath)
	unit := optional(s, "unit", "", choice(timestampUnits...))
	zone := optional(s, "zone", "", parseZone)
	c.timestampOnly(s, f.Column, "unit", "zone")
	f.Path, f.Unit, f.Zone = path.value, unit.value, zone.value
	if message := doubtfulPath(f.Path); path.given && path.ok && message != "" {
		c.doubt(path.at, s.object("path"), problem{message, ""})
	}
	return f, path.ok && unit.ok && zone.ok
}

// timestampOnly reports timestamp-only keys that are set for a column of another type.
func (c *connectorSettings) timestampOnly(s *section, column string, keys ...string) {
	if c.table == nil || c.table.columns[column] == nil {
		return
	}
	kind := c.table.columns[column].Type
	for _, key := range keys {
		if n := s.node(key); n != nil && kind.Kind != "" && !c.table.columns[column].holds(schema.Timestamp) {
			s.fault(n.at, s.object(key), problem{fmt.Sprintf("column %s is of type %s, but only a timestamp has a %s", column, kind, key),
				"remove it"})
		}
	}
}

// addTypes lists the column types that each part of a record fits. Keys and headers are text, which
// may fit any type.
var addTypes = map[AddFrom][]schema.Kind{
	AddTopic:     {schema.String},
	AddType:      {schema.String},
	AddPartition: {schema.Int32, schema.Int64},
	AddOffset:    {schema.Int64},
	AddIndex:     {schema.Int32, schema.Int64},
	AddTimestamp: {schema.Timestamp, schema.Int64},
	AddTime:      {schema.Timestamp},
}

func (c *connectorSettings) readAdd() {
	for _, p := range c.pairs("add") {
		add, ok := parseValue(c.reader, p.value, p.object, parseAdd)
		add.Column = p.name
		if add.From == AddType && c.Format != FormatAvro && c.Format != FormatProtobuf {
			c.fault(p.at, c.object("add"), problem{fmt.Sprintf("the format %s has no type names, want avro or protobuf", c.Format),
				"fill the column from a field or a header"})
		}
		if c.table != nil {
			column := c.table.column(p.name, p.at, c.object("add"))
			if column == nil || !ok {
				continue
			}
			kinds := addTypes[add.From]
			if len(kinds) > 0 && column.Type.Kind != "" && !slices.Contains(kinds, column.Type.kind()) {
				var names []string
				for _, kind := range kinds {
					names = append(names, kind.String())
				}
				c.fault(p.at, c.object("add"), problem{fmt.Sprintf("column %s is of type %s, but the %s needs %s",
					p.name, column.Type, add.From, enumerate(names, "or")), ""})
			}
		}
		if _, both := c.fields[p.name]; both {
			c.fault(p.at, c.object("add"), problem{fmt.Sprintf("column %s is already in fields", p.name),
				"a column can have only one source"})
		}
		if ok {
			c.Add = append(c.Add, add)
		}
	}
}

// checkTimes must run after the fields and the added and constant columns are read.
func (c *connectorSettings) checkTimes() {
	for _, a := range c.Add {
		if a.From != AddTime {
			continue
		}
		at := c.node("add").at
		source := c.column(a.Header, at, "add")
		if _, path := c.filledBy(a.Header); source != nil && (path == nil || source.Type.kind() != schema.Timestamp) {
			c.fault(at, c.object("add"), problem{fmt.Sprintf("%s needs a timestamp column that reads a field of the record", a), ""})
		}
	}
}

func parseAdd(v value) (Add, error) {
	sources := []AddFrom{AddTopic, AddPartition, AddOffset, AddTimestamp, AddKey, AddType, AddIndex}
	if slices.Contains(sources, AddFrom(v.text)) {
		return Add{From: AddFrom(v.text)}, nil
	}
	if header, found := strings.CutPrefix(v.text, headerPrefix); found && header != "" {
		if err := checkUnquoted(header); err != nil && !v.quoted {
			return Add{}, err
		}
		return Add{From: AddHeader, Header: header}, nil
	}
	if column, found := strings.CutPrefix(v.text, timePrefix); found && column != "" {
		return Add{From: AddTime, Header: column}, nil
	}
	names := []string{"topic", "partition", "offset", "timestamp", "key", "type", "index", headerPrefix + "NAME", timePrefix + "COLUMN"}
	return Add{}, problem{got(v, enumerate(names, "or")).message, suggest(v.text, names)}
}
