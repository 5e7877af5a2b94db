package lakecommit

// The names of commits, and the search for the newest.

import (
	"context"
	"fmt"
	"regexp"
	"strconv"

	"nyala/connector/export/place"
)

// Dir is the folder that has the commits, among other metadata.
const Dir = "metadata/"

var pattern = regexp.MustCompile(`^v([1-9][0-9]*)\.metadata\.json$`)

// Name returns the name of a commit's file, with Dir.
func Name(number int64) string { return fmt.Sprintf("%sv%d.metadata.json", Dir, number) }

// Number returns the number of the commit that has a file name without Dir, or 0 for any other file.
func Number(base string) int64 {
	match := pattern.FindStringSubmatch(base)
	if match == nil {
		return 0
	}
	number, err := strconv.ParseInt(match[1], 10, 64)
	if err != nil {
		return 0
	}
	return number
}

// Newest returns the number of the last commit at a destination, or 0 if there is none.
func Newest(ctx context.Context, p place.Place) (number int64, _ error) {
	names, err := p.List(ctx, Dir)
	for _, name := range names {
		number = max(number, Number(name))
	}
	return number, err
}
