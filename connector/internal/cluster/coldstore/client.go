package coldstore

// The Client, which opens destinations, and reads for the store.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/connector/export/place"
	"nyala/connector/internal/stall"
	"nyala/internal/wait"
	"nyala/store"
	"nyala/store/vfs"
)

// The kinds of work whose failures the status reports. Their subject is a destination, an object or a table.
const (
	WorkRead     = "read cold storage"
	WorkObject   = "read cold object"
	WorkClaim    = "claim cold storage"
	WorkOffload  = "offload"
	WorkManifest = "write cold manifests"
	WorkRecall   = "recall"
	WorkSweep    = "sweep cold storage"
)

const (
	// readLimit is how long a read may make no progress. With a second read, it fails within the 30 s that users are promised.
	readLimit = 24 * time.Second
	// failingLimit replaces readLimit after a failure, so that waiting reads do not pile up. A cached failure
	// would be quicker, but would outlast the outage.
	failingLimit = 3 * time.Second
	// A write that needs cold rows is proposed only within trustedFor of a successful read.
	trustedFor = 10 * time.Second
)

// Options are the dependencies of a Client.
type Options struct {
	Node      string
	Own       []string               // its data directory and its disks
	File      func() *configs.Config // the node's current file
	Catalog   func() *catalog.Snapshot
	FS        vfs.FS                                // for destinations that are directories
	Go        func(func(context.Context))           // runs a function in a goroutine that the node waits for
	Attempted func(work, subject string, err error) // gets the outcome of each read
	Requested func(operation string, bytes int64)   // gets each operation, for the metrics
	Wrap      func(place.Place) place.Place         // adds faults; only tests set it
	// Dial connects to the server of a bucket. nil means TCP.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

// Client implements store.ColdStorage. It is safe for concurrent use.
type Client struct {
	options Options
	putting wait.Semaphores // by location: held while Put has the object
	mu      struct {
		sync.Mutex
		destinations map[string]*destination
		lost         []catalog.LostObject // until TakeLost
		failed       []string             // the objects whose last read has failed, up to failedMax
	}
}

// destination is an open destination. Client.mu guards the fields after the blank line.
type destination struct {
	place.Place
	to       string
	settings configs.S3

	succeeded   time.Time // when the last successful read ended
	failure     error     // of the last read, or nil
	probing     bool
	passedProbe bool            // see probeIfNew
	verified    map[string]bool // the locations that Put has read back, up to verifiedMax
}

// New returns a Client, which the caller must close.
func New(o Options) *Client {
	c := &Client{options: o}
	c.mu.destinations = map[string]*destination{}
	return c
}

// Close closes the idle connections.
func (c *Client) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, d := range c.mu.destinations {
		d.Close()
	}
}

// open returns a destination, and opens it again if the node's file has changed its settings.
func (c *Client) open(to string) (*destination, error) {
	allowed, ok := c.options.File().ColdDestination(to)
	if !ok {
		return nil, fmt.Errorf("node %s may not use %s: add it to node.destinations in its file, and reload that", c.options.Node, to)
	}
	if own := c.ownDirectoryAbove(to); own != "" {
		return nil, fmt.Errorf("%s is within the directory %s of node %s, and would be lost with it: choose a shared directory",
			to, own, c.options.Node)
	}
	_, settings, err := allowed.OnThisMachine(os.LookupEnv)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	old := c.mu.destinations[to]
	if old != nil && old.settings == settings {
		return old, nil
	}
	p, err := place.Open(to, c.placeOptions(settings))
	if err != nil {
		return nil, err
	}
	if c.options.Wrap != nil {
		p = c.options.Wrap(p)
	}
	if old != nil {
		old.Close()
	}
	c.mu.destinations[to] = &destination{Place: p, to: to, settings: settings, verified: map[string]bool{}}
	return c.mu.destinations[to], nil
}

func (c *Client) placeOptions(settings configs.S3) place.Options {
	return place.Options{FS: c.options.FS, S3: settings, Env: os.LookupEnv, Dial: c.options.Dial, SharesNames: true, Erases: true}
}

