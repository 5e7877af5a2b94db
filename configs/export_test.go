package configs

import (
	"bytes"
	"reflect"
	"testing"
)

func TestExportDestinationsAreNormalized(t *testing.T) {
	const head = `cluster: {name: c, replicas: 1, nodes: [{id: n1, peer: 'n1:7401', http: 'n1:7481', data: d}]}
tables: [{name: events, columns: [{name: id, type: int64}], primary_key: [id]}]
`
	for keys, want := range map[string]string{
		"to: s3://lake/events":                                         "s3://lake/events",
		"to: S3://lake/events/":                                        "s3://lake/events",
		"to: s3a://lake, endpoint: minio:90":                           "s3://lake/events",
		"to: s3:/lake//a, region: EU-West-1, credentials_file: keys":   "s3://lake/a/events",
		"to: exports/, every: 1d, file_size: 1GiB, keep: 7d, node: n1": "exports/events",
		"to: /": "/events",
	} {
		c, err := Parse("nyala.yaml", []byte(head+"exports: [{table: events, "+keys+"}]\n"), nil, nil)
		if err != nil {
			t.Errorf("%s: %v", keys, err)
			continue
		}
		if got := c.Exports[0].Location(); got != want {
			t.Errorf("%s: got %s, want %s", keys, got, want)
		}
		var printed bytes.Buffer
		if err := c.Print(&printed); err != nil {
			t.Fatal(err)
		}
		if again, err := Parse("nyala.yaml", printed.Bytes(), nil, nil); err != nil || !reflect.DeepEqual(again.Exports, c.Exports) {
			t.Errorf("%s: is read otherwise after it was printed: %v\n%s", keys, err, &printed)
		}
	}
}
