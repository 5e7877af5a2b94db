package aggregate

// An Order as the text of a request.

import (
	"fmt"
	"regexp"
	"strconv"
)

var orderPattern = regexp.MustCompile(`^([1-9]\d?) (asc|desc) nulls (first|last)$`)

// ParseOrder reads a term such as "2 desc nulls last", in which the first column is 1.
func ParseOrder(text string) (Order, error) {
	parts := orderPattern.FindStringSubmatch(text)
	if parts == nil {
		return Order{}, fmt.Errorf("sort %q: want a column's position and its order, such as 2 desc nulls last", text)
	}
	position, _ := strconv.Atoi(parts[1]) // the pattern has digits there
	return Order{Column: position - 1, Descending: parts[2] == "desc", NullsFirst: parts[3] == "first"}, nil
}

// String is the inverse of ParseOrder.
func (o Order) String() string {
	direction, nulls := "asc", "last"
	if o.Descending {
		direction = "desc"
	}
	if o.NullsFirst {
		nulls = "first"
	}
	return fmt.Sprintf("%d %s nulls %s", o.Column+1, direction, nulls)
}
