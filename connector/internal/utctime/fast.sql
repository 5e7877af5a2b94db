-- Macros with the results of the built-in functions. DuckDB binds both branches of a CASE for every type of argument, and then
-- drops the branch whose condition is constantly false. cast_to_type keeps the fast branch from changing the result's type.
-- DuckDB may evaluate the constants of a branch before it drops the branch, so casts must not fail.
{{$s := .Schema}}
CREATE SCHEMA {{$s}};

-- The range leaves infinity, and the eras that ICU counts differently, to the built-in functions.
CREATE MACRO {{$s}}.applies(moment, since := '1600-01-01') AS {{.IsTested}}
  AND typeof(moment) = 'TIMESTAMP WITH TIME ZONE'
  AND system.main.current_setting('TimeZone') IN ('UTC', 'Etc/UTC', 'GMT', 'Etc/GMT')
  AND system.main.current_setting('Calendar') = 'gregorian'
  AND try_cast(moment AS TIMESTAMPTZ) BETWEEN since::TIMESTAMPTZ AND '9999-01-01';

-- Casts would use ICU.
CREATE MACRO {{$s}}.without_zone(moment) AS make_timestamp(epoch_us(try_cast(moment AS TIMESTAMPTZ)));
CREATE MACRO {{$s}}.with_zone(moment) AS make_timestamptz(epoch_us(moment));

CREATE MACRO {{$s}}.as_date(moment) AS if({{$s}}.applies(moment), {{$s}}.without_zone(moment)::DATE, moment::DATE);

-- ICU adds milliseconds and microseconds, whose sum is rounded differently from a single quotient.
CREATE MACRO {{$s}}.seconds(micros) AS micros // 1000 / 1e3 + micros % 1000 / 1e6;
CREATE MACRO {{$s}}.epoch(moment) AS CASE
  WHEN {{$s}}.applies(moment, since := '1970-01-01')
    THEN {{$s}}.seconds(epoch_us(try_cast(moment AS TIMESTAMPTZ)))
  ELSE system.main.epoch(moment)
END;

{{range .Parts}}{{if ne . "epoch"}}
CREATE MACRO {{$s}}.{{.}}(moment) AS
  if({{$s}}.applies(moment), system.main.{{.}}({{$s}}.without_zone(moment)), system.main.{{.}}(moment));
{{end}}{{end}}

CREATE MACRO {{$s}}.is_common_unit(unit) AS regexp_full_match(lower(unit::TEXT),
  '((micro|milli)?second|minute|hour|day|week|month|quarter|year|decade|century|millennium)s?|isoyear|(iso)?dow|doy|dayof.*');

-- Units of a fixed length need no calendar. The division rounds towards zero, so it is only for times since 1970.
CREATE MACRO {{$s}}.micros_in(unit) AS
  CASE lower(unit::TEXT) WHEN 'second' THEN 1000000 WHEN 'minute' THEN 60000000 WHEN 'hour' THEN 3600000000 WHEN 'day' THEN 86400000000 END;
