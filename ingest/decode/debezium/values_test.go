package debezium

import (
	"encoding/binary"
	"fmt"
	"math"
	"testing"

	"nyala/ingest/decode"
)

func updateOf(v datum) change {
	return change{value: event("u", "after", object("id", number(1), "v", v))}
}

func TestPlaceholderOfAnArrayKeepsTheValue(t *testing.T) {
	const table = "id int64 key; v json null"
	elements := []func(b int64) datum{
		number,
		func(b int64) datum { return decimal(b, 0) },
		func(b int64) datum { return decimal(b*1000, 3) },
		func(b int64) datum {
			bits := binary.LittleEndian.AppendUint64(nil, math.Float64bits(float64(b)))
			return datum{`"type":"double"`, `"type":"double"`, fmt.Sprint(b, ".0"), string(bits)}
		},
		func(b int64) datum {
			v := blob(string(rune(b)))
			return datum{`"type":"struct","fields":[{"field":"scale","type":"int32"},{"field":"value","type":"bytes"}]`,
				`"type":"record","name":"D","fields":[{"name":"scale","type":"int"},{"name":"value","type":"bytes"}]`,
				`{"scale":0,"value":` + v.json + `}`, "\x00" + v.avro}.named("io.debezium.data.VariableScaleDecimal")
		},
	}
	for _, name := range []string{"Date", "Time", "MicroTime", "NanoTime", "Timestamp", "MicroTimestamp", "NanoTimestamp"} {
		elements = append(elements, func(b int64) datum { return number(b).named("io.debezium.time." + name) })
	}
	for _, element := range elements {
		var items []datum
		for _, b := range []byte(unavailable) {
			items = append(items, element(int64(b)))
		}
		updateOf(array(items...)).check(t, table, decode.Options{}, "id=1 keep:v")
		updateOf(array(items[1:]...)).check(t, table, decode.Options{}, "id=1 v=[...")
		updateOf(array(append(items, items[0])...)).check(t, table, decode.Options{}, "id=1 v=[...")
		items[len(items)-1] = element(7)
		updateOf(array(items...)).check(t, table, decode.Options{}, "id=1 v=[...")
	}
	for _, only := range []datum{text(unavailable), blob(unavailable), text(unavailableHex), text(unavailableUUID)} {
		updateOf(array(only)).check(t, table, decode.Options{}, "id=1 keep:v")
		updateOf(array(only, only)).check(t, table, decode.Options{}, "id=1 v=[...")
	}
	updateOf(text(unavailableHex)).check(t, "id int64 key; v string null", decode.Options{}, "id=1 keep:v")
}

func TestZoneAppliesToTimestampsWithoutOne(t *testing.T) {
	const table, millis = "id int64 key; v timestamp null", 1795204800001
	const inUTC, inShanghai = "id=1 v=2026-11-20T20:00:00.001Z", "id=1 v=2026-11-20T12:00:00.001Z"
	own := decode.Options{Times: map[string]decode.TimeForm{"v": {Zone: "Asia/Shanghai"}}}
	common := decode.Options{TimeZone: "Asia/Shanghai"}
	typed := []string{"avro", "schemas"}
	datetime := number(millis).named("io.debezium.time.Timestamp")
	for _, v := range []datum{datetime, number(millis * 1e3).named("io.debezium.time.MicroTimestamp"),
		number(millis * 1e6).named("io.debezium.time.NanoTimestamp"),
		text("2026-11-20T20:00:00.001Z").named("io.debezium.time.IsoTimestamp")} {
		updateOf(v).check(t, table, own, inShanghai, typed...)
		updateOf(v).check(t, table, common, inShanghai, typed...)
		updateOf(v).check(t, table, decode.Options{}, inUTC, typed...)
	}
	updateOf(datetime).check(t, table, own, inShanghai, "bare")
	updateOf(text("2026-11-20T20:00:00.001Z").named("io.debezium.time.ZonedTimestamp")).check(t, table, own, inUTC)

	connects := number(millis).named("org.apache.kafka.connect.data.Timestamp")
	updateOf(connects).check(t, table, own, inShanghai, typed...)
	updateOf(connects).check(t, table, common, inUTC, typed...)

	withTime := change{value: event("c", "after", object("id", number(1)), "ts_ms", number(millis))}
	withTime.check(t, table, decode.Options{TimeZone: common.TimeZone, Fields: map[string]string{"v": "ts_ms"}}, inUTC)

	const keyed = "id int64 key; v timestamp key"
	updateOf(datetime).check(t, keyed, own, inShanghai)
	change{key: object("id", number(1), "v", datetime)}.check(t, keyed, own, "delete "+inShanghai)
}
