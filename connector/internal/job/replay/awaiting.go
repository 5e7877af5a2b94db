package replay

// The dead letters that no replay has written yet.

import (
	"context"
	"fmt"
	"io"

	"nyala/connector/catalog"
	"nyala/ingest"
	"nyala/offsets"
	"nyala/store/schema"
)

// Awaiting is such a dead letter.
type Awaiting struct {
	*ingest.DeadLetter
	Source   offsets.Source
	Produced catalog.Micros // the earliest known time of its record
	Stored   catalog.Micros // when it became a dead letter
}

// EachAwaiting visits those of a connector that were stored since a time. That includes one whose replay was
// interrupted, because its row may not have reached the table.
func (s *Replayer) EachAwaiting(ctx context.Context, connector string, since catalog.Micros, visit func(Awaiting) error) error {
	own := textIs("connector", connector)
	recent := []string{own, fmt.Sprint("time >= ", int64(since))}
	if n, err := s.Reader.Count(ctx, schema.DeadLettersTable, recent...); n == 0 || err != nil { // much cheaper than a scan in key order
		return err
	}
	letters, err := s.openLetters(ctx, recent, []string{own, "replayed is not null"})
	if err != nil {
		return err
	}
	defer letters.Close()
	for err = letters.next(); err == nil; err = letters.next() {
		source, _ := letters.position()
		stored := catalog.Micros(letters.letters.Value(letterTime).Int)
		if err := visit(Awaiting{letters.letter(), source, letters.producedAt(), stored}); err != nil {
			return err
		}
	}
	if err == io.EOF {
		return nil
	}
	return err
}
