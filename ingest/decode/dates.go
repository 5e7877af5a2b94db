package decode

// Dates from text and numbers.

import "nyala/store/schema"

const wantDate = "date such as 2006-01-02; a time only if it is midnight"

// dateText parses text as days since 1970. Many programs write a date as its midnight. The result
// is then the day as written, regardless of the time zone.
func (row *Row) dateText(text []byte) (int64, Reason) {
	if days, fault := parseDate(text); fault == "" && days >= dayMin {
		return days, ""
	}
	if days, rest, ok := isoDay(text); ok {
		if len(rest) == 0 {
			return days, ""
		}
		// XML: 2006-01-02Z
		if zone := (moment{}); rest[0] != ' ' && rest[0]|0x20 != 't' && zone.readZone(rest) {
			return days, ""
		}
	}
	if ms, ok := dotNetDate(text); ok {
		return row.dateMillis(ms)
	}
	if m, ok := readMoment(text); ok && m.second == 0 && m.micros == 0 {
		return m.days, ""
	}
	return 0, row.Refuse(BadType, wantDate)
}

// dateMillis reads the milliseconds since 1970 of a midnight in UTC.
func (row *Row) dateMillis(text []byte) (int64, Reason) {
	v, fault := row.timeNumber(Milliseconds, text)
	if fault == "" && v%86400e6 != 0 {
		fault = row.Refuse(BadType, wantDate)
	}
	return v / 86400e6, fault
}

const (
	dayMin = timeMin / 86400e6 // 0001-01-01
	dayMax = 2932896           // 9999-12-31
)

// dateNumber parses a number as days since 1970, as Kafka Connect and Debezium write dates.
// Spreadsheets count days from 1900. It rejects a number that is a day of this century by both
// counts, and digits that spell a date, such as 060102.
func (row *Row) dateNumber(text []byte) (int64, Reason) {
	const spreadsheet2000, spreadsheet2100 = 36526, 73051
	days, fault := exact(text, 0)
	switch {
	case fault != "":
		return 0, row.Refuse(fault, wantDate+"; or an integer number of days since 1970")
	case days < dayMin || days > dayMax:
		return 0, row.Refuse(OutOfRange, wantDate+"; or days since 1970, in the years 1 to 9999")
	case days >= spreadsheet2000 && days < spreadsheet2100:
		return 0, row.Refuse(OutOfRange, wantDate+": this number may be days since 1970 or since 1900, as in spreadsheets")
	case days >= 100_000:
		if _, ok := dayOf(2000+days/10000, days/100%100, days%100); ok {
			return 0, row.Refuse(OutOfRange, wantDate+": these digits spell a date")
		}
	}
	return days, ""
}

// roundsToDate reports whether a column is a date with round. It takes times as well as dates.
func (row *Row) roundsToDate(column int) bool {
	return row.Columns[column].Type.Kind == schema.Date && row.times[column].rounder != nil
}

// appendTime appends microseconds since 1970 to a timestamp column, or their local date to a date with
// round. It appends nothing if there is a reason.
func (row *Row) appendTime(column int, micros int64, reason Reason) Reason {
	if reason == "" && row.roundsToDate(column) {
		if row.Options.NotesRounding && row.times[column].rounder.Time(micros) != micros {
			row.noteRounded(column)
		}
		micros = min(max(row.times[column].rounder.LocalDay(micros), dayMin), dayMax)
	}
	return appendInt(&row.Columns[column], micros, reason)
}

// dateOrTimeText appends text to a date with round. A time at midnight is usually a time like any other,
// whose date may differ in the column's zone.
func (row *Row) dateOrTimeText(column int, text []byte) Reason {
	if days, rest, isDate := isoDay(text); isDate && len(rest) == 0 {
		return appendInt(&row.Columns[column], days, "")
	}
	if row.Options.DatesAtMidnight {
		if m, ok := readMoment(text); ok && m.second == 0 && m.micros == 0 {
			return appendInt(&row.Columns[column], m.days, "")
		}
	}
	if IsNumber(text) {
		return row.dateOrTimeNumber(column, text)
	}
	micros, reason := row.timeText(&row.times[column], text)
	return row.appendTime(column, micros, reason)
}

// dateOrTimeNumber appends a number to a date with round. A number that can be days since 1970 is read
// that way, as in any date column. As a time, it would be in January or February 1970.
func (row *Row) dateOrTimeNumber(column int, text []byte) Reason {
	if days, fault := exact(text, 0); fault == "" && days >= dayMin && days <= dayMax {
		days, reason := row.dateNumber(text)
		return appendInt(&row.Columns[column], days, reason)
	}
	micros, reason := row.timeInUnit(&row.times[column], text)
	return row.appendTime(column, micros, reason)
}
