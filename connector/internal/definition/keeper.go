package definition

// Keeper, which combines the node's file with the catalog's revisions.

import (
	"fmt"
	"slices"
	"sync"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/ingest/decode"
)

// Keeper provides the definition that a node runs. It is safe for concurrent use.
type Keeper struct {
	node    string
	rules   decode.Rules
	catalog func() *catalog.Snapshot
	mu      struct {
		sync.Mutex
		file    *Definition       // replaced by SetFile
		stored  *Definition       // the last revision that was parsed; reset by SetFile
		view    *catalog.Snapshot // from which running was derived; reset by SetFile
		running *Running
		fitting fitting // of file; reset by SetFile
	}
}

// Definition is one definition in the forms that a node needs. It is immutable.
type Definition struct {
	Config  *configs.Config // the node's file, with this definition
	Wanted  catalog.Wanted
	Exports []configs.Export // those of Config that this node may write
	Digest  string           // of text; "" for a file without a definition
	text    string           // as the catalog stores it
	errors  []string         // what this node cannot run of it
}

// Running is what a node runs under one view of the catalog. It is immutable.
type Running struct {
	*Definition
	File     *Definition // the same as Definition if the node runs its file
	Errors   []string    // they make the cluster unhealthy
	Notes    []string
	rejected bool // the tables cannot follow File
}

// NewKeeper returns a Keeper for a node's file.
func NewKeeper(node string, file *configs.Config, rules decode.Rules, view func() *catalog.Snapshot) (*Keeper, error) {
	k := &Keeper{node: node, rules: rules, catalog: view}
	return k, k.SetFile(file)
}

// SetFile replaces the node's file.
func (k *Keeper) SetFile(c *configs.Config) (err error) {
	file := &Definition{Config: c, Exports: slices.Clone(c.Exports), text: c.StoredDefinition()}
	for i, e := range c.Exports {
		file.Exports[i].Catalog = c.CatalogOf(e)
	}
	if file.Wanted, err = control.Wanted(c, k.rules); err != nil {
		return err
	}
	if c.HasDefinition() {
		file.Digest = control.Fingerprint(file.text)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.mu.file, k.mu.stored, k.mu.view, k.mu.fitting = file, nil, nil, fitting{}
	return nil
}

// Now returns what the node runs.
func (k *Keeper) Now() *Running { return k.At(k.catalog()) }

// Connectors returns the connectors that the node runs.
func (k *Keeper) Connectors() []configs.Connector { return k.Now().Config.Connectors }

// Wanted returns what the leader plans from a view.
func (k *Keeper) Wanted(view *catalog.Snapshot) catalog.Wanted { return k.At(view).Wanted }

// At returns what the node runs under a view.
func (k *Keeper) At(view *catalog.Snapshot) *Running {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.mu.view != view {
		k.mu.view, k.mu.running = view, k.chooseLocked(view)
	}
	return k.mu.running
}

func (k *Keeper) chooseLocked(view *catalog.Snapshot) *Running {
	file, d, newest := k.mu.file, view.Definition, view.Definition.Newest()
	r := &Running{Definition: file, File: file}
	switch {
	case file.Digest == "", d.Online && (file.Digest == d.Files || file.text == newest.Text):
	case d.Ahead:
		r.Notes = []string{fmt.Sprintf("the edited definition is not applied, because it could undo the online change of revision %d: "+
			"run nyala apply FILE, or update the file from nyala config pull", newest.Number)}
	default:
		if no := rejections(file.Wanted, view, k.mu.fitting); len(no) > 0 {
			r.rejected = true
			r.Errors = []string{fmt.Sprintf("the definition in its configuration file is rejected: %s; %s "+
				"(nyala config check FILE --server HOST:PORT shows the lines)", no[0].Message, no[0].Hint)}
		} else if d.Online {
			r.Notes = []string{fmt.Sprintf("the definition differs from revision %d, and takes effect once all nodes have it: "+
				"copy the same file to all nodes and reload them, or run nyala apply FILE", newest.Number)}
		}
	}
	if newest.Number > 0 && (d.Online || file.Digest == "" || r.rejected) {
		if k.mu.stored == nil || k.mu.stored.text != newest.Text {
			k.mu.stored = k.fromRevision(file, newest)
		}
		r.Definition, r.Errors = k.mu.stored, slices.Concat(r.Errors, k.mu.stored.errors)
	}
	return r
}

// fromRevision completes a revision with the node's file. If the node cannot read the revision, the
// result is empty, because its own file could undo later changes.
func (k *Keeper) fromRevision(file *Definition, r catalog.Revision) *Definition {
	d := &Definition{Config: file.Config.WithDefinition(&configs.Config{}), Digest: control.Fingerprint(r.Text), text: r.Text}
	stored, err := configs.ParseStoredDefinition(r.Text)
	if err == nil {
		d.Wanted, err = control.Wanted(file.Config.WithDefinition(stored), k.rules)
	}
	if err != nil {
		d.errors = []string{fmt.Sprintf("it cannot read revision %d of the definition, and runs no connectors or exports: %v",
			r.Number, err)}
		return d
	}
	d.Config = file.Config.WithDefinition(stored)
	for i, e := range stored.Exports {
		if s3, allowed := file.Config.DestinationOf(e); allowed {
			stored.Exports[i].S3, stored.Exports[i].Catalog = s3, file.Config.CatalogOf(e)
			d.Exports = append(d.Exports, stored.Exports[i])
		} else if e.Node == "" || e.Node == k.node {
			d.errors = append(d.errors, fmt.Sprintf("it may not export to %s: add that to node.destinations in its file, and reload it",
				e.To))
		}
	}
	return d
}
