package dialect

// The functions of dates, times and intervals.

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
)

func (a *adapter) timeCall(c *call) *value {
	switch {
	case c.is(2, "extract", "date_part"):
		return a.extract(c.name, c.arguments[0], c.arguments[1])
	case c.is(2, "date_trunc"):
		return a.truncate(c.arguments[0], c.arguments[1])
	case c.is(3, "date_trunc"):
		zone := c.arguments[2]
		local := a.atTimeZone(c.arguments[1].castTo(Timestamptz), zone)
		return a.atTimeZone(a.truncate(c.arguments[0], local), zone)
	case c.is(2, "timezone"):
		return a.atTimeZone(c.arguments[1], c.arguments[0])
	case c.is(1, "date"):
		return a.convert(c.first(), typeName{typ: Date}).grouped()
	case c.is(3, "date_bin"):
		c.arguments[0] = a.coerce(c.arguments[0], Interval)
		t := a.unifyMoments(c.arguments[1:])
		return c.as(c.name+map[Type]string{Timestamp: "_without_zone", Timestamptz: "_with_zone"}[t], t)
	case c.is(2, "age"):
		a.unifyMoments(c.arguments)
		return c.as(c.name, Interval)
	case c.is(1, "to_timestamp"):
		c.arguments[0] = a.coerce(c.first(), Double)
		return c.as(c.name, Timestamptz)
	case c.is(2, "to_date") && c.arguments[1].constant != nil:
		return a.parseMoment(c.first(), c.arguments[1], Date)
	case c.is(2, "to_timestamp") && c.arguments[1].constant != nil:
		return a.parseMoment(c.first(), c.arguments[1], Timestamptz)
	case c.is(2, "to_char"):
		return a.toChar(c.first(), c.arguments[1])
	case c.name == "make_interval":
		v := c.as(c.name, Interval)
		if unit, _, isNamed := strings.Cut(c.first().sql, " => "); isNamed && len(c.arguments) == 1 {
			v.unit = unitOfText("1 " + unit)
		}
		return v
	}
	return a.timeMacroCall(c)
}

// unifyMoments converts dates and timestamps to one kind of timestamp, in place.
func (a *adapter) unifyMoments(moments []*value) Type {
	common, isTyped := typeInCommon(moments)
	if !isTyped || common == Date {
		common = Timestamptz
	}
	if !common.isMoment() {
		return Unknown
	}

	common = commonType(common, Timestamp)
	for i, v := range moments {
		moments[i] = a.coerce(v, common).castTo(common)
	}
	return common
}

// unitOf returns the singular of a constant unit of time, and "" for an expression.
func unitOf(v *value) string {
	unit := strings.ToLower(v.text())
	singulars := map[string]string{"centuries": "century", "millennia": "millennium"}
	return cmp.Or(singulars[unit], strings.TrimSuffix(unit, "s"))
}

// extract returns a numeric for EXTRACT, and a float for date_part. DuckDB's results are mostly integers,
// and its seconds have no fraction.
func (a *adapter) extract(function string, unit, moment *value) *value {
	part := func(unit *value) *value {
		return a.withTimeMacro(&call{name: "date_part", arguments: []*value{unit, moment}}, Bigint)
	}
	if !isTimeOrSpan(moment.typ) {
		v := part(unit)
		v.typ = a.typeOf(calling("date_part"), unit, moment)
		return v
	}

	var v *value
	switch unitOf(unit) {
	case "":
		return a.macro("any_date_part", Double, unit, moment)
	case "epoch":
		v = fraction(a.microseconds(moment), 1e6)
	case "second":
		v = fraction(part(quoted("microseconds")), 1e6)
	case "millisecond":
		v = fraction(part(quoted("microseconds")), 1e3)
	case "julian":
		v = a.numeric(part(unit))
	default:
		v = fraction(part(unit), 1)
	}

	if function == "date_part" {
		return v.toDouble()
	}
	return v
}

// microseconds returns those since 1970, or those of an interval.
func (a *adapter) microseconds(moment *value) *value {
	switch {
	case moment.micros != "":
		return moment.with("("+moment.micros+")", Bigint)
	case moment.typ == Interval:
		return a.macro("interval_micros", Bigint, moment)
	}
	return moment.wrapped("epoch_us", Bigint)
}

var unitMicros = map[string]int64{"second": 1e6, "minute": 60e6, "hour": 3600e6}

