package decode

// Dates from text and numbers.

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
	if m, ok := row.readMoment(text); ok && m.second == 0 && m.micros == 0 {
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
