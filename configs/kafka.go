package configs

// Parsing of the kafka section, and reading of the files that it names.

import (
	"slices"
	"strings"

	"nyala/configs/internal/yamldoc"
)

// readKafka reads the kafka section. It returns nil if there is none.
func (r *reader) readKafka(top *section) *Kafka {
	n := top.Node("kafka")
	if n == nil {
		return nil
	}
	s := r.section(n, "kafka", "kafka", top.At)
	k := &Kafka{Brokers: s.readBrokers(), TLS: r.readTLS(s), SASL: r.readSASL(s), SchemaRegistry: r.readRegistry(s)}
	if r.onDisk && refersToFiles(n) {
		k.origin = &kafkaOrigin{r.Source, n}
	}
	return k
}

// readBrokers reads the broker addresses. An element expanded from a reference may contain several.
func (s *section) readBrokers() []string {
	items, ok := s.Elements("brokers")
	if s.Node("brokers") == nil {
		s.ReportMissing("brokers", "list at least one, such as [kafka-1:9092]")
	} else if ok && len(items) == 0 {
		s.Report(s.Node("brokers").At, s.Object("brokers"), yamldoc.Problem{Message: "got no broker, want at least one"})
	}
	var brokers []string
	lines := map[string]int{}
	for _, n := range items {
		v, ok := s.Scalar(n, s.Object("brokers"), "host:port", false)
		if !ok {
			continue
		}
		parts := []string{v.Text}
		if v.From != "" {
			parts = strings.Split(v.Text, ",")
		}
		for _, part := range parts {
			one := v
			one.Text = part
			if v.From != "" {
				one.Text = strings.TrimSpace(part)
			}
			address, ok := yamldoc.ParseValue(s.Reader, one, s.Object("brokers"), parseBroker)
			if line, duplicate := lines[address]; ok && duplicate {
				s.Report(n.At, s.Object("brokers"), yamldoc.Problemf("%q is given twice%s", address, yamldoc.FirstOnLine(line, n.At)))
			} else if ok {
				lines[address] = n.At.Line
				brokers = append(brokers, address)
			}
		}
	}
	return brokers
}

// readFile reads the file that a key names. ok is false if no file was read.
func (s *section) readFile(key string) (name yamldoc.Setting[string], content string, ok bool) {
	return s.readFileWith(key, s.Resolver.File)
}

func (s *section) readFileWith(key string, read func(string) (string, error)) (name yamldoc.Setting[string], content string, ok bool) {
	name = yamldoc.Optional(s.Section, key, "", parseText)
	if !name.Present || !name.OK {
		return name, "", false
	}
	content, err := read(name.Value)
	if err == nil && content == "" {
		err = yamldoc.Problemf("the file %q is empty", name.Value)
	}
	if err != nil {
		yamldoc.ParseValue(s.Reader, yamldoc.Value{At: name.At}, s.Object(key),
			func(yamldoc.Value) (string, error) { return "", s.SecretFileError(key, name, err) })
		return name, "", false
	}
	return name, content, true
}

// hasAny reports whether the section has one of the keys.
func (s *section) hasAny(names []string) bool {
	return slices.ContainsFunc(names, func(key string) bool { return s.Node(key) != nil })
}

// rejectKeys reports those of the keys that are present. when says under which condition they are
// unused.
func (s *section) rejectKeys(when string, names ...string) {
	for _, key := range names {
		if n := s.Node(key); n != nil {
			if isSecretFile(key) {
				s.Source.RedactFrom(n.At.Line, n.At.Column) // it may be the secret instead of a file name
			}
			s.Report(n.At, s.Object(key), yamldoc.Problem{Message: "has no effect " + when, Hint: "remove it"})
		}
	}
}
