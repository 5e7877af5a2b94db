package releases

// The records and the direct writes from which the fixtures are made. They come in numbered rounds.

import (
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"time"

	"github.com/twmb/avro"

	"nyala/test/internal/rig"
)

// record is a Kafka record, as later.json has it.
type record struct {
	Topic      string
	Partition  int32
	Time       time.Time
	Key, Value []byte
}

type object = map[string]any

const partitions = 2

// firstDay is the first of the three ranges of the table events. They span two months.
var firstDay = time.Date(2025, time.November, 30, 0, 0, 0, 0, time.UTC)

// avroSchemas has the registry's schemas, by id.
var avroSchemas = map[int]string{
	1: `{"type":"record","name":"Blob","fields":[{"name":"name","type":"bytes"},{"name":"body","type":"string"}]}`,
	2: `{"type":"record","name":"Visit","fields":[{"name":"at","type":{"type":"long","logicalType":"local-timestamp-millis"}},` +
		`{"name":"id","type":"long"}]}`,
	3: `{"type":"record","name":"Shop","fields":[{"name":"id","type":"long"},{"name":"REGION","type":"string"}]}`,
}

// round collects the records of one round, for the topics of all releases.
type round struct {
	number  int
	minor   int // of the release's version
	records []record
}

// inserts returns records with keys that no other round has, and a bad record.
func inserts(minor, number int) []record {
	r := round{number: number, minor: minor}
	for i := range 60 {
		if number == 0 || i%3 != 0 { // the first day gets no further rows, so that it can sleep
			r.putEvent(number*300 + i)
		}
	}
	r.add("events", number, nil, fmt.Appendf(nil, "not JSON in round %d", number))

	for i := range 8 {
		id := number*300 + i
		hour := firstDay.Add(time.Duration(number) * time.Hour)
		at := hour.Add(time.Duration(i) * time.Minute)

		r.putDefaults(id)
		r.add("text_keys", id, object{"name": fmt.Sprint("city ", id)}, object{"round": number})
		r.add("shared_keys", id, fmt.Append(nil, id), object{"round": number})
		r.add("avro_bytes", id, nil, encodeAvro(1, object{"name": fmt.Append(nil, "Ann ", id), "body": "Qm9i"}))
		r.add("zoned_keys", id, nil, encodeAvro(2, object{"at": at.UnixMilli(), "id": id}))
		r.add("default_keys", id, nil, encodeAvro(3, object{"id": id, "REGION": "us"}))
		r.add("time_keys", id, object{"at": at}, debezium("time_keys", "c", nil, object{"at": at, "id": id}))
		r.add("customers", id, object{"id": id}, debezium("customers", "c", nil, object{"id": id, "email": "new@example.com"}))
		r.add("versions", id, object{"id": id}, object{"id": id, "version": 100, "round": number})
		r.add("cells", id, nil, object{"id": id, "version": 100, "plan": "pro"})
		r.add("orders", id, nil, maxwell("insert", object{"id": id, "round": number}))
		r.add("totals", id, nil, object{"hour": hour, "highest": id})
	}
	return r.records
}

// changes returns records that update and delete rows of round 0. Each step, from 1 to 3, takes other
// keys. Step 2 leaves the first day of events asleep, and step 3 wakes it.
func changes(minor, step int) []record {
	r := round{number: 100 + step, minor: minor}
	for id := step * 12; id < step*12+12; id++ {
		switch {
		case step == 2 && id%3 == 0:
		case id%4 == 0:
			r.add("events", id, object{"event_time": eventTime(id), "id": id}, nil)
		default:
			r.putEvent(id)
		}
	}

	updated, deleted := 2*step, 2*step+1
	r.putDefaults(updated)
	r.add("text_keys", updated, object{"name": fmt.Sprint("city ", updated)}, object{"round": r.number})
	r.add("avro_bytes", updated, nil, encodeAvro(1, object{"name": fmt.Append(nil, "Ann ", updated), "body": "RXZl"}))
	r.add("customers", updated, object{"id": updated}, debezium("customers", "u", nil, object{"id": updated, "email": nil}))
	r.add("customers", deleted, object{"id": deleted}, debezium("customers", "d", object{"id": deleted}, nil))
	r.add("orders", updated, nil, maxwell("update", object{"id": updated, "round": r.number}))
	r.add("orders", deleted, nil, maxwell("delete", object{"id": deleted, "round": 0}))
	r.add("totals", updated, nil, object{"hour": firstDay, "highest": 1000 * step})

	// A lower version loses, except in a cell that has no value yet.
	r.add("versions", 0, object{"id": 0}, object{"id": 0, "version": step, "round": r.number})
	r.add("versions", updated, object{"id": updated}, object{"id": updated, "version": 200, "round": r.number})
	r.add("versions", deleted, object{"id": deleted}, object{"id": deleted, "version": 200, "round": r.number, "__deleted": "true"})
	r.add("cells", updated, nil, object{"id": updated, "version": 50, "plan": "free", "email": "late@example.com"})
	return r.records
}

