package decode

// Names of releases that were renamed or moved. See docs/internals/compatibility.md.

import "nyala/store/batch"

// Decoder appends one record as one row.
//
// Deprecated: use [Format] and [Decode].
type Decoder interface {
	Decode(r *Record, rows *batch.Builder) (batch.Op, error)
}

// Splitter is a Format that can read batches with a single array. New formats implement
// [ArraySplitter].
type Splitter interface {
	Format
	FieldLister
	// Split passes each element of the array at Options.RowsPath to add, with its position in the
	// value. It stops at the first reason that add returns. A null array has no elements.
	Split(value []byte, add func(element []byte, at int) Reason) Reason
	// Element is Value for an element of the value that was split last.
	Element(element []byte) (batch.Op, Reason)
}

// RowsPath returns the path of a batch's outermost array. It is empty for WholeValue.
//
// Deprecated: use [Options.RowsArrays].
func (o *Options) RowsPath() []string { return o.RowsArrays()[0] }

// SplitOneArray is Splitter.Split for an ArraySplitter. It accepts up to ElementsMax elements.
func SplitOneArray(f ArraySplitter, value []byte, add func([]byte, int) Reason) Reason {
	b := &Batches{Splitter: f, Arrays: f.AsRow().Options.RowsArrays()[:1], levels: make([]level, 2)}
	reason := f.SplitArrays(value, b)
	for _, e := range b.levels[1].elements {
		f.AsRow().elementType = e.Type
		if stop := add(e.Bytes, e.At); stop != "" {
			return stop
		}
	}
	return reason
}

// ReadOneElement is Splitter.Element for an ArraySplitter.
func ReadOneElement(f ArraySplitter, element []byte) (batch.Op, Reason) {
	return f.ReadElement(&Element{Bytes: element, Type: f.AsRow().elementType})
}

// oneArray adapts a Splitter to ArraySplitter.
type oneArray struct{ Splitter }

func (s oneArray) SplitArrays(value []byte, to *Batches) Reason {
	return s.Split(value, func(element []byte, at int) Reason { return to.Add(1, Element{Bytes: element, At: at}) })
}

func (s oneArray) ReadElement(e *Element) (batch.Op, Reason) { return s.Element(e.Bytes) }

// Since reports whether the rules are r or newer.
//
// Deprecated: compare [Options.Rules], in which 0 means the newest. Nyala's own code checks for a
// named rule of package internal/rule.
func (o *Options) Since(r Rules) bool { return o.Rules == 0 || o.Rules >= r }

// Corrected reports whether the rules are ThirdRules or newer.
//
// Deprecated: see [Options.Since].
func (o *Options) Corrected() bool { return o.Rules == 0 || o.Rules >= ThirdRules }