CREATE MACRO {{$s}}.round_down(moment, micros) AS make_timestamptz(epoch_us(try_cast(moment AS TIMESTAMPTZ)) // micros * micros);

-- Without a zone, date_trunc rejects some units even in a branch that is dropped.
{{range words "date_trunc datetrunc"}}
CREATE MACRO {{$s}}.{{.}}(unit, moment) AS CASE
  WHEN {{$s}}.micros_in(unit) IS NOT NULL AND {{$s}}.applies(moment, since := '1970-01-01')
    THEN cast_to_type({{$s}}.round_down(moment, {{$s}}.micros_in(unit)), system.main.{{.}}(unit, moment))
  WHEN {{$s}}.is_common_unit(unit) AND lower(unit::TEXT) <> 'isoyear' AND {{$s}}.applies(moment) THEN cast_to_type(
    {{$s}}.with_zone(system.main.{{.}}(if({{$s}}.is_common_unit(unit), unit, 'day'), {{$s}}.without_zone(moment))),
    system.main.{{.}}(unit, moment))
  ELSE system.main.{{.}}(unit, moment)
END;
{{end}}

{{range words "date_part datepart"}}
CREATE MACRO {{$s}}.{{.}}(unit, moment) AS CASE
  WHEN lower(unit::TEXT) = 'epoch' AND typeof(system.main.{{.}}(unit, moment)) = 'DOUBLE'
    THEN cast_to_type({{$s}}.epoch(moment), system.main.{{.}}(unit, moment))
  WHEN {{$s}}.is_common_unit(unit) AND {{$s}}.applies(moment)
    THEN cast_to_type(system.main.{{.}}(unit, {{$s}}.without_zone(moment)), system.main.{{.}}(unit, moment))
  ELSE system.main.{{.}}(unit, moment)
END;
{{end}}

-- strftime takes its arguments in either order, and the fast branch binds in only one. So the type of the second argument
-- chooses an overload. If DuckDB cannot determine that type, it chooses the overload with the most typed parameters.
CREATE MACRO {{$s}}.strftime_by_type
  (probe VARCHAR, again, moment, pattern) AS CASE
    WHEN regexp_full_match(pattern, '([^%]|%-?[aAbBdGHIjmMpSuUVwWyY])*') AND {{$s}}.applies(moment)
      THEN system.main.strftime({{$s}}.without_zone(moment), pattern)
    ELSE system.main.strftime(moment, pattern)
  END,
  (probe BOOLEAN, again BOOLEAN, a, b) AS system.main.strftime(a, b),
  (probe, again, a, b) AS system.main.strftime(a, b);
CREATE MACRO {{$s}}.strftime(a, b) AS {{$s}}.strftime_by_type(b, b, a, b);

-- The start of any bucket is an origin for all others. Taking it from the built-in function also checks the width, and applies
-- an offset once instead of for each row. That does not work for an offset with months, whose lengths differ.
CREATE MACRO {{$s}}.bucket(width, moment, origin) AS
  {{$s}}.with_zone(system.main.time_bucket(width, {{$s}}.without_zone(moment), {{$s}}.without_zone(origin)));
CREATE MACRO {{$s}}.has_months(span) AS system.main.date_trunc('month', try_cast(span AS INTERVAL)) <> INTERVAL 0 DAY;
-- ICU subtracts the months and the days of an interval in another order.
CREATE MACRO {{$s}}.is_mixed(span) AS {{$s}}.has_months(span) AND regexp_matches(span::TEXT, 'day|:');
CREATE MACRO {{$s}}.time_bucket
  (width, moment) AS CASE
    WHEN width::TEXT = '1 month' AND {{$s}}.applies(moment) THEN cast_to_type(
      {{$s}}.with_zone(system.main.date_trunc('month', {{$s}}.without_zone(moment))),
      system.main.time_bucket(width, moment))
    WHEN {{$s}}.applies(moment) THEN cast_to_type(
      {{$s}}.bucket(width, moment, system.main.time_bucket(width, to_timestamp(0))),
      system.main.time_bucket(width, moment))
    ELSE system.main.time_bucket(width, moment)
  END,
  (width, moment, shift) AS CASE
    WHEN (typeof(shift) = 'DATE' OR typeof(shift) ^@ 'TIMESTAMP') AND {{$s}}.applies(moment) THEN cast_to_type(
      {{$s}}.bucket(width, moment, system.main.time_bucket(width, to_timestamp(0), try_cast(shift AS TIMESTAMPTZ))),
      system.main.time_bucket(width, moment, shift))
    WHEN typeof(shift) = 'INTERVAL' AND NOT {{$s}}.is_mixed(shift) AND {{$s}}.applies(moment) THEN cast_to_type(
      if({{$s}}.has_months(width) OR {{$s}}.has_months(shift),
        {{$s}}.with_zone(system.main.time_bucket(width, {{$s}}.without_zone(moment), try_cast(shift AS INTERVAL))),
        {{$s}}.bucket(width, moment, system.main.time_bucket(width, to_timestamp(0), try_cast(shift AS INTERVAL)))),
      system.main.time_bucket(width, moment, shift))
    ELSE system.main.time_bucket(width, moment, shift)
  END;
