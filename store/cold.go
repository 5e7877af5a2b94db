package store

// Cold rowsets, whose two files are objects in cold storage. The replicas keep a stub of each.

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"

	"nyala/store/internal/cold"
	"nyala/store/internal/disk"
	"nyala/store/internal/manifest"
	"nyala/store/rowset"
	"nyala/store/vfs"
)

// ErrColdUnavailable is wrapped by the error of anything that needs a cold file and cannot read it. The
// tablet is not damaged, and a later attempt may succeed.
var ErrColdUnavailable = rowset.ErrUnavailable

// ColdStorage reads the objects of cold rowsets. The store never writes or deletes one.
type ColdStorage interface {
	// Read fills the buffers with consecutive bytes of an object. It returns within 20 seconds. The error
	// for a missing object wraps fs.ErrNotExist, and that for one that ends too early ErrObjectShort.
	Read(ctx context.Context, location string, off int64, into ...[]byte) error
	// Check returns nil if a tablet's objects have been readable lately. location is one of them. It does
	// not wait: if it does not know, it starts a request, and returns an error.
	Check(id ID, location string) error
	// Lost reports an object that is missing or corrupt.
	Lost(id ID, location, problem string)
}

// ErrObjectShort means that an object lacks its end.
var ErrObjectShort = errors.New("the object is too short")

// The problems of a lost object.
const (
	ObjectMissing = "is missing"
	ObjectCorrupt = "is corrupt"
)

// noColdStorage is the ColdStorage of a Manager that has none.
type noColdStorage struct{}

var errNoColdStorage = errors.New("this command reads only local files")

func (noColdStorage) Read(context.Context, string, int64, ...[]byte) error { return errNoColdStorage }
func (noColdStorage) Check(ID, string) error                               { return errNoColdStorage }
func (noColdStorage) Lost(ID, string, string)                              {}

// ColdFile is one of the two files of a rowset, as an object in cold storage.
type ColdFile struct {
	Object
	// Location is the directory, and the name ROWSET-HASH.parquet or ROWSET-HASH.keys. A name thus has one
	// content, whoever uploads it.
	Location string `json:"location"`
}

// coldFilesOf returns the objects that a rowset has or would have in a directory.
func coldFilesOf(a manifest.Added, directory string) (files [2]ColdFile) {
	for i, location := range a.LocationsIn(directory) {
		files[i] = ColdFile{Object: objectOfFile(a.Files()[i]), Location: location}
	}
	return files
}

// IsColdFile reports whether name has the form of an object's name.
func IsColdFile(name string) bool {
	_, ok := manifest.ParseObjectName(name)
	return ok
}

// coldSource opens the cold rowsets of a tablet.
type coldSource struct {
	fs      vfs.FS // has the stubs
	dir     string
	tablet  ID
	reader  *cold.Reader
	storage ColdStorage
	damaged func(name string, cause error) // reports a local file
}

func (c *coldSource) object(f ColdFile) *cold.Object {
	return c.reader.Object(f.Location, f.Size, func(err error) {
		if isMissing(err) {
			c.storage.Lost(c.tablet, f.Location, ObjectMissing)
		} else if errors.Is(err, ErrObjectShort) {
			c.storage.Lost(c.tablet, f.Location, ObjectCorrupt)
		}
	})
}

// open returns the file system of a cold rowset, and completes the options of its Handle.
func (c *coldSource) open(m *manifest.Listing, o *rowset.HandleOptions) *cold.Files {
	stub := manifest.StubName(m.ID)
	objects := coldFilesOf(m.Added, m.Cold.Directory)
	files := &cold.Files{
		FS: c.fs, Stub: path.Join(c.dir, stub), Objects: [2]*cold.Object{c.object(objects[0]), c.object(objects[1])},
		Damaged: func(err error) { c.damaged(stub, err) },
	}
	o.OtherParquet, o.OtherKeys = files.OtherCopy(0), files.OtherCopy(1)
	o.ReadAhead = c.reader.ReadAhead()
	o.Unreadable = func(name string, cause error) error {
		location := objects[0].Location
		if strings.HasSuffix(name, rowset.KeysSuffix) {
			location = objects[1].Location
		}
		c.storage.Lost(c.tablet, location, ObjectCorrupt)
		first, _, _ := strings.Cut(cause.Error(), "\n")
		return cold.Unavailable(fmt.Errorf("%s %s: %s", location, ObjectCorrupt, first))
	}
	return files
}

// ColdLocation returns the location of one of the tablet's objects, or "" if it has no cold rowset.
func (t *Tablet) ColdLocation() string {
	d := t.anyCold()
	if d == nil {
		return ""
	}
	return d.Locations()[0]
}

// checkCold returns an error unless the cold ones among these rowsets can probably be read now.
func (t *Tablet) checkCold(disks []*disk.RowSet) error {
	d := disk.FirstCold(disks)
	if d == nil {
		return nil
	}
	if err := t.manager.options.Cold.Check(t.spec.ID, d.Locations()[0]); err != nil {
		return cold.Unavailable(err)
	}
	return nil
}
