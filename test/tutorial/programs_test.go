package tutorial

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/connector/command"
)

var duckdb = flag.String("tutorial.duckdb", "", "the `path` of DuckDB, to check the result of the SQL query as well")

// programs are what the pages expect on the PATH. The test binary acts as each of them.
var programs = map[string]func(args []string) error{
	"nyala": func(args []string) error {
		os.Exit(command.Main(args, os.Stdin, os.Stdout, os.Stderr, os.LookupEnv, command.Tools{}))
		return nil
	},
	"kafka-topics.sh":           createTopic,
	"kafka-console-producer.sh": produceLines,
	"duckdb": func(args []string) error {
		_, err := fmt.Println(strings.Join(args, "\n"))
		return err
	},
}

func TestMain(m *testing.M) {
	program := programs[filepath.Base(os.Args[0])]
	if program == nil {
		os.Exit(m.Run())
	}
	if err := program(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// installPrograms returns a directory that has a link for each of the programs.
func installPrograms(t *testing.T) string {
	self, err := os.Executable()
	check(t, err)
	dir := t.TempDir()
	for name := range programs {
		target := self
		if name == "duckdb" && *duckdb != "" {
			target = *duckdb
		}
		check(t, os.Symlink(target, filepath.Join(dir, name)))
	}
	return dir
}

func option(args []string, name string) string { return args[slices.Index(args, name)+1] }

func createTopic(args []string) error {
	partitions, err := strconv.ParseInt(option(args, "--partitions"), 10, 32)
	if err != nil {
		return err
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(option(args, "--bootstrap-server")))
	if err != nil {
		return err
	}
	defer client.Close()
	_, err = kadm.NewClient(client).CreateTopic(context.Background(), int32(partitions), 1, nil, option(args, "--topic"))
	return err
}

func produceLines(args []string) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(option(args, "--bootstrap-server")), kgo.DefaultProduceTopic(option(args, "--topic")))
	if err != nil {
		return err
	}
	defer client.Close()
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		if err := client.ProduceSync(context.Background(), kgo.StringRecord(lines.Text())).FirstErr(); err != nil {
			return err
		}
	}
	return lines.Err()
}