// ownDirectoryAbove returns the directory of Options.Own that a destination is at or below, or "".
func (c *Client) ownDirectoryAbove(to string) string {
	if place.IsS3(to) {
		return ""
	}
	for _, own := range c.options.Own {
		if absolute, err := filepath.Abs(own); err == nil && strings.HasPrefix(to+"/", filepath.ToSlash(absolute)+"/") {
			return own
		}
	}
	return ""
}

// ownerDirectory has the claims, and the other files that belong to no tablet.
const ownerDirectory = "owner"

// objectDepth is the number of elements that follow the destination in the location of a rowset's file.
const objectDepth = 4

// Split returns the destination of a rowset's file, and its name there.
func Split(location string) (to, name string) {
	to = location
	for range objectDepth {
		to = to[:max(strings.LastIndexByte(to, '/'), 0)]
	}
	return to, strings.TrimPrefix(location[len(to):], "/")
}

type requestFunc func(context.Context, place.Place) error

// run ends a request once it has made no progress for limit.
func (d *destination) run(ctx context.Context, limit time.Duration, request requestFunc) error {
	return stall.Run(ctx, d.to, limit, func(ctx context.Context) error { return request(ctx, d.Place) })
}

// read runs a read for as long as it makes progress, and records its outcome. That a file is missing or short is a response
// like any other.
func (c *Client) read(ctx context.Context, to string, impatient bool, request requestFunc) error {
	d, err := c.open(to)
	if err != nil {
		c.options.Attempted(WorkRead, to, err)
		return err
	}
	c.mu.Lock()
	limit := readLimit
	if d.failure != nil && impatient {
		limit = failingLimit
	}
	c.mu.Unlock()

	switch err = d.run(ctx, limit, request); {
	case err == nil, errors.Is(err, fs.ErrNotExist), errors.Is(err, place.ErrShort):
		c.record(d, nil)
		return err
	case ctx.Err() != nil:
		return err
	}
	c.record(d, err)
	return err
}

func (c *Client) record(d *destination, err error) {
	c.mu.Lock()
	d.failure = err
	if err == nil {
		d.succeeded = time.Now()
	}
	c.mu.Unlock()
	c.options.Attempted(WorkRead, d.to, err)
}

// Read implements store.ColdStorage.
func (c *Client) Read(ctx context.Context, location string, off int64, into ...[]byte) error {
	err := c.readRange(ctx, location, true, off, into)
	if err != nil && ProblemOf(err) == "" && ctx.Err() == nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		if len(c.mu.failed) < failedMax && !slices.Contains(c.mu.failed, location) {
			c.mu.failed = append(c.mu.failed, location)
		}
	}
	return err
}

const failedMax = 20

// RetryFailed reads the objects again whose reads have failed, and reports those that still fail. Call it
// regularly while the destination responds. Otherwise nothing would reveal an object that was archived, or
// whose encryption key was disabled, because other requests succeed.
func (c *Client) RetryFailed(ctx context.Context, to string) {
	c.mu.Lock()
	failed := slices.Clone(c.mu.failed)
	c.mu.Unlock()
	for _, location := range failed {
		of, name := Split(location)
		if of != to {
			continue
		}
		err := c.request(ctx, to, "read", failingLimit, func(ctx context.Context, p place.Place) error {
			return place.ReadRange(ctx, p, name, 0, make([]byte, 1))
		})
		if err == nil || errors.Is(err, fs.ErrNotExist) || errors.Is(err, place.ErrShort) { // deleted, or for the listing to find
			err = nil
			c.mu.Lock()
			c.mu.failed = slices.DeleteFunc(c.mu.failed, func(o string) bool { return o == location })
			c.mu.Unlock()
		}
		c.options.Attempted(WorkObject, location, err)
	}
}

