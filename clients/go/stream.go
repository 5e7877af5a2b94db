package nyala

// The messages of a scan's response.

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"
	"time"
)

// drainWait is how long a complete scan waits for the end of its body, to reuse the connection.
const drainWait = 100 * time.Millisecond

var errAbandoned = errors.New("nyala: the consumer has left the scan")

// stream reads a scan. With yield, each attempt continues after the last one. Without, it collects the
// rows, and each attempt starts again.
type stream[R any] struct {
	table endpoint
	query Query
	body  scanBody
	yield func(R, error) bool

	// These describe the current response.
	row   *column // nil before the head
	count int
	page  Page[R]
}

func (s *stream[R]) run(ctx context.Context, t endpoint) error {
	s.table = t
	body, err := s.body.encode(s.query)
	if err != nil {
		return err
	}
	return t.client.do(ctx, &request{method: "POST", path: t.path + "/scan", body: body, after: s.query.After, timeout: s.query.Timeout,
		read: func(res *response) error { return s.read(ctx, res) }})
}

func (s *stream[R]) read(ctx context.Context, res *response) error {
	s.row, s.count, s.page = nil, 0, Page[R]{}
	in := bufio.NewScanner(res)
	in.Buffer(nil, math.MaxInt)
	in.Split(completeLines())
	for in.Scan() {
		message, err := parseObject(in.Bytes())
		switch {
		case err != nil, ctx.Err() != nil:
			return cmp.Or(err, ctx.Err())
		case message["error"] != nil:
			status, _ := strconv.Atoi(string(message["status"]))
			if status < 400 {
				return errNotNyala
			}
			return res.failure(status, in.Bytes())
		case message["end"] != nil:
			return s.end(res, message["end"])
		case message["head"] != nil:
			err = s.head(res, message)
		case message["rows"] != nil, message["resume"] != nil:
			err = s.rows(res, message)
		}
		if err != nil {
			return err
		}
	}
	return cmp.Or(in.Err(), fmt.Errorf("the scan has no end: %w", io.ErrUnexpectedEOF))
}

// completeLines splits at line breaks, and discards a last line without one.
func completeLines() bufio.SplitFunc {
	searched := 0 // a long line arrives in many pieces
	return func(data []byte, _ bool) (int, []byte, error) {
		i := bytes.IndexByte(data[searched:], '\n')
		if i < 0 {
			searched = len(data)
			return 0, nil, nil
		}
		line := data[:searched+i+1]
		searched = 0
		return len(line), line, nil
	}
}

func (s *stream[R]) head(res *response, message map[string][]byte) (err error) {
	var head struct {
		Timestamp Timestamp
		Columns   []*column
		Warning   string
	}
	if s.row != nil || json.Unmarshal(message["head"], &head) != nil {
		return errNotNyala
	}
	s.table.logWarning("scan", head.Warning)
	s.page.At = head.Timestamp
	if s.row, err = rowOf(head.Columns); err != nil || message["resume"] == nil || s.yield == nil {
		return err
	}
	return s.resumeAt(res, message["resume"])
}

func (s *stream[R]) rows(res *response, message map[string][]byte) error {
	values, err := parseArray(message["rows"])
	token := message["resume"]
	if err != nil || s.row == nil || s.yield != nil && token == nil {
		return errNotNyala
	}
	var row, zero R
	for _, value := range values {
		row = zero
		if err := decodeRow(value, &row, s.row); err != nil {
			return err
		} else if s.yield == nil {
			s.page.Rows = append(s.page.Rows, row)
		} else if !s.yield(row, nil) {
			return final{errAbandoned}
		}
	}
	s.count += len(values)
	if len(values) == 0 && (s.yield == nil || string(unquote(token)) == s.body.Resume) {
		return nil
	}
	res.restartDeadline()
	if s.yield == nil { // the next attempt would lose these rows, so it must still count
		return nil
	}
	res.failed, res.slow, res.outdated = 0, 0, nil
	return s.resumeAt(res, token)
}

// resumeAt sets where the next attempt starts.
func (s *stream[R]) resumeAt(res *response, token []byte) (err error) {
	s.body.Resume = string(unquote(token))
	if res.body, err = s.body.encode(s.query); err != nil {
		return final{err}
	}
	return nil
}

func (s *stream[R]) end(res *response, text []byte) error {
	var end struct {
		Rows   *int
		Cursor string
	}
	if s.row == nil || json.Unmarshal(text, &end) != nil || end.Rows == nil {
		return errNotNyala
	} else if *end.Rows != s.count {
		err := fmt.Errorf("got %d rows of %d: %w", s.count, *end.Rows, errNotNyala)
		if s.yield != nil { // the last token may be after the missing rows
			return final{fmt.Errorf("nyala: %s: %w", res.node, err)}
		}
		return err
	}
	s.page.Next, res.wait = end.Cursor, drainWait
	_, _ = res.Read(make([]byte, 1))
	return nil
}
