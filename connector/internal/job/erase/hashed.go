package erase

// Conditions on hashed columns, which get the hashes of their values as alternatives.

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/ingest"
	"nyala/ingest/transform"
	"nyala/store/schema"
	"nyala/store/where"
)

// hashing is what the connectors of a table's lineage hash, or once did. Each secret is tried on each
// column, because a superfluous hash matches nothing.
type hashing struct {
	table        *catalog.Table
	ever, active []string // names of columns
	secrets      []transform.Secret
	used         []string // the hashed columns of the conditions that were rewritten
}

func hashingOf(view *catalog.Snapshot, t *catalog.Table) *hashing {
	h := &hashing{table: t}
	for _, s := range settingsOf(view, t) {
		columns := s.Transforms.HashedColumns(s.Options, t.Schema)
		h.add(columns, s.Transforms.Secret)
		if s.active {
			h.active = append(h.active, columns...)
		}
	}
	return h
}

// connectorSettings are those that a connector has, or once had.
type connectorSettings struct {
	ingest.Settings
	active bool
}

// settingsOf lists the settings of the connectors of a table's lineage, newest first. It also reads the
// revisions that hash or rescue, which outlast the settings versions.
func settingsOf(view *catalog.Snapshot, t *catalog.Table) (all []connectorSettings) {
	var tables, connectors []string
	add := func(text string, active bool) {
		s, _ := control.ParseSettings(text) // those of a newer release are in a revision, too
		all = append(all, connectorSettings{s, active})
	}
	for _, of := range slices.Insert(view.Copies(t), 0, t) {
		tables = append(tables, of.Name, of.FormerName)
		for _, k := range view.ConnectorsOf(of.Name) {
			connectors = append(connectors, k.Name)
			for i, v := range slices.Backward(k.Versions) {
				add(v.Settings, of == t && i == len(k.Versions)-1)
			}
			for _, run := range k.Ended {
				for _, v := range run.Versions {
					add(v.Settings, false)
				}
			}
		}
	}
	for _, r := range view.Definition.Revisions {
		if !strings.Contains(r.Text, "hash_secret") && !strings.Contains(r.Text, "rescue") {
			continue
		}
		if d, err := configs.ParseStoredDefinition(r.Text); err == nil {
			w, _ := control.Wanted(&configs.Config{Connectors: d.Connectors}) // only tables can be invalid
			for _, k := range w.Connectors {
				if slices.Contains(tables, k.Table) || slices.Contains(connectors, k.Name) {
					add(k.Settings, false)
				}
			}
		}
	}
	return all
}

func (h *hashing) add(columns []string, secret transform.Secret) {
	h.ever = append(h.ever, columns...)
	if secret != "" && !slices.Contains(h.secrets, secret) {
		h.secrets = append(h.secrets, secret)
	}
}

// rewrite returns the conditions with the hashes. It leaves other errors to query.Bind.
func (h *hashing) rewrite(conditions []string) ([]string, error) {
	out := slices.Clone(conditions)
	for i, text := range out {
		n, err := where.Parse(text)
		if err != nil {
			continue
		}
		before := len(h.used)
		if err := h.rewriteNode(n); err != nil {
			return nil, err
		}
		if len(h.used) > before {
			out[i] = n.String()
		}
	}
	return out, nil
}

func (h *hashing) rewriteNode(n *where.Node) error {
	for _, arg := range n.Args {
		if err := h.rewriteNode(arg); err != nil {
			return err
		}
	}
	s, in := h.table.Schema, &where.Node{Op: where.In, Left: n.Left, Values: n.Values}
	position, err := where.Column(h.table.Name, s, in.Left.Text)
	if err != nil && len(n.Values) == 1 && !where.IsPath(h.table.Name, s, n.Left.Text) { // 'ann' = email
		in.Left, in.Values = n.Values[0], []where.Operand{n.Left}
		position, err = where.Column(h.table.Name, s, in.Left.Text)
	}
	if err != nil || len(in.Values) == 0 || in.Values[0].Null && len(in.Values) == 1 {
		return nil
	}
	c := &s.Columns[position]
	if c.Type.Kind != schema.String && c.Type.Kind != schema.Binary || !slices.ContainsFunc(h.ever, c.WasNamed) {
		return nil
	}
	h.used = append(h.used, c.Name)
	if n.Op != where.Equal && n.Op != where.NotEqual && n.Op != where.In {
		if slices.Contains(h.active, c.Name) {
			return fmt.Errorf("column %s is hashed, so %s cannot compare its clear values: use = or in", c.Name, n.Op)
		}
		return nil
	}
	bound, err := where.Bind(in.String(), h.table.Name, s, time.Time{})
	if err != nil {
		return nil
	}
	where.OnValues(bound, s, func(t schema.Type, v schema.Value) func(struct{}) bool {
		for _, secret := range h.secrets {
			hash := schema.AppendText(nil, t, schema.Value{Bytes: secret.Hash(t.Kind, v.Bytes)})
			in.Values = append(in.Values, where.Operand{Text: string(hash)})
		}
		return nil
	})
	if n.Op == where.NotEqual {
		in = &where.Node{Op: where.Not, Args: []*where.Node{in}}
	}
	*n = *in
	return nil
}
