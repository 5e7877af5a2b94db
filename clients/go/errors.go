package nyala

// The errors of calls and of values.

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
)

// Error is an error response of a node, or what a node would answer to a value that the client has
// rejected. Match on its Code.
type Error struct {
	Node    string // "" if the client has rejected a value
	Status  int    // of HTTP
	Code    string // such as table_not_found; "" if the response is not Nyala's
	Message string
}

func (e *Error) Error() string {
	text := fmt.Sprintf("%s (%s)", e.Message, strings.TrimSpace(fmt.Sprint(e.Status, " ", e.Code)))
	if e.Node == "" {
		return "nyala: " + text
	}
	return "nyala: " + e.Node + ": " + text
}

// ErrUnknownOutcome is in the error of a write of which any rows may have been stored.
var ErrUnknownOutcome = errors.New("the rows may have been written")

var errNotNyala = errors.New("the response is incomplete, or is not Nyala's")

// errorIn returns the first Error in err, or the zero Error.
func errorIn(err error) Error {
	if err == nil {
		return Error{}
	}
	e := new(Error)
	errors.As(err, &e)
	return *e
}

func codeOf(err error) string { return errorIn(err).Code }

func isTooLarge(err error) bool { return errorIn(err).Status == http.StatusRequestEntityTooLarge }

// isLocal reports whether the client has rejected a value.
func isLocal(err error) bool {
	e := errorIn(err)
	return e.Node == "" && e.Status == http.StatusBadRequest
}

func unknownIf(uncertain bool, err error) error {
	if err == nil || !uncertain {
		return err
	}
	return fmt.Errorf("%w; %w", err, ErrUnknownOutcome)
}

// invalid returns the error for a rejected value. It keeps the error of the caller's own method.
func invalid(code, subject string, err error) error {
	e := &Error{Status: http.StatusBadRequest, Code: code, Message: subject + ": " + err.Error()}
	if v, ok := err.(*valueError); ok && v.cause == nil {
		return e
	}
	return &causedError{e, err}
}

// causedError is an error whose text already includes that of its cause.
type causedError struct {
	error
	cause error
}

func (e *causedError) Unwrap() []error { return []error{e.error, e.cause} }

func tooLarge(format string, args ...any) error {
	return &Error{Status: http.StatusRequestEntityTooLarge, Code: "too_large", Message: fmt.Sprintf(format, args...)}
}

// valueError describes a value that does not fit its column or its field.
type valueError struct {
	path    string // grows while the error is returned
	message string
	cause   error // in place of message
}

func (e *valueError) Error() string {
	text := e.message
	if e.cause != nil {
		text = e.cause.Error()
	}
	if e.path == "" {
		return text
	}
	return "column " + strings.TrimPrefix(e.path, ".") + ": " + text
}

func (e *valueError) Unwrap() error { return e.cause }

func mismatch[T string | []byte](got T, want string) error {
	return &valueError{message: fmt.Sprintf("got %.80s, want %s", got, want)}
}

func repeatedKey(name string) error {
	return mismatch(fmt.Sprintf("the key %.40q twice", name), "distinct keys")
}

const wantUnicode = "text in valid UTF-8"

var hints = map[kind]string{
	jsonKind:      ": a value that JSON can represent, or its text as a json.RawMessage",
	binaryKind:    ": bytes, or their standard base64, but not hexadecimal digits",
	dateKind:      " in the years 1 to 9999: a midnight, text such as 2006-01-02, or days since 1970",
	timestampKind: " in the years 1 to 9999: a time, its text, or milliseconds since 1970 (0, or at least 1e11 in magnitude)",
}

func (c *column) want() string { return c.Type + hints[c.kind] }

// unknown returns the error for a member that a struct lacks.
func (c *column) unknown(name string) error {
	var names []string
	for _, f := range c.Fields {
		if strings.EqualFold(f.Name, name) {
			return c.inMember(name, mismatch("an unknown name", f.Name+": names are case-sensitive"))
		}
		names = append(names, f.Name)
	}
	return c.inMember(name, mismatch("an unknown name", fmt.Sprintf("one of %.200s", strings.Join(names, ", "))))
}

func (c *column) inMember(name string, err error) error {
	return c.within(fmt.Sprintf(".%.128s", name), err)
}

func (c *column) inElement(i int, err error) error { return c.within(fmt.Sprintf("[%d]", i), err) }

// within prepends a step to an error's path. The path ends at a json column, whose depth is unbounded.
func (c *column) within(step string, err error) error {
	e, ok := err.(*valueError)
	if !ok {
		e = &valueError{cause: err}
	}
	if c.kind != jsonKind {
		e.path = step + e.path
	}
	return e
}
