package serializers

// Running the Python and Java writers.

import (
	"bytes"
	"context"
	"embed"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"

	"nyala/ingest/decode"
	"nyala/ingest/decode/protobuf"
	"nyala/store/schema"
	"nyala/test/foreign"
	"nyala/test/kafka"
)

//go:embed write.py requirements.txt Write.java
var programs embed.FS

//go:embed pom.xml
var pom []byte

// Case holds the events as written by one serializer.
type Case struct {
	Topic   string
	Format  string           // its name in a connector's configuration
	Records []decode.Record  // with key, value and headers
	Rows    [][]schema.Value // by record: the expected row of Table
	Schemas []Registered     // the records' schemas, as the registry returns them
}

// Registered is a schema in a registry.
type Registered struct {
	ID     decode.SchemaID
	Schema *decode.WriterSchema
}

// job is a writer's input.
type job struct {
	Avro   string
	Files  [][]byte // Protobuf descriptors; the event's is last
	Events []event
}

// Python writes the events with Confluent's serializers, using the registry at a URL. "mock://" is
// their in-memory registry. If the registry issues GUIDs, there are also cases with ids in headers.
func Python(ctx context.Context, registryURL string) ([]Case, error) {
	return write(func(dir string) (*exec.Cmd, error) {
		interpreter, err := foreign.Python(filepath.Join(dir, "requirements.txt"))
		return exec.CommandContext(ctx, interpreter, "write.py", registryURL), err
	})
}

// Java writes the events with Apache Avro and Google Protobuf: values without a schema id, and no
// keys.
func Java(ctx context.Context) ([]Case, error) {
	return write(func(string) (*exec.Cmd, error) {
		jars, err := kafka.FetchProject(ctx, "", "avro-1.12.0-protobuf-3.25.5", pom)
		return exec.CommandContext(ctx, "java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", filepath.Join(jars, "*"),
			"Write.java"), err
	})
}

// write runs a writer in a directory with the programs. The writer reads a job and prints cases,
// both in JSON.
func write(command func(dir string) (*exec.Cmd, error)) (cases []Case, err error) {
	input, rows, err := prepare()
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "serializers")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	if err := os.CopyFS(dir, programs); err != nil {
		return nil, err
	}
	writer, err := command(dir)
	if err != nil {
		return nil, err
	}
	var words bytes.Buffer
	writer.Dir, writer.Stdin, writer.Stderr = dir, bytes.NewReader(input), &words
	output, err := writer.Output()
	if err == nil {
		err = json.Unmarshal(output, &cases)
	}
	if err != nil {
		return nil, fmt.Errorf("serializers: %s: %w\n%s", writer, err, &words)
	}
	for i := range cases {
		cases[i].Rows = rows
	}
	return cases, nil
}

// prepare builds the job, and the expected rows of its events.
func prepare() (input []byte, rows [][]schema.Value, err error) {
	j := job{Avro: avroSchema().Text}
	if j.Events, err = events(); err != nil {
		return nil, nil, err
	}
	for _, e := range j.Events {
		row, err := e.row(Table())
		if err != nil {
			return nil, nil, err
		}
		rows = append(rows, row)
	}
	file, err := protobuf.Descriptor(protobufSchema())
	if err != nil {
		return nil, nil, err
	}
	for i := 0; i <= file.Imports().Len(); i++ {
		d := protodesc.ToFileDescriptorProto(file)
		d.Name = new("event.proto")
		if i < file.Imports().Len() {
			d = protodesc.ToFileDescriptorProto(file.Imports().Get(i))
		}
		raw, err := proto.Marshal(d)
		if err != nil {
			return nil, nil, err
		}
		j.Files = append(j.Files, raw)
	}
	input, err = json.Marshal(j)
	return input, rows, err
}
