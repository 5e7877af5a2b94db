-- Macros that shadow some built-in functions. Their database is last on the search path, so a user's macro of the same name wins, and
-- USE turns them off.
ATTACH ':memory:' AS nyala_utc (HIDDEN);
USE nyala_utc.main;
{{template "fast.sql" .}}
{{$s := .Schema}}

{{range .Shadowed}}
CREATE MACRO nyala_utc.main.{{.}}
{{- if eq . "time_bucket"}}(a, b) AS {{$s}}.{{.}}(a, b), (a, b, c) AS {{$s}}.{{.}}(a, b, c);
{{- else if eq . "date_trunc" "datetrunc" "date_part" "datepart" "strftime"}}(a, b) AS {{$s}}.{{.}}(a, b);
{{- else}}(a) AS {{$s}}.{{.}}(a);
{{- end}}
{{end}}

-- The macros cast in ways that these settings change, and ~/.duckdbrc may have them.
SET search_path = if(current_setting('disable_timestamptz_casts') OR current_setting('old_implicit_casting'),
  'nyala.main', 'nyala.main,nyala_utc.main');
