package pgvalue

import (
	"bytes"
	"fmt"
	"math/big"
	"testing"

	"github.com/jackc/pgx/v5/pgtype"
)

func TestNumericsHavePostgreSQLsBytes(t *testing.T) {
	for text, want := range map[string]string{
		"1.00": "00010000000000020001", "-0.00": "0000000000000002", "-.00005": "0001fffe400000051388", "120000": "0001000100000000000c",
	} {
		if got, _ := appendNumeric(nil, []byte(text)); fmt.Sprintf("%x", got) != want {
			t.Errorf("%s: got %x, want %s", text, got, want)
		}
	}
}

// Whatever appendBinary accepts has the value that pgtype gives it.
func FuzzBinary(f *testing.F) {
	for _, text := range []string{
		"", "-", "true", "false", "0", "-32769", "2147483648", "-9223372036854775808", "9223372036854775808", "12345.67890", "-.5",
		"1e-07", "inf", "170141183460469231731687303715884105727", "00112233-4455-6677-8899-aabbccddeeff",
	} {
		f.Add([]byte(text))
	}
	c := NewCodec()
	f.Fuzz(func(t *testing.T, text []byte) {
		for _, oid := range []uint32{
			pgtype.BoolOID, pgtype.Int2OID, pgtype.Int4OID, pgtype.Int8OID, pgtype.Float4OID, pgtype.Float8OID, pgtype.UUIDOID,
		} {
			got, ok := appendBinary(nil, oid, text)
			want, err := c.convert(oid, pgtype.TextFormatCode, pgtype.BinaryFormatCode, text)
			if ok && err == nil && !bytes.Equal(got, want) {
				t.Errorf("%q as type %d: got %x, want %x", text, oid, got, want)
			}
		}

		encoded, ok := appendNumeric(nil, text)
		if !ok {
			return
		}
		decoded, err := c.convert(pgtype.NumericOID, pgtype.BinaryFormatCode, pgtype.TextFormatCode, encoded)
		got, _ := new(big.Rat).SetString(string(decoded))
		want, isNumber := new(big.Rat).SetString(string(text))
		if isNumber && (got == nil || got.Cmp(want) != 0) {
			t.Errorf("%q as a numeric: got %s, %v", text, decoded, err)
		}
	})
}