func (a *adapter) truncate(unit, moment *value) *value {
	c := &call{name: "date_trunc", arguments: []*value{unit, moment}}
	t := cmp.Or(commonType(moment.typ, Timestamp), moment.typ)
	if !moment.typ.isMoment() {
		return a.withTimeMacro(c, t)
	}

	if moment.typ == Date {
		moment, t = moment.castTo(Timestamptz), Timestamptz
		c.arguments[1] = moment
	}
	switch name := unitOf(unit); {
	case name == "century" || name == "millennium":
		// They begin with the year 1, whereas DuckDB starts them with the year 0.
		c.arguments[1] = moment.with("("+moment.sql+") - INTERVAL 1 YEAR", t)
		return moment.with("("+c.as(c.name, t).sql+" + INTERVAL 1 YEAR)", t)
	case unitMicros[name] > 0 && t == Timestamptz && !IsUTC(a.Zone):
		// DuckDB would put the hour that occurs twice, when the clocks go back, into one group.
		return a.repeat(func(x []string) string { return fmt.Sprintf("truncate_locally(%s, %d)", x[0], unitMicros[name]) }, t, moment)
	}
	return a.withTimeMacro(c, t)
}

// IsUTC reports whether a name of a time zone is one of those for UTC.
func IsUTC(zone string) bool {
	zone = strings.TrimPrefix(zone, "Etc/")
	return zone == "UTC" || zone == "GMT" || zone == ""
}

// strftimeFields has the fields of to_char that strftime has too.
var strftimeFields = map[string]string{
	"YYYY": "%Y", "YY": "%y", "IYYY": "%G", "MM": "%m", "DD": "%d", "DDD": "%j", "IW": "%V", "ID": "%u", "HH24": "%H", "HH12": "%I",
	"HH": "%I", "MI": "%M", "SS": "%S", "MS": "%g", "US": "%f", "AM": "%p", "PM": "%p", "Mon": "%b", "Dy": "%a", "FMMonth": "%B",
	"FMDay": "%A", "FMDD": "%-d", "FMMM": "%-m", "FMHH24": "%-H", "FMHH12": "%-I",
}

// toCharPattern matches one field, quoted text, or other character. Longer fields come first.
var toCharPattern = regexp.MustCompile(
	`(?s)"[^"]*"|(?i:(?:FM)?(?:IYYY|YYYY|YY|MM|DDD|DD|IW|ID|HH24|HH12|HH|MI|SSSS|SS|MS|US|AM|PM|MONTH|MON|DAY|DY))|.`)

// toChar formats a date or a time by a constant pattern.
func (a *adapter) toChar(moment, pattern *value) *value {
	if pattern.isNull() {
		return pattern
	}
	if pattern.constant == nil || !moment.typ.isMoment() {
		return a.reject("to_char is supported only for a date or timestamp, and a constant pattern: use strftime or printf")
	}
	return a.withTimeMacro(&call{name: "strftime", arguments: []*value{moment, a.timeFormat(pattern.text())}}, Text)
}

// parseMoment is to_date or to_timestamp with a constant pattern.
func (a *adapter) parseMoment(text, pattern *value, t Type) *value {
	format := a.timeFormat(pattern.text())
	has := func(field string) bool { return strings.Contains(format.sql, field) }
	if has("%y") || ((has("%I") || has("%-I")) && !has("%p")) {
		return a.reject("DuckDB would read YY, or HH without AM, as another time: use YYYY and HH24, or strptime")
	}
	return text.with("strptime("+a.coerce(text, Text).sql+", "+format.sql+")", Timestamp).castTo(t)
}

// timeFormat translates a pattern of to_char to one of strftime.
func (a *adapter) timeFormat(pattern string) *value {
	var format strings.Builder
	for _, field := range toCharPattern.FindAllString(pattern, -1) {
		// The case matters only for the fields that print letters.
		translated := strftimeFields[field]
		if upper := strftimeFields[strings.ToUpper(field)]; translated == "" && upper != "%p" {
			translated = upper
		}

		switch {
		case translated != "":
			format.WriteString(translated)
		case field[0] == '"' || !isLetter(field[0]) || field[0] >= 0x80:
			format.WriteString(strings.ReplaceAll(strings.Trim(field, `"`), "%", "%%"))
		default:
			return a.reject("the field %q of a time's pattern is not supported: use strftime or strptime", field)
		}
	}
	return quoted(format.String())
}
