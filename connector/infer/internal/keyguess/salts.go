package keyguess

// Salts, and the evidence that they follow from the rest of their keys.

import (
	"bytes"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"

	"nyala/configs"
	"nyala/internal/ingest/translate/hbase"
	"nyala/store/schema"
)

// hashedMin is the number of different inputs whose salts a hash must reproduce.
const hashedMin = 20

// phoenixBuckets returns the table's SALT_BUCKETS, or 0.
func (s Sample) phoenixBuckets() int {
	for buckets := 2; buckets <= 256 && s.Phoenix && len(s.Keys) >= hashedMin; buckets++ {
		if every(s.Keys, func(key []byte) bool { return len(key) > 1 && key[0] == hbase.PhoenixSalt(key[1:], buckets) }) {
			return buckets
		}
	}
	return 0
}

var textSalt = regexp.MustCompile(`^[0-9]{1,3}[-|#:_/~]`)

// cutSalt splits off a leading small number. heads are the bytes before the times.
func cutSalt(keys, heads [][]byte, separator []byte) (_ []Part, rest [][]byte) {
	p := Part{Kind: schema.Int8, MayBeSalt: true}
	if prefix := textSalt.Find(heads[0]); prefix != nil {
		p.Kind, p.Until = schema.String, string(prefix[len(prefix)-1:])
	}
	var salts []int
	var unsalted, firstFields [][]byte
	for i, head := range heads {
		salt, length := leadingNumber(head, p.Until)
		if length == 0 {
			return nil, heads
		}
		field := head[length:]
		if separator != nil {
			field, _, _ = bytes.Cut(field, separator)
		}
		salts, rest = append(salts, salt), append(rest, head[length:])
		unsalted, firstFields = append(unsalted, keys[i][length:]), append(firstFields, field)
	}
	const usualSaltMax = 31
	beforeNumbers := every(rest, func(v []byte) bool { return len(v) == len(rest[0]) && len(v)%4 == 0 })
	switch {
	case slices.Min(salts) == slices.Max(salts):
		return nil, heads
	case isHashOf(salts, unsalted) || isHashOf(salts, firstFields):
		p = Part{KeyPart: configs.KeyPart{Salt: "computed", Until: p.Until}}
		if p.Until == "" {
			p.Length = 1
		}
	case p.Until != "" && len(rest[0]) == 0,
		p.Until == "" && (slices.Max(salts) > usualSaltMax || !beforeNumbers && !every(firstFields, isText)):
		return nil, heads
	}
	return []Part{p}, rest
}

// leadingNumber reads digits and their delimiter, or one byte if that is empty. length is 0 if it fails.
func leadingNumber(v []byte, delimiter string) (n, length int) {
	if delimiter == "" && len(v) > 0 {
		return int(v[0]), 1
	}
	prefix := textSalt.Find(v)
	n, err := strconv.Atoi(string(bytes.TrimSuffix(prefix, []byte(delimiter))))
	if err != nil {
		return 0, 0
	}
	return n, len(prefix)
}

// isHashOf reports whether the salts are Java's hashCode of the inputs, modulo some number. That of
// a String starts at 0, and that of an array at 1.
func isHashOf(salts []int, inputs [][]byte) bool {
	if !canShowHash(salts, inputs) {
		return false
	}
	for buckets := slices.Max(salts) + 1; buckets <= 1000; buckets++ {
		for start := range int32(2) {
			abs, floorMod, masked := true, true, true
			for i := 0; i < len(inputs) && (abs || floorMod || masked); i++ {
				hash := int(hbase.HashCode(start, inputs[i]))
				abs = abs && salts[i] == max(hash%buckets, -(hash%buckets))
				floorMod = floorMod && salts[i] == (hash%buckets+buckets)%buckets
				masked = masked && salts[i] == hash&math.MaxInt32%buckets
			}
			if abs || floorMod || masked {
				return true
			}
		}
	}
	return false
}

// canShowHash reports whether a match with a hash would be evidence. The hashes of consecutive ids
// look like a round-robin salt, so such ids must also repeat.
func canShowHash(salts []int, inputs [][]byte) bool {
	saltOf := map[string]int{}
	for i, v := range inputs {
		saltOf[string(v)] = salts[i]
	}
	sorted, buckets, inTurn := slices.Sorted(maps.Keys(saltOf)), slices.Max(salts)+1, 0
	for i := 1; i < len(sorted); i++ {
		if saltOf[sorted[i]] == (saltOf[sorted[i-1]]+1)%buckets {
			inTurn++
		}
	}
	return len(sorted) >= hashedMin && (3*inTurn < 2*len(sorted) || len(inputs) >= len(sorted)+hashedMin)
}
