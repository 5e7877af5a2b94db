package sqlstate

// The codes, and the error that carries one.

import (
	"errors"
	"fmt"
)

// Code is a SQLSTATE.
type Code string

// The codes, named as in appendix A of PostgreSQL's manual.
const (
	Warning                Code = "01000"
	ProtocolViolation      Code = "08P01"
	FeatureNotSupported    Code = "0A000"
	DataException          Code = "22000"
	NumericValueOutOfRange Code = "22003"
	DivisionByZero         Code = "22012"
	CharacterNotInEncoding Code = "22021"
	InvalidParameterValue  Code = "22023"
	InvalidText            Code = "22P02"
	ActiveTransaction      Code = "25001"
	ReadOnlyTransaction    Code = "25006"
	NoActiveTransaction    Code = "25P01"
	IdleInTransaction      Code = "25P03"
	InvalidStatementName   Code = "26000"
	InvalidAuthorization   Code = "28000"
	InvalidPassword        Code = "28P01"
	InvalidCursorName      Code = "34000"
	InvalidSavepoint       Code = "3B001"
	InvalidCatalogName     Code = "3D000"
	SerializationFailure   Code = "40001"
	SyntaxOrAccessRule     Code = "42000"
	InsufficientPrivilege  Code = "42501"
	SyntaxError            Code = "42601"
	AmbiguousColumn        Code = "42702"
	UndefinedColumn        Code = "42703"
	UndefinedObject        Code = "42704"
	UndefinedFunction      Code = "42883"
	UndefinedTable         Code = "42P01"
	UndefinedParameter     Code = "42P02"
	DuplicateCursor        Code = "42P03"
	DuplicateStatement     Code = "42P05"
	DiskFull               Code = "53100"
	OutOfMemory            Code = "53200"
	TooManyConnections     Code = "53300"
	ProgramLimitExceeded   Code = "54000"
	NotInPrerequisiteState Code = "55000"
	QueryCanceled          Code = "57014"
	AdminShutdown          Code = "57P01"
	CannotConnectNow       Code = "57P03"
	IOError                Code = "58030"
	SnapshotTooOld         Code = "72000"
	InternalError          Code = "XX000"
)

// Error is an error with a code.
type Error struct {
	Code    Code
	Message string
}

// Errorf returns an *Error.
func Errorf(code Code, format string, args ...any) error {
	return &Error{code, fmt.Sprintf(format, args...)}
}

func (e *Error) Error() string { return e.Message }

// Of returns the code of an error, InternalError if it has none, and "" for nil.
func Of(err error) Code {
	if err == nil {
		return ""
	}
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Code
	}
	return InternalError
}
