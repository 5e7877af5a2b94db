package parquetin

// The values of leaf columns, by their logical types.

import (
	"encoding/json"
	"math/big"
	"strconv"
	"strings"
	"time"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/format"

	"nyala/store/schema"
)

// LocalTime is a time that names no zone.
type LocalTime time.Time

// AppendText implements encoding.TextAppender.
func (t LocalTime) AppendText(b []byte) ([]byte, error) {
	return time.Time(t).AppendFormat(b, "2006-01-02T15:04:05.999999999"), nil
}

// MarshalText implements encoding.TextMarshaler.
func (t LocalTime) MarshalText() ([]byte, error) { return t.AppendText(nil) }

// UUIDText writes 16 bytes as a UUID.
func UUIDText(v []byte) string {
	return string(schema.AppendText(nil, schema.Type{Kind: schema.UUID}, schema.Value{Bytes: v}))
}

// DateText writes days since 1970 as a date.
func DateText(days int64) string { return time.Unix(days*24*60*60, 0).UTC().Format(time.DateOnly) }

// scaleMax is above that of any decimal of 256 bits.
const scaleMax = 80

// DecimalText writes a decimal with all its places.
func DecimalText(unscaled *big.Int, scale int) json.Number {
	digits, negative := strings.CutPrefix(unscaled.String(), "-")
	if scale < 0 || scale > scaleMax {
		digits += "e" + strconv.Itoa(-scale)
	} else if scale > 0 {
		digits = strings.Repeat("0", max(0, scale+1-len(digits))) + digits
		digits = digits[:len(digits)-scale] + "." + digits[len(digits)-scale:]
	}
	if negative {
		digits = "-" + digits
	}
	return json.Number(digits)
}

func leafValue(v parquet.Value, logical format.LogicalTypeValue) any {
	plain := physicalValue(v)
	switch l := logical.(type) {
	case *format.StringType, *format.EnumType, *format.JsonType:
		return string(v.ByteArray())
	case *format.UUIDType:
		return UUIDText(v.ByteArray())
	case *format.DateType:
		return DateText(plain.(int64))
	case *format.TimeType:
		return timeOf(plain.(int64), l.Unit).Format("15:04:05.999999999")
	case *format.TimestampType:
		if !l.IsAdjustedToUTC {
			return LocalTime(timeOf(v.Int64(), l.Unit))
		}
		return timeOf(v.Int64(), l.Unit)
	case *format.DecimalType:
		return DecimalText(unscaled(plain), int(l.Scale))
	case *format.IntType:
		if !l.IsSigned && v.Kind() == parquet.Int32 {
			return int64(v.Uint32())
		} else if !l.IsSigned {
			return v.Uint64()
		}
	}
	return plain
}

func physicalValue(v parquet.Value) any {
	switch v.Kind() {
	case parquet.Boolean:
		return v.Boolean()
	case parquet.Int32:
		return int64(v.Int32())
	case parquet.Int64:
		return v.Int64()
	case parquet.Int96: // the times of Spark, Hive and Impala: nanoseconds, and a Julian day
		const julian1970 = 2_440_588
		t := v.Int96()
		return time.Unix((int64(t[2])-julian1970)*24*60*60, int64(t[1])<<32|int64(t[0])).UTC()
	case parquet.Float:
		return v.Float()
	case parquet.Double:
		return v.Double()
	}
	return v.ByteArray()
}

func timeOf(v int64, unit format.TimeUnit) time.Time {
	switch unit.Value.(type) {
	case *format.MilliSeconds:
		return time.UnixMilli(v).UTC()
	case *format.MicroSeconds:
		return time.UnixMicro(v).UTC()
	}
	return time.Unix(0, v).UTC()
}

// unscaled reads an integer, or bytes in two's complement.
func unscaled(plain any) *big.Int {
	b, ok := plain.([]byte)
	if !ok {
		return big.NewInt(plain.(int64))
	}
	n := new(big.Int).SetBytes(b)
	if len(b) > 0 && b[0] >= 0x80 {
		n.Sub(n, new(big.Int).Lsh(big.NewInt(1), uint(8*len(b))))
	}
	return n
}
