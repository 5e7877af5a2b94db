package store

// Joins the small Writes that reach a leader together, and separates their results again.

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"nyala/store/batch"
	"nyala/store/internal/manifest"
)

// joinedWriteMax is the size up to which a Write is joined. The rows of a larger one cost more than its
// entry does, so copying it would gain nothing.
const joinedWriteMax = 64 << 10

// MayJoin reports whether the leader may replicate an entry together with others, by batch.Join.
func (t *Tablet) MayJoin(entry []byte) bool {
	return batch.IsWrite(entry) && len(entry) <= joinedWriteMax
}

// writesOf returns the Writes of a joined entry. It returns nil for any other entry, and for a joined one
// that is corrupt or malformed. Apply then fails or rejects that as it does any other such command.
func writesOf(entry Entry) [][]byte {
	if entry.Membership || !batch.IsJoined(entry.Data) {
		return nil
	}
	_, body, err := batch.Open(aligned(entry.Data))
	if err != nil {
		return nil
	}
	writes, _ := batch.Split(body) // nil with an error
	return writes
}

// joinedResults starts the result of a joined entry. No Result starts with it, because it is not an
// Outcome. For each Write, a length of 4 bytes and a Result follow.
const joinedResults = 0

func appendJoinedResult(b []byte, r Result) []byte {
	at := len(b)
	b = r.Append(append(b, 0, 0, 0, 0))
	binary.LittleEndian.PutUint32(b[at:], uint32(len(b)-at-4))
	return b
}

// SplitResult returns the encoded Result of each of the Writes of a joined entry. If the entry has failed
// as a whole, they all get its result.
func SplitResult(result []byte, writes int) [][]byte {
	if len(result) == 0 || result[0] != joinedResults {
		return slices.Repeat([][]byte{result}, writes)
	}
	results := make([][]byte, writes)
	d := manifest.NewDecoder(result[1:])
	for i := range results {
		results[i] = d.Bytes()
	}
	return results
}

// validateJoined is Validate for the body of a joined entry.
func validateJoined(body []byte) error {
	writes, err := batch.Split(body)
	for _, write := range writes {
		if err := Validate(write); err != nil {
			return err
		}
	}
	return err
}

// dumpJoined is dumpBody for a joined entry.
func dumpJoined(body []byte) (string, error) {
	writes, err := batch.Split(body)
	texts := make([]string, len(writes))
	for i, write := range writes {
		texts[i] = DumpEntry(write)
	}
	return fmt.Sprintf(" of %d: %s", len(writes), strings.Join(texts, "; ")), err
}
