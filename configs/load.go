package configs

// The entry points Load and Parse, their options and their errors.

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"

	"nyala/configs/internal/yamldoc"
)

// Option changes how a configuration is read.
type Option func(*reader)

// Override sets a key of the node section, such as "node.memory", from a flag of `run`. The value
// is validated like those in the file, and takes precedence over them. An error in it names the
// flag, such as --memory.
func Override(key, text string) Option {
	return func(r *reader) {
		var names []string
		for _, flag := range NodeFlags() {
			names = append(names, "node."+flag.Name)
		}
		if slices.Contains(names, key) {
			flag := "--" + strings.TrimPrefix(key, "node.")
			r.Overrides[key] = yamldoc.Value{Text: text, From: flag, At: yamldoc.Position{File: flag}}
			return
		}
		r.Report(yamldoc.Position{File: key}, "",
			yamldoc.Problem{Message: "this key cannot be overridden", Hint: yamldoc.SuggestOrList(key, "the keys", names)})
	}
}

// MemoryLimit derives the default of node.memory from the limit of the process's control group. 0
// means no limit. If the limit is shared with other groups, it can only lower the default.
//
// The default leaves a quarter of the limit to the page cache. It falls below that of a process
// without a limit only if the kernel might otherwise kill the process, which may use a tenth more.
func MemoryLimit(bytes int64, shared bool) Option {
	return func(r *reader) {
		if bytes <= 0 {
			return
		}
		size := min(defaultMemoryBytes, bytes/11*10)
		if !shared {
			size = max(size, bytes/4*3)
		}
		r.defaultMemory = min(max(size>>20<<20, minMemoryBytes), maxMemoryBytes)
	}
}

// OnlyKafka reads only the sections kafka and kafka_clusters. The others may be missing or incomplete.
func OnlyKafka() Option { return func(r *reader) { r.onlyKafka = true } }

// Doubts passes warnings to f. A warning is about a setting that is valid but may be unintended.
func Doubts(f func(Fault)) Option { return func(r *reader) { r.onWarning = f } }

// Load reads a configuration file from disk, using the process's environment. Its error is always
// of type Faults, even if the file cannot be read.
func Load(path string, options ...Option) (*Config, error) {
	data, err := readFile(path)
	if err != nil {
		if cause := (*fs.PathError)(nil); errors.As(err, &cause) {
			err = cause.Err
		}
		return nil, Faults{{File: path, Message: fmt.Sprintf("cannot read the configuration: %v", err)}}
	}
	return Parse(path, data, os.LookupEnv, readFile, append(slices.Clip(options), onDisk)...)
}

// readFile reads at most one byte more than the size limit, so that an endless device cannot
// exhaust memory.
func readFile(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	data, err := io.ReadAll(io.LimitReader(f, max(yamldoc.MaxFileBytes, yamldoc.MaxReferencedBytes)+1))
	return data, errors.Join(err, f.Close())
}

// Parse parses a configuration. name is the file's path: errors start with it, and other files are
// resolved relative to its directory before they are passed to readFile. If env is nil, no variable
// is set. If readFile is nil, no file exists. The error is of type Faults and lists every error.
func Parse(name string, data []byte, env func(string) (string, bool), readFile func(string) ([]byte, error), options ...Option) (*Config,
	error) {
	r, root := parseFile(name, data, env, readFile, options...)
	c := &Config{}
	if root != nil {
		r.readConfig(root, c)
	}
	return r.result(c)
}

// parseFile parses the YAML of a file. The root is nil if the reader has an error that prevents it.
func parseFile(name string, data []byte, env func(string) (string, bool), readFile func(string) ([]byte, error),
	options ...Option) (_ *reader, root *yamldoc.Node) {
	r := newReader(yamldoc.NewSource(name, data), env, readFile)
	for _, option := range options {
		option(r)
	}
	return r, r.Parse()
}

// result returns c, unless the reader has errors.
func (r *reader) result(c *Config) (*Config, error) {
	if err := r.err(); err != nil {
		return nil, err
	}
	return c, nil
}

// readConfig reads the entire file. Each section is read after those that it refers to.
func (r *reader) readConfig(root *yamldoc.Node, c *Config) {
	if root.Kind == yamldoc.KindNull {
		r.Report(root.At, "", yamldoc.Problem{Message: "the file is empty, want at least the cluster section"})
		return
	}
	top := r.section(root, "", "", root.At)
	if !top.Present {
		return
	}
	if r.onlyKafka {
		r.readKafkas(top, c)
		return
	}
	c.Cluster = r.readCluster(top)
	r.readAccess(top, c)
	if r.forClient {
		return
	}
	c.Node, c.Destinations = r.readNode(top)
	if r.forBackups {
		c.Backups = r.readBackups(top, c.Cluster)
		return
	}
	c.DeadLetters = r.readDeadLetters(top)
	r.readKafkas(top, c)
	r.readDefinition(top, c)
	r.checkColdDestinations(root, c)
}

// Nearest returns the known name that a misspelled one most likely means, or "" if none is close.
func Nearest(written string, known []string) string { return yamldoc.Nearest(written, known) }
