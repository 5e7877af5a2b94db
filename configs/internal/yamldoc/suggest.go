package yamldoc

// Suggestions for misspelled names.

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"
)

// synonyms maps the terms of other systems to ours. A synonym is suggested only where our term is
// valid.
var synonyms = map[string][]string{
	"bigint": {"int64"}, "boolean": {"bool"}, "bytes": {"binary"}, "char": {"string"}, "datetime": {"timestamp"},
	"double": {"float64"}, "float": {"float64"}, "guid": {"uuid"}, "int": {"int32"}, "integer": {"int32"}, "jsonb": {"json"},
	"long": {"int64"}, "number": {"float64"}, "numeric": {"decimal(18,2)"}, "object": {"json"}, "real": {"float32"},
	"short":    {"int16"},
	"smallint": {"int16"}, "text": {"string"}, "time": {"timestamp"}, "timestamptz": {"timestamp"}, "tinyint": {"int8"},
	"uint8": {"int16"}, "uint16": {"int32"}, "uint32": {"int64"}, "varchar": {"string"},

	"address": {"peer"}, "bootstrap_servers": {"brokers"}, "bootstrap.servers": {"brokers"}, "ca": {"ca_file"}, "cert": {"cert_file"},
	"data_dir": {"data"}, "directory": {"data"}, "dlq": {"dead_letter_topic"}, "group": {"consumer_group"}, "group.id": {"consumer_group"},
	"group_id": {"consumer_group"},
	"interval": {"every"}, "key": {"primary_key", "key_file"}, "keys": {"primary_key"}, "id": {"name"}, "mode": {"write"}, "name": {"id"},
	"optional":   {"nullable"},
	"partitions": {"buckets"}, "path": {"data"}, "pk": {"primary_key"}, "precreate": {"ahead"}, "replication": {"replicas"},
	"replication_factor": {"replicas"},
	"schema":             {"columns"}, "topic": {"topics"}, "user": {"username"}, "zone": {"rack", "time_zone"},
	"timezone": {"time_zone", "zone"}, "time_zone": {"zone"}, "tz": {"time_zone", "zone"}, "timestamp_unit": {"unit"}, "field": {"path"},
	"empty_string_as_null": {"empty_as_null"},

	"begin": {"earliest"}, "beginning": {"earliest"}, "end": {"latest"}, "oldest": {"earliest"}, "newest": {"latest"}, "append": {"insert"},
	"cdc": {"changes"}, "patch": {"merge"},
	"dlt": {"dead_letter"}, "drop": {"skip", "ignore"}, "reject": {"dead_letter"}, "stop": {"fail"}, "headers": {"headers.NAME"},
	"header": {"headers.NAME"},
	"sync":   {"fsync"}, "async": {"page_cache"}, "none": {"page_cache"}, "micros": {"us"}, "millis": {"ms"}, "nanos": {"ns"},
	"seconds":      {"s"},
	"milliseconds": {"ms"}, "microseconds": {"us"}, "nanoseconds": {"ns"},
}

// maxListed limits the names in a hint, because more would obscure the error.
const maxListed = 16

// DidYouMean returns a hint that suggests a name.
func DidYouMean(name string) string { return fmt.Sprintf("did you mean %q?", name) }

// Suggest returns a hint with the known name closest to the written one, or "".
func Suggest(written string, known []string) string {
	if name := Nearest(written, known); name != "" {
		return DidYouMean(name)
	}
	return ""
}

// SuggestOrList is like Suggest, but lists all names if none is close. what is their plural
// description.
func SuggestOrList(written, what string, known []string) string {
	if hint := Suggest(written, known); hint != "" {
		return hint
	}
	switch len(known) {
	case 0:
		return ""
	case 1:
		return fmt.Sprintf("the only one is %q", known[0])
	}
	if len(known) > maxListed {
		return fmt.Sprintf("%s are %s and %d more", what, strings.Join(known[:maxListed], ", "), len(known)-maxListed)
	}
	return what + " are " + Enumerate(known, "and")
}

// Nearest returns the known name with the smallest edit distance to the written one, if that
// distance is small relative to its length. The first name wins a tie.
func Nearest(written string, known []string) string {
	folded := fold(written)
	if folded == "" {
		return ""
	}
	for _, name := range known {
		if fold(name) == folded {
			return name
		}
	}
	for _, name := range synonyms[strings.ToLower(written)] {
		if slices.Contains(known, name) {
			return name
		}
	}
	best, bestDistance := "", max(1, (len([]rune(folded))+1)/3)+1
	for _, name := range known {
		if d := distance([]rune(folded), []rune(fold(name)), bestDistance); d < bestDistance {
			best, bestDistance = name, d
		}
	}
	return best
}

// fold normalizes case and word separators.
func fold(name string) string { return strings.ToLower(separators.Replace(name)) }

var separators = strings.NewReplacer("_", "", "-", "", " ", "", ".", "")

// distance returns the number of single-character insertions, deletions, substitutions and adjacent
// transpositions that turn a into b (optimal string alignment), capped at limit.
func distance(a, b []rune, limit int) int {
	if len(a)-len(b) >= limit || len(b)-len(a) >= limit {
		return limit
	}
	before, last, row := make([]int, len(b)+1), make([]int, len(b)+1), make([]int, len(b)+1)
	for j := range last {
		last[j] = j
	}
	for i := range a {
		row[0] = i + 1
		for j := range b {
			cost := 1
			if a[i] == b[j] {
				cost = 0
			}
			row[j+1] = min(last[j+1]+1, row[j]+1, last[j]+cost)
			if i > 0 && j > 0 && a[i] == b[j-1] && a[i-1] == b[j] {
				row[j+1] = min(row[j+1], before[j-1]+1)
			}
		}
		before, last, row = last, row, before
	}
	return min(last[len(b)], limit)
}

// Enumerate joins names as in a sentence: a, b and c.
func Enumerate(names []string, conjunction string) string {
	return english.WordSeries(names, conjunction)
}
