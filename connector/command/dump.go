package command

// The commands for the files of a stopped node: nyala check, and nyala dump wal, manifest, rowset
// and entry.

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"nyala/connector/catalog"
	"nyala/connector/internal/node"
	"nyala/store"
	"nyala/store/rowset"
	"nyala/store/vfs"
)

func (p *program) dumpCommand() *cobra.Command {
	files := vfs.OS()
	return onlyCommands(&cobra.Command{Use: "dump", Short: "Print the content of a data file in readable form"},
		p.dumpOne("wal DIR...", "a node's write-ahead log, record by record",
			`Prints the write-ahead log in a node's data directory, or in its wal subdirectory: segments, drains,
and every record with its position.`,
			func(name string, w io.Writer) error { return node.DumpLog(files, name, w) }),
		p.dumpOne("manifest PATH...", "the manifest of a tablet or of the catalog",
			`For a tablet's directory or manifest file, prints the durable index, the ledger, and the rowsets
with their sizes, hashes and dead row counts. For the catalog directory, prints the nodes, tables,
tablets and checkpoints. For a node's data directory, prints all of these.`,
			func(name string, w io.Writer) error { return node.DumpManifest(files, name, w) }),
		p.dumpOne("rowset FILE...", "the layout of a DiskRowSet or an exported file",
			`Prints the layout of a DiskRowSet (pass its .parquet or .keys file) or of an exported Parquet file:
the row groups, the columns with their encodings, sizes and bounds, and the footer.`,
			func(name string, w io.Writer) error { return dumpRowSet(files, name, w) }),
		p.dumpOne("entry FILE...", "a single log entry",
			`Decodes a log entry, which is either a batch of rows with the offsets that it covers, or a command
for a tablet or the catalog. Each FILE contains one entry as it was proposed. Pass - for standard
input.`,
			p.dumpEntry),
	)
}

func (p *program) dumpOne(use, short, long string, dump func(name string, w io.Writer) error) *cobra.Command {
	kind, _, _ := strings.Cut(use, " ")
	return &cobra.Command{
		Use: use, Short: "Print " + short, Long: long,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 {
				return usageError("nyala dump %s needs a path", kind)
			}
			return nil
		},
		RunE: func(_ *cobra.Command, args []string) error {
			for _, name := range args {
				if name != "-" {
					name = filepath.ToSlash(filepath.Clean(name))
				}
				if err := dump(name, p.stdout); err != nil {
					return err
				}
			}
			return nil
		},
	}
}

// dumpRowSet prints a DiskRowSet if both of its files exist, and otherwise only the Parquet file.
func dumpRowSet(files vfs.FS, name string, w io.Writer) error {
	if strings.HasSuffix(name, ".cold") {
		return fmt.Errorf("%s has only the indexes of a cold rowset: nyala dump manifest shows where its files are", name)
	}
	base := strings.TrimSuffix(strings.TrimSuffix(name, rowset.ParquetSuffix), rowset.KeysSuffix)
	_, err := files.Stat(base + rowset.KeysSuffix)
	if err == nil {
		r, err := rowset.Open(files, base)
		if err != nil {
			return err
		}
		return errors.Join(r.Dump(w), r.Close())
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	f, err := rowset.OpenFile(files, name)
	if err != nil {
		return err
	}
	return errors.Join(f.Dump(w), f.Close())
}

// dumpEntry prints a log entry of a tablet or of the system group.
func (p *program) dumpEntry(name string, w io.Writer) (err error) {
	var entry []byte
	if name == "-" {
		entry, err = io.ReadAll(p.stdin)
	} else {
		entry, err = vfs.ReadFile(vfs.OS(), name)
	}
	if err != nil {
		return err
	}
	err = store.Validate(entry)
	if err == nil {
		_, err = fmt.Fprintln(w, store.DumpEntry(entry))
		return err
	}
	var text bytes.Buffer
	if catalog.DumpCommand(entry, &text) == nil {
		_, err = w.Write(text.Bytes())
		return err
	}
	return fmt.Errorf("%s: neither a tablet entry nor a catalog entry: %w", name, err)
}

func (p *program) checkCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "check DATA_DIR",
		Short: "Verify all files of a stopped node",
		Long: `Verifies all files in the data directory of a stopped node: its write-ahead log, its catalog, and
the rows and keys of its tablets. Reports each problem with its file and position, but repairs
nothing. The exit status is 0 only if all files are intact.`,
		Example: `  nyala check data/n1`,
		Args:    arguments("DATA_DIR"),
		RunE:    func(_ *cobra.Command, args []string) error { return p.check(args[0]) },
	}
}

func (p *program) check(dir string) error {
	r, err := node.CheckData(vfs.OS(), filepath.ToSlash(filepath.Clean(dir)))
	if err != nil {
		return err
	}
	for _, problem := range r.Problems {
		if _, err := fmt.Fprintln(p.stdout, problem); err != nil {
			return err
		}
	}
	if len(r.Problems) > 0 {
		return fmt.Errorf(
			"%s is damaged (%s): if the other nodes are healthy, move the directory aside and start this node with an empty one",
			dir, plural(len(r.Problems), "problem"))
	}
	fmt.Fprintf(p.stdout, "%s is intact: node %s of cluster %s, incarnation %s, %s\n", dir, r.Identity.Node, r.Identity.Cluster,
		r.Identity.Incarnation, plural(r.Tablets, "tablet"))
	return nil
}
