package backup

// The replicas that a node has pinned for running backups, and the requests for them.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/dustin/go-humanize"

	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/peer"
	"nyala/connector/internal/status"
	"nyala/connector/web"
	"nyala/internal/wait"
	"nyala/store"
)

// PinsPath is the prefix of the routes between nodes.
const PinsPath = "/internal/v1/pins/"

const (
	pinLimit   = 30 * time.Second // for one replica to flush
	pinRenewal = 10 * time.Second
	pinExpiry  = time.Minute // so that a backup whose node crashed holds no files
)

type pinKey struct {
	run    string
	tablet catalog.TabletID
}

// pins are the pins on this node.
type pins struct {
	sync.Mutex
	held    map[pinKey]*store.Pin
	renewed map[string]time.Time // by run
}

// pinned describes a pin on any node.
type pinned struct {
	Node   string           `json:"node"`
	Image  store.Image      `json:"image"`
	Ledger []byte           `json:"ledger"`
	Cold   []store.ColdFile `json:"cold,omitempty"`
}

// set replaces a pin, or releases it for nil. It renews the other pins of the run.
func (p *pins) set(key pinKey, pin *store.Pin) {
	p.Lock()
	old := p.held[key]
	p.held[key], p.renewed[key.run] = pin, time.Now()
	if pin == nil {
		delete(p.held, key)
	}
	p.Unlock()
	if old != nil {
		old.Release()
	}
}

func (p *pins) expire() {
	var expired []*store.Pin
	p.Lock()
	for run, at := range p.renewed {
		if time.Since(at) > pinExpiry {
			delete(p.renewed, run)
		}
	}
	for key, pin := range p.held {
		if p.renewed[key.run].IsZero() {
			expired = append(expired, pin)
			delete(p.held, key)
		}
	}
	p.Unlock()
	for _, pin := range expired {
		pin.Release()
	}
}

// notes names the tables of which backups keep many replaced files on this node.
func (p *pins) notes(view *catalog.Snapshot) (notes []string) {
	p.Lock()
	held := maps.Clone(p.held)
	p.Unlock()
	kept, total := map[catalog.TableID]int64{}, map[catalog.TableID]int64{}
	for key, pin := range held {
		if t, ok := view.Tablet(key.tablet); ok {
			kept[t.Table] += pin.ReplacedBytes()
			total[t.Table] += pin.Bytes
		}
	}
	for _, t := range view.Tables {
		if status.KeepsMuch(kept[t.ID], total[t.ID]) {
			notes = append(notes, fmt.Sprintf("a backup keeps %s of replaced files of table %s until it has copied them: "+
				"wait, or find it with nyala job list and cancel it", humanize.Bytes(uint64(kept[t.ID])), t.Name))
		}
	}
	return notes
}

func (p *pins) open(key pinKey, hash string) (io.ReadCloser, error) {
	p.Lock()
	pin := p.held[key]
	p.Unlock()
	if pin == nil {
		return nil, errors.New("its files are no longer pinned: the node has restarted, or was cut off")
	}
	return pin.Open(hash)
}

// pinHere pins this node's replica, with every row that was committed before the caller read a
// generation of the catalog. It does not wake the tablet.
func (s *Service) pinHere(ctx context.Context, key pinKey, generation uint64) (out pinned, _ error) {
	view, err := s.System.Catalog.Await(ctx, generation)
	if err != nil {
		return out, err
	}
	tablet, err := s.Replicas.OpenTablet(key.tablet)
	if err != nil {
		return out, err
	}
	if err := s.Standins.Decline(ctx, tablet); err != nil {
		return out, err
	}
	if t, ok := view.Tablet(key.tablet); !ok || t.Asleep == nil || tablet.Durable().Index < t.Asleep.Closed {
		if err := tablet.FlushCommitted(ctx); err != nil {
			return out, err
		}
	}
	pin, err := tablet.Pin()
	if err != nil {
		return out, err
	}
	s.pins.set(key, pin)
	return pinned{s.System.Self.Node, pin.Image, pin.Ledger.AppendTo(nil), pin.Cold()}, nil
}

func keyOf(r *http.Request) pinKey {
	id, _ := strconv.ParseUint(r.PathValue("tablet"), 10, 64) // no tablet has the id 0
	return pinKey{r.PathValue("run"), catalog.TabletID(id)}
}

func (k pinKey) path(last any) string {
	return fmt.Sprintf("%s%s/%d/%v", PinsPath, k.run, k.tablet, last)
}

// ServePin is pinHere for another node.
func (s *Service) ServePin(w http.ResponseWriter, r *http.Request) error {
	generation, err := strconv.ParseUint(r.PathValue("generation"), 10, 64)
	if err != nil {
		return web.BadRequest("generation: %v", err)
	}
	ctx, cancel := context.WithTimeout(r.Context(), pinLimit)
	defer cancel()
	out, err := s.pinHere(ctx, keyOf(r), generation)
	if err != nil {
		return Failed(err)
	}
	return web.WriteJSON(w, out)
}

// ServeRelease releases a pin, and renews the others of its run.
func (s *Service) ServeRelease(w http.ResponseWriter, r *http.Request) error {
	s.pins.set(keyOf(r), nil)
	return web.WriteJSON(w, struct{}{})
}

// ServePinned responds with a pinned object.
func (s *Service) ServePinned(w http.ResponseWriter, r *http.Request) error {
	in, err := s.pins.open(keyOf(r), r.PathValue("hash"))
	if err != nil {
		return Failed(err)
	}
	return Send(w, r, in)
}

// pin pins one replica of a tablet.
func (b *run) pin(ctx context.Context, view *catalog.Snapshot, t *catalog.Tablet) (out pinned, err error) {
	self, key := b.System.Self, pinKey{b.name, t.ID}
	replicas := b.FittestFirst(t.Replicas)
	if i := slices.IndexFunc(replicas, func(r catalog.Replica) bool { return r.Member == self }); i > 0 {
		own := replicas[i]
		replicas = slices.Insert(slices.Delete(replicas, i, i+1), 0, own)
	}
	if _, suspect := b.damaged.LoadAndDelete(t.ID); suspect {
		rand.Shuffle(len(replicas), func(i, j int) { replicas[i], replicas[j] = replicas[j], replicas[i] })
	}
	for _, r := range replicas {
		ctx, cancel := context.WithTimeout(ctx, pinLimit)
		if r.Member == self {
			out, err = b.pinHere(ctx, key, view.Generation)
		} else {
			err = b.Peers.Post(ctx, r.Node, key.path(view.Generation), &out)
		}
		cancel()
		if err == nil {
			return out, nil
		}
	}
	return out, fmt.Errorf("no replica of tablet %d is available: %w", t.ID, err)
}

// release releases a pin. If that fails, the pin expires.
func (b *run) release(ctx context.Context, node string, id catalog.TabletID) {
	key := pinKey{b.name, id}
	if node == b.System.Self.Node {
		b.pins.set(key, nil)
		return
	}
	ctx, cancel := context.WithTimeout(ctx, peer.CallLimit)
	defer cancel()
	_ = b.Peers.Post(ctx, node, key.path("release"), &struct{}{})
}

// renewPins keeps the run's pins on all nodes until ctx is done.
func (b *run) renewPins(ctx context.Context) {
	for wait.Sleep(ctx, pinRenewal) {
		for _, n := range b.System.Catalog.Snapshot().Nodes {
			b.release(ctx, n.Name, 0)
		}
	}
}
