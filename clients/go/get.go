package nyala

// Gets.

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"time"
)

// Key has a value for each column of the primary key.
type Key map[string]any

// GetOptions selects the columns and the instant of a get.
type GetOptions struct {
	Columns []string // names or paths; nil means all
	At      Timestamp
	After   After
}

// Get returns the current row with a key, or nil if there is none.
func (t *Table[R]) Get(ctx context.Context, key Key, columns ...string) (*R, error) {
	rows, err := t.GetMany(ctx, []Key{key}, GetOptions{Columns: columns})
	if err != nil {
		return nil, err
	}
	return rows[0], nil
}

// GetMany returns the rows of keys in their order and as of one instant, with nil for an absent key.
func (t *Table[R]) GetMany(ctx context.Context, keys []Key, o GetOptions) (rows []*R, err error) {
	if len(keys) == 0 {
		return nil, nil
	}
	err = t.withSchema(ctx, func(s *schema) (err error) {
		rows, err = t.get(ctx, s, keys, o)
		return err
	})
	return rows, err
}

func (t *Table[R]) get(ctx context.Context, s *schema, keys []Key, o GetOptions) ([]*R, error) {
	columns, err := encodeJSON(append([]string{}, o.Columns...))
	if err != nil {
		return nil, invalid("bad_request", "columns", err)
	}
	var rest lines
	for i, key := range keys {
		if err := rest.addKey(key, s); err != nil {
			return nil, invalid("bad_request", fmt.Sprintf("keys[%d]", i), err)
		}
	}
	const form = `{"columns":%s,"keys":[%s]}`
	rows := make([]*R, len(keys))
	for most := keysMax; rest.count() > 0; {
		n := rest.fitting(most, bytesMax-len(form)-len(columns))
		list, part := rest.first(n), rows[len(rows)-rest.count():][:n]
		r := &request{method: "POST", path: t.path + "/get", body: fmt.Appendf(nil, form, columns, list[:len(list)-1]),
			query: parameters("schema", s.tag, "at", o.At, "after", o.After.text, "timeout", o.After.timeout),
			after: o.After, work: time.Duration(n) * time.Millisecond}
		r.read = func(res *response) error {
			at, _ := strconv.ParseInt(res.header.Get("Nyala-Timestamp"), 10, 64)
			if at == 0 && n < rest.count() {
				return errNotNyala
			} else if err := readRows(res, s.row, part); err != nil {
				return err
			}
			o.At = cmp.Or(o.At, Timestamp(at))
			return nil
		}
		switch err := t.client.do(ctx, r); {
		case err == nil:
			rest.drop(n)
		case isTooLarge(err) && n > 1:
			most = n / 2
		default:
			return nil, err
		}
	}
	return rows, nil
}

// readRows fills rows from the response to a get.
func readRows[R any](res *response, row *column, rows []*R) error {
	text, err := io.ReadAll(res)
	if err != nil {
		return err
	}
	object, err := parseObject(text)
	if err != nil {
		return err
	}
	if described := object["columns"]; described != nil {
		var columns []*column
		if json.Unmarshal(described, &columns) != nil {
			return errNotNyala
		} else if row, err = rowOf(columns); err != nil {
			return err
		}
	}
	values, err := parseArray(object["rows"])
	if err != nil || len(values) != len(rows) {
		return fmt.Errorf("got %d rows for %d keys: %w", len(values), len(rows), errNotNyala)
	}
	for i, value := range values {
		if err := decodeRow(value, &rows[i], row); err != nil {
			return err
		}
	}
	return nil
}
