package placetest

// A small WebHDFS: two NameNodes and a DataNode.

import (
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// The addresses of the servers of an HDFS, and the token that its NameNodes put into redirects.
const (
	NameNode1       = "namenode-1:9870"
	NameNode2       = "namenode-2:9870"
	DataNode        = "datanode:9864"
	DelegationToken = "secret-token"
)

const listingPage = 3

// HDFS is a file system in memory. At first, NameNode1 is active.
type HDFS struct {
	mu struct {
		sync.Mutex
		active string
		files  map[string]inode // by absolute path
		lastID int64
	}
}

type inode struct {
	id    int64
	isDir bool
	data  []byte
}

// StartHDFS adds the servers of an empty file system to a network.
func StartHDFS(n *Network) *HDFS {
	h := &HDFS{}
	h.mu.active = NameNode1
	h.mu.files = map[string]inode{"/": {isDir: true}}
	n.Serve(NameNode1, http.HandlerFunc(h.serveNameNode))
	n.Serve(NameNode2, http.HandlerFunc(h.serveNameNode))
	n.Serve(DataNode, http.HandlerFunc(h.serveDataNode))
	return h
}

// SetActive makes one NameNode active, or none for "".
func (h *HDFS) SetActive(nameNode string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.mu.active = nameNode
}

// Paths returns all files and directories but the root, sorted.
func (h *HDFS) Paths() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Sorted(maps.Keys(h.mu.files))[1:]
}

// Throw returns a fault that responds with one of Hadoop's exceptions.
func Throw(exception, message string) Fault {
	return func(w http.ResponseWriter, r *http.Request, _ http.Handler) {
		_, _ = io.Copy(io.Discard, r.Body) // a pipe has no buffer
		thrown(exception, message).write(w)
	}
}

type object = map[string]any

// reply is a response that is written once the lock has been released.
type reply struct {
	status   int
	location string
	body     object
}

func thrown(exception, message string) reply {
	r := reply{status: http.StatusForbidden, body: object{"RemoteException": object{"exception": exception, "message": message}}}
	if exception == "FileNotFoundException" {
		r.status = http.StatusNotFound
	}
	return r
}

func (r reply) write(w http.ResponseWriter) {
	w.Header().Set("Content-Type", "application/json")
	if r.location != "" {
		w.Header().Set("Location", r.location)
	}
	w.WriteHeader(max(r.status, http.StatusOK))
	if r.body != nil {
		_ = json.NewEncoder(w).Encode(r.body) // the client may have left
	}
}

func pathOf(r *http.Request) string {
	return path.Clean("/" + strings.TrimPrefix(r.URL.Path, "/webhdfs/v1"))
}

func (h *HDFS) serveNameNode(w http.ResponseWriter, r *http.Request) {
	h.mu.Lock()
	response := h.nameNodeReplyLocked(r)
	h.mu.Unlock()
	response.write(w)
}

func (h *HDFS) nameNodeReplyLocked(r *http.Request) reply {
	name, params := pathOf(r), r.URL.Query()
	file, exists := h.mu.files[name]
	offset, _ := strconv.Atoi(params.Get("offset"))

	switch op := params.Get("op"); {
	case r.Host != h.mu.active:
		return thrown("StandbyException", "Operation category READ is not supported in state standby")
	case op == "DELETE" && h.childrenLocked(name) != nil:
		return thrown("PathIsNotEmptyDirectoryException", name+" is non empty")
	case op == "DELETE":
		delete(h.mu.files, name)
		return reply{body: object{"boolean": exists}}
	case op != "CREATE" && !exists:
		return thrown("FileNotFoundException", "File does not exist: "+name)
	case op == "OPEN" && offset > 0 && offset >= len(file.data):
		return thrown("IOException", "Offset out of the range")
	case op == "CREATE", op == "OPEN":
		params.Set("delegation", DelegationToken)
		to := url.URL{Scheme: "http", Host: DataNode, Path: r.URL.Path, RawQuery: params.Encode()}
		return reply{status: http.StatusTemporaryRedirect, location: to.String()}
	case op == "GETFILESTATUS":
		return reply{body: object{"FileStatus": file.status("")}}
	case op == "LISTSTATUS":
		return reply{body: h.listingLocked(name, h.childrenLocked(name))}
	case op == "LISTSTATUS_BATCH":
		left := slices.DeleteFunc(h.childrenLocked(name), func(child string) bool { return child <= params.Get("startafter") })
		page := left[:min(len(left), listingPage)]
		return reply{body: object{"DirectoryListing": object{
			"partialListing": h.listingLocked(name, page), "remainingEntries": len(left) - len(page)}}}
	case op == "RENAME":
		if _, taken := h.mu.files[params.Get("destination")]; taken && params.Get("renameoptions") != "OVERWRITE" {
			return thrown("FileAlreadyExistsException", "rename destination already exists")
		}
		delete(h.mu.files, name)
		h.mu.files[params.Get("destination")] = file
		return reply{}
	}
	return thrown("IllegalArgumentException", `Invalid value for webhdfs parameter "op"`)
}

func (f inode) status(name string) object {
	kind := "FILE"
	if f.isDir {
		kind = "DIRECTORY"
	}
	return object{"pathSuffix": name, "fileId": f.id, "length": len(f.data), "type": kind}
}

func (h *HDFS) childrenLocked(dir string) (names []string) {
	for name := range h.mu.files {
		if name != "/" && path.Dir(name) == dir {
			names = append(names, path.Base(name))
		}
	}
	slices.Sort(names)
	return names
}

func (h *HDFS) listingLocked(dir string, names []string) object {
	if !h.mu.files[dir].isDir {
		names = []string{""}
	}
	statuses := []object{}
	for _, name := range names {
		statuses = append(statuses, h.mu.files[path.Join(dir, name)].status(name))
	}
	return object{"FileStatuses": object{"FileStatus": statuses}}
}

func (h *HDFS) serveDataNode(w http.ResponseWriter, r *http.Request) {
	if r.Method == http.MethodPut {
		data, _ := io.ReadAll(r.Body) // HDFS also keeps the beginning of a broken upload
		h.store(pathOf(r), data)
		w.WriteHeader(http.StatusCreated)
		return
	}

	h.mu.Lock()
	file, exists := h.mu.files[pathOf(r)]
	h.mu.Unlock()
	if !exists {
		thrown("FileNotFoundException", "File does not exist: "+pathOf(r)).write(w)
		return
	}
	offset, _ := strconv.Atoi(r.URL.Query().Get("offset"))
	data := file.data[min(offset, len(file.data)):]
	if length, err := strconv.Atoi(r.URL.Query().Get("length")); err == nil {
		data = data[:min(length, len(data))]
	}
	w.Header().Set("Content-Length", strconv.Itoa(len(data)))
	_, _ = w.Write(data) // the client may have left
}

func (h *HDFS) store(name string, data []byte) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.mu.lastID++
	h.mu.files[name] = inode{id: h.mu.lastID, data: data}
	for dir := path.Dir(name); dir != "/"; dir = path.Dir(dir) {
		h.mu.files[dir] = inode{isDir: true}
	}
}
