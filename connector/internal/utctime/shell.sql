-- Macros that shadow the built-in functions, and choose between them and fast.sql by the text of the current statement.
-- Their database is last on the search path, so a user's macro of the same name wins, and USE turns them off.
ATTACH ':memory:' AS nyala_utc (HIDDEN);
USE nyala_utc.main;
{{template "fast.sql" .}}
{{$s := .Schema}}

-- The statement without its comments, its strings, the quotes of its names, and the FROM of EXTRACT.
CREATE MACRO {{$s}}.outline(statement_) AS lower(statement_)
  .regexp_replace('''[^'']*''|--[^\n]*|/\*(?s:.*?)\*/|"(\w*)"|"[^"]*"', ' \1 ', 'g')
  .regexp_replace('\s*\.\s*', '.', 'g')
  .regexp_replace('\bextract\s*\(\s*\w*\s+from\b', 'date_part(', 'g');

-- A view could have calls that the text does not show. So each source must be a live table, or be named by WITH.
CREATE MACRO {{$s}}.reads_only_tables(code) AS regexp_matches(code, '\bfrom\b')
  AND NOT regexp_matches(code, '\bfrom\s+[\w.]+(\s+as)?(\s+\w+)?\s*,')
  AND list_has_all(
    string_split('range generate_series{{.Tables}}', ' ') || regexp_extract_all(code, '(\w+)\s+as\s*(?:materialized\s*)?\(', 1),
    regexp_extract_all(code, '\b(?:from|join)\s+(?:nyala\.)?(?:main\.)?([\w.]+)', 1));

-- Arguments may be repeated unless they have a volatile call, a parameter, a subquery, or more than two levels of parentheses.
-- The last test marks the subqueries, removes the calls that pass, and looks for one that is left.
{{$call := printf `\b(%s)\s*\(` .Functions}}
CREATE MACRO {{$s}}.may_repeat_arguments(code) AS NOT regexp_matches(code, '(random|uuid\w*|nextval)\s*\(|[$?]|\b(macro|function)\b')
  AND NOT regexp_replace(code, '\(\s*(select|from|with)\b', '(;', 'g')
    .regexp_replace('{{$call}}([^();]|\(([^();]|\([^();]*\))*\))*\)', '', 'g')
    .regexp_matches('{{$call}}');

-- Whether date_trunc of a column, or its alias, stands beside a comparison. An alias that is also the column's name means the column.
{{$truncation := `date_?trunc\s*\([^,()]*,(?:[\s(]|\bcast\b)*(?:\w+\.)*(\w+)\s*(?:::[\w\s]+|\bas\s[\w\s]+)?\)`}}
CREATE MACRO {{$s}}.compared_words(code) AS
  regexp_extract_all(code, '(\w+)(?:[\s)]|::\s*\w+|\bas\s[\w\s]+\))*(?:[<>=!]|\b(?:between|not|is|in)\b)', 1)
  || regexp_extract_all(code, '(?:[<>=]|\bbetween\b|\band\b)(?:[\s(]|\bcast\b)*(\w+)', 1);
CREATE MACRO {{$s}}.compares_truncation(code) AS regexp_matches(code, '[^:]:\s*date_?trunc|\.date_?trunc') OR list_has_any(
  {{$s}}.compared_words(regexp_replace(code, '{{$truncation}}', 'truncation_', 'g')),
  ['truncation_'] || list_filter(
    regexp_extract_all(code, '{{$truncation}}(?:[\s)]|::\s*\w+)*(?:as\s+)?(\w+)', 2),
    lambda alias_: NOT list_contains(regexp_extract_all(code, '{{$truncation}}', 1), alias_)));

-- The choice must be made before the optimizer runs, but current_query() is never folded. Only a table function evaluates it that
-- early. So query() turns the answer into a type, which chooses an overload: BOOLEAN for the built-in function. The subquery
-- is only bound, and is not part of the plan.
CREATE MACRO {{$s}}.choice(truncates) AS (FROM query(list_transform([{{$s}}.outline(current_query())], lambda code_: CASE
  WHEN current_setting('disable_timestamptz_casts') OR current_setting('old_implicit_casting') THEN 'SELECT false'
  WHEN NOT {{$s}}.reads_only_tables(code_) THEN 'SELECT false'
  WHEN NOT {{$s}}.may_repeat_arguments(code_) THEN 'SELECT false'
  WHEN truncates AND NOT regexp_matches(code_, 'date_?trunc') THEN 'SELECT false'
  WHEN truncates AND {{$s}}.compares_truncation(code_) THEN 'SELECT false'
  ELSE 'SELECT [true]'
END)[1]));

{{range .Parts}}
CREATE MACRO {{$s}}.choose_{{.}}(choice BOOLEAN, ts) AS system.main.{{.}}(ts), (choice, ts) AS {{$s}}.{{.}}(ts);
CREATE MACRO nyala_utc.main.{{.}}(ts) AS {{$s}}.choose_{{.}}({{$s}}.choice(false), ts);
{{end}}

{{range words "date_trunc datetrunc date_part datepart strftime"}}
CREATE MACRO {{$s}}.choose_{{.}}(choice BOOLEAN, a, b) AS system.main.{{.}}(a, b), (choice, a, b) AS {{$s}}.{{.}}(a, b);
CREATE MACRO nyala_utc.main.{{.}}(a, b) AS {{$s}}.choose_{{.}}({{$s}}.choice({{eq . "date_trunc" "datetrunc"}}), a, b);
{{end}}

CREATE MACRO {{$s}}.choose_time_bucket
  (choice BOOLEAN, a, b) AS system.main.time_bucket(a, b), (choice, a, b) AS {{$s}}.time_bucket(a, b),
  (choice BOOLEAN, a, b, c) AS system.main.time_bucket(a, b, c), (choice, a, b, c) AS {{$s}}.time_bucket(a, b, c);
CREATE MACRO nyala_utc.main.time_bucket
  (a, b) AS {{$s}}.choose_time_bucket({{$s}}.choice(false), a, b),
  (a, b, origin) AS {{$s}}.choose_time_bucket({{$s}}.choice(false), a, b, origin);

SET search_path = 'nyala.main,nyala_utc.main';
