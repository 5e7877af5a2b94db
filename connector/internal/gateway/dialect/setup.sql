-- What every statement gets. Variables of lambdas end in _, so that they do not hide a column in an argument.
SET default_null_order = 'nulls_last_on_asc_first_on_desc';
SET preserve_identifier_case = false;

CREATE MACRO memory.main.version() AS 'PostgreSQL 15.0 (Nyala with DuckDB ' || system.main.version() || ')';
CREATE MACRO memory.main.current_database() AS 'nyala';
CREATE MACRO memory.main.current_catalog() AS 'nyala';
CREATE MACRO memory.main.current_schemas(implicit) AS
  if(implicit, ['pg_catalog'], []) || regexp_extract_all(system.main.current_setting('search_path'), 'nyala\."?(\w+)', 1);
CREATE MACRO memory.main.current_schema() AS memory.main.current_schemas(false)[1];

-- LIKE and ILIKE, in which a backslash escapes. DuckDB folds the condition if the pattern is a constant, and then optimizes as usual.
CREATE MACRO memory.main."~~"(content, pattern) AS
  if(contains(pattern::TEXT, '\'), like_escape(content, pattern, '\'), system.main."~~"(content, pattern));
CREATE MACRO memory.main."!~~"(content, pattern) AS
  if(contains(pattern::TEXT, '\'), not_like_escape(content, pattern, '\'), system.main."!~~"(content, pattern));
CREATE MACRO memory.main."~~*"(content, pattern) AS
  if(contains(pattern::TEXT, '\'), ilike_escape(content, pattern, '\'), system.main."~~*"(content, pattern));
CREATE MACRO memory.main."!~~*"(content, pattern) AS
  if(contains(pattern::TEXT, '\'), not_ilike_escape(content, pattern, '\'), system.main."!~~*"(content, pattern));

-- Regular expressions. The operators that end in @ are explained in adapt.go.
CREATE MACRO memory.main."~@"(content, pattern) AS regexp_matches(content, pattern, 's'), (bits) AS ~bits;
CREATE MACRO memory.main."!~@"(content, pattern) AS NOT regexp_matches(content, pattern, 's');
CREATE MACRO memory.main."~*"(content, pattern) AS regexp_matches(content, pattern, 'is');
CREATE MACRO memory.main."!~*"(content, pattern) AS NOT regexp_matches(content, pattern, 'is');
-- The result is the pattern's first group if it has one, and otherwise its match.
CREATE MACRO memory.main.substring_matching(content, pattern) AS
  regexp_extract_all(content, pattern, contains(regexp_replace(pattern, '\\.|\[[^\]]*\]|\(\?', '', 'g'), '(')::INT, 's')[1];

-- JSON.
CREATE MACRO memory.main.json_pointer_of(steps) AS coalesce(list_aggregate(
  list_transform(
    regexp_replace(steps::TEXT, '^\{(.*)\}$', '[\1]')::TEXT[], -- a list, or the text {a,b}
    lambda step_: '/' || replace(replace(step_, '~', '~0'), '/', '~1')),
  'string_agg', ''), '$');
CREATE MACRO memory.main."->@"(document, step) AS json_extract(document, step);
CREATE MACRO memory.main."->>@"(document, step) AS json_extract_string(document, step);
CREATE MACRO memory.main."|>@"(document, steps) AS json_extract(document, memory.main.json_pointer_of(steps));
CREATE MACRO memory.main."|>>@"(document, steps) AS json_extract_string(document, memory.main.json_pointer_of(steps));

-- Arrays. array_in reads a literal such as {a,"b c",NULL}.
CREATE MACRO memory.main.array_in(literal) AS CASE
  WHEN regexp_full_match(literal, '\{("(\\.|[^"\\])*"|[^{}"\\])*\}', 's') THEN list_transform(
    regexp_extract_all(literal[2:-2], '"(\\.|[^"\\])*"|[^,\s]([^,]*[^,\s])?', 0, 's'),
    lambda element_: CASE
      WHEN element_[1] = '"' THEN regexp_replace(element_[2:-2], '\\(.)', '\1', 'gs')
      WHEN upper(element_) <> 'NULL' THEN element_
    END)
  ELSE error('malformed or nested array literal: write ARRAY[...]')
END;
CREATE MACRO memory.main.empty_array(literal) AS [];
CREATE MACRO memory.main.array_lower(elements, dimension) AS if(array_length(elements, dimension) > 0, 1, NULL);
CREATE MACRO memory.main.array_upper(elements, dimension) AS nullif(array_length(elements, dimension), 0)::INT;
CREATE MACRO memory.main.string_to_array(content, separator) AS TABLE SELECT string_split(content, separator) AS string_to_array;

-- date_bin counts microseconds, unlike time_bucket, which follows the calendar of the time zone.
CREATE MACRO memory.main.date_bin_width(width) AS CASE
  WHEN year(width) <> 0 OR month(width) <> 0 OR epoch_us(width) <= 0 THEN error('date_bin needs a positive interval without months')
  ELSE epoch_us(width)
END;
CREATE MACRO memory.main.date_bin_start(width, moment, origin) AS moment - ((moment - origin) % width + width) % width;
CREATE MACRO memory.main.date_bin
  (width, moment TIMESTAMP, origin) AS make_timestamp(
    memory.main.date_bin_start(memory.main.date_bin_width(width::INTERVAL), epoch_us(moment), epoch_us(origin::TIMESTAMP))),
  (width, moment TIMESTAMPTZ, origin) AS make_timestamptz(
    memory.main.date_bin_start(memory.main.date_bin_width(width::INTERVAL), epoch_us(moment), epoch_us(origin::TIMESTAMPTZ)));

-- A number as text for a cast to a decimal. It has no negative exponent, because DuckDB would round '9e-07' to 0.01. The lambda
-- makes DuckDB evaluate the number only once.
CREATE MACRO memory.main.without_exponent(digits) AS regexp_replace(digits, '^(-?)(\d)(?:\.(\d*))?[eE]-0*[1-9]\d*$',
  '\1' || '0.' || repeat('0', least(try_cast(regexp_extract(digits, '\d+$') AS INT), 40) - 1) || '\2\3');
CREATE MACRO memory.main.decimal_text(number) AS list_transform([number::TEXT],
  lambda digits_: if(contains(digits_, 'e-') OR contains(digits_, 'E-'), memory.main.without_exponent(digits_), digits_))[1];

-- The cast of a literal in PostgreSQL's hex format.
CREATE MACRO memory.main.bytea(literal) AS unhex(literal[3:]);

-- to_timestamp and to_date, with the patterns that Superset and Metabase use. In a macro, strptime's format must be a literal.
CREATE MACRO memory.main.parse_by_pattern(content, pattern) AS CASE pattern
  WHEN 'YYYY-MM-DD' THEN strptime(content, '%Y-%m-%d')
  WHEN 'YYYY-MM-DD HH24:MI:SS' THEN strptime(content, '%Y-%m-%d %H:%M:%S')
  WHEN 'YYYY-MM-DD HH24:MI:SS.US' THEN strptime(content, '%Y-%m-%d %H:%M:%S.%f')
  WHEN 'YYYYMMDDHH24MISS' THEN strptime(content, '%Y%m%d%H%M%S')
  ELSE error('the pattern ' || pattern || ' is not supported: use strptime')
END;
CREATE MACRO memory.main.to_date(content, pattern) AS memory.main.parse_by_pattern(content, pattern)::DATE;
CREATE MACRO memory.main.to_timestamp
  (unix_time) AS system.main.to_timestamp(unix_time),
  (content, pattern) AS memory.main.parse_by_pattern(content, pattern)::TIMESTAMPTZ;