func (c *Client) readRange(ctx context.Context, location string, impatient bool, off int64, into [][]byte) error {
	to, name := Split(location)
	err := c.read(ctx, to, impatient, func(ctx context.Context, p place.Place) error {
		bytes := 0
		for _, b := range into {
			bytes += len(b)
		}
		c.options.Requested("read", int64(bytes))
		err := place.ReadRange(ctx, p, name, off, into...)
		if errors.Is(err, fs.ErrNotExist) {
			return cmp.Or(c.checkLocation(ctx, p, to), err)
		}
		return err
	})
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return lostError{location, store.ObjectMissing, fs.ErrNotExist}
	case errors.Is(err, place.ErrShort):
		return lostError{location, store.ObjectCorrupt, store.ErrObjectShort}
	}
	return err
}

// checkLocation returns an error unless the cluster's last claim is there. An object that is missing from an
// empty mount point, or from the wrong server, is not lost.
func (c *Client) checkLocation(ctx context.Context, p place.Place, to string) error {
	claim := c.lastClaim(to)
	if claim == "" {
		return nil
	}
	_, err := c.readSmall(ctx, p, claim)
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s lacks both an object and the cluster's claim %s, so it may be another location: see nyala status", to, claim)
	}
	return err
}

// lastClaim returns the name of the last claim that is known to be at a destination, or "".
func (c *Client) lastClaim(to string) string {
	view := c.options.Catalog()
	known, ok := view.ColdStore(to)
	if !ok || known.Written.Number == 0 {
		return ""
	}
	return fmt.Sprint(view.Cluster.ID, "/", ownerDirectory, "/", known.Written.Number)
}

// lostError is the error for an object that is missing, or that has other bytes than its name says.
type lostError struct {
	location, problem string
	cause             error
}

func (e lostError) Error() string { return e.location + " " + e.problem }
func (e lostError) Unwrap() error { return e.cause }

// ProblemOf returns what is wrong with an object, or "" if err does not say that it is lost.
func ProblemOf(err error) string {
	lost, _ := errors.AsType[lostError](err)
	return lost.problem
}

var errUnchecked = errors.New("it has not been read lately, and is being checked")

// Check implements store.ColdStorage.
func (c *Client) Check(id store.ID, location string) error {
	to, _ := Split(location)
	if known, ok := c.options.Catalog().ColdStore(to); ok {
		if i := slices.IndexFunc(known.Lost, func(o catalog.LostObject) bool { return store.ID(o.Tablet) == id }); i >= 0 {
			return lostError{known.Lost[i].Location, known.Lost[i].Problem, nil}
		}
	}
	d, err := c.open(to)
	if err != nil {
		return err
	}
	c.mu.Lock()
	age, failure := time.Since(d.succeeded), d.failure
	probes := !d.probing && (failure != nil || age > trustedFor/2) // early, so that steady writes never wait
	d.probing = d.probing || probes
	c.mu.Unlock()
	if probes {
		c.options.Go(func(ctx context.Context) { c.probe(ctx, d, location) })
	}
	if failure == nil && age > trustedFor {
		return fmt.Errorf("%s: %w", to, errUnchecked)
	}
	return failure
}

// probePause follows a failed probe, because a writer retries much more often.
const probePause = time.Second

func (c *Client) probe(ctx context.Context, d *destination, location string) {
	if err := c.readRange(ctx, location, false, 0, [][]byte{make([]byte, 1)}); err != nil && ProblemOf(err) == "" {
		wait.Sleep(ctx, probePause)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	d.probing = false
}

// Lost implements store.ColdStorage.
func (c *Client) Lost(id store.ID, location, problem string) {
	lost := catalog.LostObject{Tablet: catalog.TabletID(id), Location: location, Problem: problem}
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.mu.lost) < catalog.LostObjectsMax && !slices.Contains(c.mu.lost, lost) {
		c.mu.lost = append(c.mu.lost, lost)
	}
}

// TakeLost returns the objects that reads have found lost since its last call.
func (c *Client) TakeLost() (lost []catalog.LostObject) {
	c.mu.Lock()
	defer c.mu.Unlock()
	lost, c.mu.lost = c.mu.lost, nil
	return lost
}
