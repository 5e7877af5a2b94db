package ddl

// The location of a table, and the partitions that its folders stand for.

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/internal/folderpath"
)

// folders is an export's destination and path as an engine sees them.
type folders struct {
	location   string // the URL of the folder that has the outermost partitions
	partitions []folderpath.Partition
}

func foldersOf(engine Engine, export api.ParquetExport) (folders, error) {
	template, err := folderpath.Parse(export.Path)
	if err != nil {
		return folders{}, fmt.Errorf("path %s: %w", export.Path, err)
	}
	location, err := locationOf(engine, export.Location)
	if err != nil {
		return folders{}, err
	}

	// Fixed folders at the start of the path belong to the location. All others must be partitions.
	names := strings.Split(template.String(), "/")
	for !strings.ContainsAny(names[0], "={") { // some folder has a placeholder
		location += "/" + names[0]
		names = names[1:]
	}
	if at := slices.IndexFunc(names, func(name string) bool { return !strings.Contains(name, "=") }); at >= 0 {
		return folders{}, fmt.Errorf("the folder %s of its path is not NAME=VALUE, so it cannot be declared as a partition: "+
			"use a path such as dt={yyyy}-{MM}-{dd}/hr={HH}, or read the folders by their paths", names[at])
	}

	// A metastore keeps names in lower case, and Hive and Impala then look for folders with those names.
	f := folders{location: location, partitions: template.Partitions()}
	for _, p := range f.partitions {
		hasUpperCase := p.Key != strings.ToLower(p.Key) && (engine == Hive || engine == Impala)
		if hasUpperCase || notInNames.MatchString(p.Key) {
			return folders{}, fmt.Errorf("the folder %s= of its path cannot be a partition in this engine: "+
				"use only lower-case letters, digits and _ before the =", p.Key)
		}
	}
	return f, nil
}

// locationOf returns the URL by which an engine reaches a destination.
func locationOf(engine Engine, to string) (string, error) {
	bucket, isS3 := strings.CutPrefix(to, "s3://")
	switch {
	case isS3 && engine == Athena:
		return to, nil
	case engine == Athena:
		return "", errors.New("it is not in S3, the only store that Athena reads: export to s3://BUCKET/PREFIX")
	case isS3:
		return "s3a://" + bucket, nil
	case configs.IsHDFS(to):
		// The destination has the NameNode's HTTP port, and engines need another one. So leave the
		// address to the engine's default file system.
		_, rest, _ := strings.Cut(to, "://")
		_, path, _ := strings.Cut(rest, "/")
		return "hdfs:///" + path, nil
	}
	return "file://" + to, nil
}

// firstProjected begins the dates that Athena projects. The export's start would hide the older folders
// of the job that it has replaced.
var firstProjected = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

// projection returns the table properties from which Athena computes the partitions.
func (f *folders) projection() ([]string, error) {
	var properties []string
	set := func(key, value string) { properties = append(properties, quoteText(key)+" = "+quoteText(value)) }
	set("projection.enabled", "true")

	template := f.location
	for _, p := range f.partitions {
		column := strings.ToLower(p.Key)
		template += "/" + p.Key + "=${" + column + "}"
		settings, err := projectionOf(p)
		if err != nil {
			return nil, err
		}
		for _, s := range settings {
			set("projection."+column+"."+s.key, s.value)
		}
	}

	// Athena itself fills in these variables, so their dollar signs must stay as they are.
	literal := strings.ReplaceAll(quoteText(template+"/"), `\044{`, "${")
	return append(properties, "'storage.location.template' = "+literal), nil
}

type setting struct{ key, value string }

// projectionOf returns the settings that list the values of one partition.
func projectionOf(p folderpath.Partition) ([]setting, error) {
	var has []string
	for _, placeholder := range folderpath.Placeholders {
		if strings.Contains(folderpath.Padded(p.Value), placeholder) {
			has = append(has, placeholder)
		}
	}

	switch beginsWithYear := len(has) > 0 && slices.Equal(has, folderpath.Placeholders[:len(has)]); {
	case beginsWithYear:
		// Athena's NOW is in UTC, and the folders may be in a zone that is ahead.
		unit := []string{"YEARS", "MONTHS", "DAYS", "HOURS"}[len(has)-1]
		return []setting{
			{"type", "date"},
			{"format", javaPattern(p.Value)},
			{"range", folderpath.Fill(p.Value, firstProjected) + ",NOW+1DAYS"},
			{"interval", "1"},
			{"interval.unit", unit},
		}, nil
	case len(has) <= 1:
		return []setting{{"type", "enum"}, {"values", strings.Join(valuesOf(p.Value), ",")}}, nil
	}
	return nil, fmt.Errorf("the values of the folder %s=%s are not dates that Athena can project: "+
		"put all coarser placeholders into it too, or give each placeholder a folder of its own", p.Key, p.Value)
}

// valuesOf lists the values of a partition that has at most one placeholder, which is not the year.
func valuesOf(value string) (values []string) {
	for i := range 31 {
		at := time.Date(2000, time.January, 1+i, i%24, 0, 0, 0, time.UTC)
		if strings.Contains(folderpath.Padded(value), "{MM}") {
			at = firstProjected.AddDate(0, i%12, 0)
		}
		values = append(values, folderpath.Fill(value, at))
	}
	slices.Sort(values)
	return slices.Compact(values)
}

// placeholderOrWord matches the parts of a partition's value that differ in a Java pattern.
var placeholderOrWord = regexp.MustCompile(`\{\w+\}|[A-Za-z]+`)

// javaPattern converts the value of a partition to a pattern of Java's DateTimeFormatter, in which
// literal letters need quotes.
func javaPattern(value string) string {
	return placeholderOrWord.ReplaceAllStringFunc(value, func(part string) string {
		if part[0] == '{' {
			return strings.Trim(part, "{}")
		}
		return "'" + part + "'"
	})
}