// add appends a record to the partition that id selects. A key or a value that is not bytes is
// encoded as JSON.
func (r *round) add(topic string, id int, key, value any) {
	encode := func(v any) []byte {
		if bytes, ok := v.([]byte); ok || v == nil {
			return bytes
		}
		return rig.Must(json.Marshal(v))
	}
	r.records = append(r.records, record{
		Topic:     topic,
		Partition: int32(id % partitions),
		Time:      firstDay.AddDate(0, 0, 3),
		Key:       encode(key),
		Value:     encode(value),
	})
}

func eventTime(id int) time.Time {
	return firstDay.AddDate(0, 0, id%3).Add(time.Duration(id) * 1_000_001 * time.Microsecond)
}

// putEvent adds an event with a value of every type. Every fifth has only the required ones.
func (r *round) putEvent(id int) {
	key := object{"event_time": eventTime(id), "id": id}
	event := object{
		"event_time": eventTime(id),
		"id":         id,
		"round":      r.number,
		"flag":       id%2 == 0,
		"tiny":       id%256 - 128,
		"ratio":      float32(id) / 4,
		"session":    fmt.Sprintf("f81d4fae-7dec-11d0-a765-%012x", id),
		"day":        firstDay.AddDate(0, 0, -id).Format(time.DateOnly),
	}
	if id%5 != 0 {
		event["small"] = -id
		event["score"] = float64(id) / 7
		event["price"] = fmt.Sprintf("-%d.%02d", id, r.number%100)
		event["url"] = fmt.Sprint("/größe/", id%7)
		event["body"] = base64.StdEncoding.EncodeToString([]byte{0, 0xff, byte(id)})
		event["props"] = object{"plan": fmt.Sprint("plan ", id%4), "seats": []int{id, r.number}}
	}
	if id%5 != 0 && r.minor >= 3 {
		event["wide"] = fmt.Sprintf("123456789012345678901234567%d.5", id)
	}
	if id%5 != 0 && r.minor >= 4 {
		event["tags"] = []string{"a", "", "c"}[:id%4]
		event["counts"] = object{"clicks": id, "views": nil}
		event["geo"] = object{"country": "NO", "zip": id}
	}
	if id%10 == 1 && r.minor >= 4 {
		event["small"] = "too large" // for the column rescued
	}
	r.add("events", id, key, event)
}

// putDefaults adds a record in which the columns with a default are null, absent or set.
func (r *round) putDefaults(id int) {
	values := []object{
		{"id": id, "plan": nil, "city": nil},
		{"id": id},
		{"id": id, "plan": "pro", "city": "Bergen"},
	}
	r.add("null_defaults", id, nil, values[(id+r.number)%len(values)])
}

// encodeAvro encodes a value as a registry's serializer does.
func encodeAvro(id int, value object) []byte {
	prefix := binary.BigEndian.AppendUint32([]byte{0}, uint32(id))
	return rig.Must(avro.MustParse(avroSchemas[id]).AppendEncode(prefix, value))
}

func debezium(table, op string, before, after object) object {
	return object{"op": op, "before": before, "after": after, "source": object{"connector": "postgresql", "table": table}}
}

func maxwell(op string, row object) object {
	return object{"database": "shop", "table": "orders", "type": op, "data": row}
}
