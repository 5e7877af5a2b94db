package directory

// Keeps the Resolver's addresses current and on disk, and reports failing lookups.

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"nyala/store/vfs"
)

// refreshInterval is how often all hosts are looked up. Connected nodes need no lookups, so an outage
// of DNS would otherwise show only when a connection breaks.
const refreshInterval = 15 * time.Second

// Run loops until ctx is done.
func (r *Resolver) Run(ctx context.Context) {
	tick := time.NewTicker(refreshInterval)
	defer tick.Stop()
	for unsaved := false; r.o.Lookup != nil; {
		select {
		case <-ctx.Done():
			return
		case <-r.changed:
			unsaved = true
		case <-tick.C:
			for _, host := range r.hosts() {
				r.start(host)
			}
		}
		if !unsaved {
			continue
		}
		if err := r.save(); err != nil {
			r.o.Logger.Warn("addresses of peers not saved yet", "error", err)
			continue
		}
		unsaved = false
	}
}

// Notes describes the lookups that fail, for the status.
func (r *Resolver) Notes() (notes []string) {
	hosts := map[string][]string{} // by the rest of the note
	for _, host := range r.hosts() {
		ips, failure := r.last(host)
		if failure == "" {
			continue
		}
		effect := "no address is known"
		if len(ips) > 0 {
			effect = "the last known addresses are used"
		}
		rest := fmt.Sprintf("(%s), so %s: check the name servers and their records", failure, effect)
		hosts[rest] = append(hosts[rest], host)
	}
	for _, rest := range slices.Sorted(maps.Keys(hosts)) {
		notes = append(notes, fmt.Sprintf("DNS lookups of %s fail %s", strings.Join(hosts[rest], ", "), rest))
	}
	return notes
}

// hosts returns the names in the nodes' peer addresses, sorted.
func (r *Resolver) hosts() (hosts []string) {
	for _, n := range r.o.Nodes.All() {
		if host, _, named := r.split(n.Peer); named {
			hosts = append(hosts, host)
		}
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}

func (r *Resolver) save() error {
	r.mu.Lock()
	text, err := json.Marshal(r.mu.addresses)
	r.mu.Unlock()
	if err != nil {
		return err
	}
	return vfs.ReplaceFile(r.o.FS, r.o.File, append(text, '\n'))
}

// load returns the saved addresses. An unreadable file is replaced after the next answer.
func (r *Resolver) load() (saved map[string][]netip.Addr) {
	if r.o.Lookup == nil {
		return nil
	}
	text, err := vfs.ReadFile(r.o.FS, r.o.File)
	if err == nil {
		err = json.Unmarshal(text, &saved)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		r.o.Logger.Warn("saved addresses of peers are unreadable, using only DNS", "file", r.o.File, "error", err)
	}
	if err != nil || saved == nil {
		return map[string][]netip.Addr{}
	}
	return saved
}
