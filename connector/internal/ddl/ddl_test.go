package ddl

import (
	"strings"
	"testing"

	"nyala/connector/api"
	"nyala/store/schema"
)

func column(name string, kind schema.Kind) schema.Column {
	return schema.Column{Name: name, Type: schema.Type{Kind: kind}}
}

func events() []schema.Column {
	items := schema.ListOf(schema.StructOf(column("from", schema.Timestamp), column("sku", schema.UUID)))
	items.Name = "items"
	price := schema.Column{Name: "price", Type: schema.Type{Kind: schema.Decimal, Precision: 9, Scale: 2}}
	return []schema.Column{column("order", schema.Int64), column("raw", schema.Binary), price, items}
}

// hourly returns an export that all engines can read, after a change.
func hourly(change func(*api.ParquetExport)) api.ParquetExport {
	e := api.ParquetExport{Location: "s3://lake/events", Path: "dt={yyyy}-{MM}-{dd}/hr={HH}", By: "at"}
	e.TextUUID, e.Int96, e.Snappy = true, true, true
	change(&e)
	return e
}

func TestStatementsOfEachEngine(t *testing.T) {
	const columns = "(\n  `order` BIGINT,\n  `raw` BINARY,\n  `price` DECIMAL(9,2),\n" +
		"  `items` ARRAY<STRUCT<`from`:TIMESTAMP,`sku`:STRING>>"
	const external = "CREATE EXTERNAL TABLE `web_events` " + columns + "\n)\nPARTITIONED BY (`dt` STRING, `hr` STRING)\n" +
		"STORED AS PARQUET\n"
	for engine, want := range map[Engine]string{
		Spark: "CREATE TABLE `web_events` " + columns + ",\n  `dt` STRING,\n  `hr` STRING\n)\nUSING parquet\n" +
			"PARTITIONED BY (`dt`, `hr`)\nLOCATION 's3a://lake/events';MSCK REPAIR TABLE `web_events`",
		Hive: external + "LOCATION 's3a://lake/events'\nTBLPROPERTIES ('discover.partitions' = 'true');MSCK REPAIR TABLE `web_events`",
		Impala: strings.Replace(external, "BINARY", "STRING", 1) +
			"LOCATION 's3a://lake/events';ALTER TABLE `web_events` RECOVER PARTITIONS",
		Athena: external + `LOCATION 's3://lake/events'
TBLPROPERTIES (
  'projection.enabled' = 'true',
  'projection.dt.type' = 'date',
  'projection.dt.format' = 'yyyy-MM-dd',
  'projection.dt.range' = '2000-01-01,NOW+1DAYS',
  'projection.dt.interval' = '1',
  'projection.dt.interval.unit' = 'DAYS',
  'projection.hr.type' = 'enum',
  'projection.hr.values' = '00,01,02,03,04,05,06,07,08,09,10,11,12,13,14,15,16,17,18,19,20,21,22,23',
  'storage.location.template' = 's3://lake/events/dt=${dt}/hr=${hr}/'
)`,
	} {
		d, err := Declare(engine, "web-events", events(), hourly(func(*api.ParquetExport) {}))
		if got := strings.Join(d.Statements, ";"); err != nil || got != want {
			t.Errorf("%s: got %v and\n%s\nwant\n%s", engine, err, got, want)
		}
	}
}

func TestDeclarationFollowsTheExport(t *testing.T) {
	type export = api.ParquetExport
	for _, c := range []struct {
		engine Engine
		change func(*export)
		want   string // in a statement, a note or the error
	}{
		{Hive, func(e *export) { e.Columns = []string{"price", "order"} }, "(\n  `price` DECIMAL(9,2),\n  `order` BIGINT\n)"},
		{Hive, func(e *export) { e.Columns, e.TextUUID = []string{"order"}, false }, "CREATE"},
		{Hive, func(e *export) { e.Location = "swebhdfs://nn:9871/data/events" }, "LOCATION 'hdfs:///data/events'"},
		{Hive, func(e *export) { e.Location = "webhdfs://nn:9870/data" }, "note: The location is in the engine's default file system"},
		{Spark, func(e *export) { e.Location = `/it's; a\${b}` + "\n" }, `LOCATION 'file:///it\'s\073 a\\\044{b}\012'`},
		{Spark, func(e *export) { e.Path = "raw/v1/DT={yyyy}{MM}" }, "PARTITIONED BY (`DT`)\nLOCATION 's3a://lake/events/raw/v1'"},
		{Spark, func(e *export) { e.By = "" }, "note: Each folder is a full copy"},

		{Athena, func(e *export) { e.Path = "Hour={yyyy}-{MM}-{dd}T{HH}" }, `'projection.hour.format' = 'yyyy-MM-dd\'T\'HH'`},
		{Athena, func(e *export) { e.Path = "Hour={yyyy}-{MM}-{dd}T{HH}" }, "'s3://lake/events/Hour=${hour}/'"},
		{Athena, func(e *export) { e.Path = "y={yyyy}/m={MM}" }, "'2000,NOW+1DAYS'"},
		{Athena, func(e *export) { e.Path = "y={yyyy}/m={MM}" }, "'01,02,03,04,05,06,07,08,09,10,11,12'"},
		{Athena, func(e *export) { e.Path = "m={yyyy}{MM}/d={dd}" }, "'01,02,03,"},
		{Athena, func(e *export) { e.Path = "m={yyyy}{MM}/d={dd}" }, ",30,31'"},
		{Athena, func(e *export) { e.Path = "from=kafka/m={yyyy}{MM}" }, "'projection.from.values' = 'kafka'"},

		{Hive, func(e *export) { e.Int96 = false }, "note: Hive before version 4 cannot read the timestamps of column items"},
		{Hive, func(e *export) { e.Snappy = false }, "add compression: snappy"},
		{Spark, func(e *export) { e.TextUUID = false }, "error: column items has Parquet's UUID type"},
		{Spark, func(e *export) { e.Columns = []string{"dropped"} }, "error: the table has no column dropped"},
		{Spark, func(e *export) { e.Path = "{yyyy}/{MM}" }, "error: the folder {yyyy} of its path is not NAME=VALUE"},
		{Spark, func(e *export) { e.Path = "m={yyyy}{MM}/data" }, "error: the folder data of its path is not NAME=VALUE"},
		{Spark, func(e *export) { e.Path = "a.b={yyyy}{MM}" }, "error: the folder a.b= of its path cannot be a partition"},
		{Hive, func(e *export) { e.Path = "DT={yyyy}{MM}" }, "error: the folder DT= of its path cannot be a partition"},
		{Athena, func(e *export) { e.Location = "/lake" }, "error: it is not in S3"},
		{Athena, func(e *export) { e.Path = "y={yyyy}/md={MM}-{dd}" }, "error: the values of the folder md={MM}-{dd} are not dates"},
	} {
		e := hourly(c.change)
		d, err := Declare(c.engine, "events", events(), e)
		got := strings.Join(d.Statements, ";") + strings.Join(append([]string{""}, d.Notes...), "\nnote: ")
		if err != nil {
			got = "error: " + err.Error()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s, %+v: got\n%s\nwant %s", c.engine, e, got, c.want)
		}
	}
}

func TestNamesThatAreNotASCIIGetANote(t *testing.T) {
	d, _ := Declare(Athena, "events", []schema.Column{column("größe", schema.Int8)}, hourly(func(*api.ParquetExport) {}))
	if !strings.Contains(d.Notes[0], "größe") {
		t.Errorf("got %q", d.Notes)
	}
}
