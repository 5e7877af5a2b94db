package command

// How nyala apply prints the trials of connectors.

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"nyala/connector/api"
)

// showTrial prints what a connector would make of the newest records. Whatever may be a mistake is a note.
func showTrial(w io.Writer, t api.Trial) {
	note := func(format string, args ...any) {
		fmt.Fprintf(w, "note: connector %s %s\n", t.Connector, fmt.Sprintf(format, args...))
	}
	if t.Records > 0 {
		fmt.Fprintf(w, "tried: connector %s on the newest %s of %s: %s\n",
			t.Connector, plural(t.Records, "record"), strings.Join(t.Topics, ", "), trialOutcome(t))
	}
	for _, row := range t.Examples {
		var line bytes.Buffer
		if json.Compact(&line, row) == nil {
			fmt.Fprintf(w, "    %s\n", line.Bytes())
		}
	}
	if t.HiddenBy != "" {
		fmt.Fprintf(w, "    no rows are shown, because they may have a field in clear that connector %s now hashes or drops\n", t.HiddenBy)
	}

	for _, topic := range t.MissingTopics {
		note("reads topic %s, which does not exist", topic)
	}
	if t.UnmatchedPattern != "" {
		note("reads nothing yet, because no topic matches %s", t.UnmatchedPattern)
	}
	if t.Rejected > 0 {
		note("would reject %s of %s, for example for %s", count(int64(t.Rejected)), plural(t.Records, "record"), t.Reason)
	}
	if t.Records > 0 && t.Skipped == t.Records {
		note("would skip all of these records")
	}
	if len(t.EmptyColumns) > 0 {
		note("would leave these columns empty, or at their default: %s", strings.Join(t.EmptyColumns, ", "))
	}
	if t.Error != "" {
		note("could not be tried: %s", t.Error)
	}
}

// trialOutcome counts the rows of a trial, and the records that gave none.
func trialOutcome(t api.Trial) string {
	share := func(records int, what string) string {
		if percent := 100 * records / t.Records; percent > 0 || records == 0 {
			return fmt.Sprintf("%d%% %s", percent, what)
		}
		return "under 1% " + what
	}
	parts := []string{plural(t.Rows, "row")}
	if t.Deletes > 0 {
		parts = append(parts, plural(t.Deletes, "delete"))
	}
	parts = append(parts, share(t.Rejected, "rejected"), share(t.Skipped, "filtered or skipped"))
	if t.Rescued > 0 {
		parts = append(parts, share(t.Rescued, "with rescued values"))
	}
	return strings.Join(parts, ", ")
}
