package cold

// Where the cluster runs, and whether that is where its objects were claimed from.

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"nyala/connector/catalog"
	"nyala/connector/internal/feature"
	"nyala/store/vfs"
)

// machineFile identifies a machine that runs systemd. The host name would not do, because a container gets
// a new one with each start.
const machineFile = "/etc/machine-id"

// directoryOf returns the value of catalog.ColdSite.Directory for a node.
func directoryOf(e *feature.Environment) string {
	directory, err := filepath.Abs(e.Self.Data)
	if err != nil {
		directory = e.Self.Data
	}
	id, err := vfs.ReadFile(e.FS, machineFile)
	if err != nil || len(id) == 0 {
		return directory
	}
	digest := sha256.Sum256(id) // the id itself is meant to stay on its machine
	return fmt.Sprintf("%s on machine %x", directory, digest[:4])
}

// site returns where the cluster runs now.
func (s *Service) site(view *catalog.Snapshot) *catalog.ColdSite {
	site := &catalog.ColdSite{At: s.Clocks.Times().Timestamp}
	for _, n := range view.Nodes {
		site.Addresses = append(site.Addresses, n.Peer)
	}
	slices.Sort(site.Addresses)
	if len(view.Nodes) == 1 {
		site.Directory = s.directory
	}
	return site
}

// errElsewhere is wrapped by the error of a cluster that runs at none of the addresses of its last claim.
var errElsewhere = errors.New("so nothing is uploaded or deleted there; first see nyala status")

// checkHome returns an error unless this node is at one of the addresses of the last claim.
//
// It looks at this node alone, because the catalog of a copy keeps the original's address for each node until
// that node has started. If only some nodes get new addresses, one of the others claims with the new list.
func (s *Service) checkHome(view *catalog.Snapshot, known *catalog.ColdStore) error {
	own := &catalog.ColdSite{Addresses: []string{s.Self.Peer}, Directory: s.directory}
	switch {
	case known.Home == nil || known.Home.Overlaps(own):
		return nil
	case s.isElsewhere(view, known):
		return fmt.Errorf("%s: %w", s.describeCopy(view, known), errElsewhere)
	}
	return fmt.Errorf("node %s has a new address, which another node has yet to add to the claim of %s", s.Self.ID, known.To)
}

// isElsewhere reports whether no running node is at an address of the last claim.
func (s *Service) isElsewhere(view *catalog.Snapshot, known *catalog.ColdStore) bool {
	return s.runsApartFrom(view, known.Home)
}

// runsApartFrom reports whether a site is known, and no running node is at one of its addresses.
func (s *Service) runsApartFrom(view *catalog.Snapshot, site *catalog.ColdSite) bool {
	running := s.site(view)
	for _, n := range view.Nodes {
		if n.State == catalog.NodeDown && n.Name != s.Self.ID {
			running.Addresses = slices.DeleteFunc(running.Addresses, func(address string) bool { return address == n.Peer })
		}
	}
	return site != nil && !site.Overlaps(running)
}

// isHomeOutdated reports whether the next claim would have other addresses than the last.
func (s *Service) isHomeOutdated(view *catalog.Snapshot, known *catalog.ColdStore) bool {
	return known.Home == nil || !slices.Equal(known.Home.Addresses, s.site(view).Addresses)
}

func (s *Service) describeCopy(view *catalog.Snapshot, known *catalog.ColdStore) string {
	if len(known.Tokens) == 0 {
		return fmt.Sprintf("this cluster is a copy, or has been copied: it runs at %s, but the objects in %s belong to the cluster "+
			"with this cluster's id at %s", s.site(view), known.To, known.Home)
	}
	return fmt.Sprintf("this cluster is a copy, or has moved: it runs at %s, but its objects in %s belong to the cluster at %s",
		s.site(view), known.To, known.Home)
}

// encodeNote returns the content of a file in the directory owner: a line of text, and the writer's site.
func encodeNote(text string, site *catalog.ColdSite) []byte {
	encoded, _ := json.Marshal(site) // it has only strings and a number
	return fmt.Appendf(nil, "%s\n%s\n", text, encoded)
}

// note is a file in the directory owner.
type note struct {
	exists bool
	text   string
	site   *catalog.ColdSite // nil in a file of data format 9
}

func parseNote(content []byte) note {
	text, rest, _ := strings.Cut(string(content), "\n")
	var site catalog.ColdSite
	if err := json.Unmarshal([]byte(rest), &site); err != nil || len(site.Addresses) == 0 {
		return note{exists: true, text: text}
	}
	return note{exists: true, text: text, site: &site}
}
