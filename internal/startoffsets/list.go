package startoffsets

// Parsing and printing a list of offsets.

import (
	"fmt"
	"strconv"
	"strings"
)

// Position is an offset of a partition.
type Position struct {
	Topic     string
	Partition int32
	Offset    int64
}

// Parse parses TOPIC:PARTITION:OFFSET. A topic's name contains no colon.
func Parse(text string) (_ Position, ok bool) {
	parts := strings.Split(text, ":")
	if len(parts) != 3 || parts[0] == "" || strings.ContainsAny(parts[0], ", ") {
		return Position{}, false
	}
	partition, errPartition := strconv.ParseUint(parts[1], 10, 31)
	offset, errOffset := strconv.ParseUint(parts[2], 10, 63)
	return Position{parts[0], int32(partition), int64(offset)}, errPartition == nil && errOffset == nil
}

// String is the inverse of Parse.
func (p Position) String() string { return fmt.Sprintf("%s:%d:%d", p.Topic, p.Partition, p.Offset) }

const separator = ", "

// Join returns the text of a list.
func Join(list []Position) string {
	texts := make([]string, len(list))
	for i, p := range list {
		texts[i] = p.String()
	}
	return strings.Join(texts, separator)
}

// Split is the inverse of Join.
func Split(text string) (list []Position) {
	for part := range strings.SplitSeq(text, separator) {
		if p, ok := Parse(part); ok {
			list = append(list, p)
		}
	}
	return list
}
