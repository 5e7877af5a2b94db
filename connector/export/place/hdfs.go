package place

// A Place backed by a directory in HDFS.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/url"
	"os/user"
	"path"
	"slices"
	"strings"

	"nyala/configs"
	"nyala/connector/export/place/internal/webhdfs"
)

type hdfs struct {
	client  *webhdfs.Client
	server  string // the scheme and the authority
	root    string // absolute
	private bool
}

func openHDFS(to string, o Options) (Place, error) {
	scheme, rest, _ := strings.Cut(to, "://")
	authority, root, _ := strings.Cut(rest, "/")
	settings, err := o.HDFS.OnThisMachine(o.Env)
	if err != nil {
		return nil, err
	}

	connection := webhdfs.Options{TLS: scheme == "swebhdfs", Dial: o.Dial}
	if connection.TLS {
		connection.CAFile = cmp.Or(settings.CAFile, o.env("NYALA_HDFS_CA_FILE"))
	}
	if connection.NameNodes, err = nameNodesOf(authority, connection.TLS, o); err != nil {
		return nil, err
	}
	if connection.User, connection.Kerberos, err = hdfsLogin(settings, o); err != nil {
		return nil, err
	}

	client, err := webhdfs.New(connection)
	if err != nil {
		return nil, err
	}
	return &hdfs{client: client, server: scheme + "://" + authority, root: path.Clean("/" + root), private: o.Private}, nil
}

// nameNodesOf returns the addresses for a destination's host, which may be a nameservice.
func nameNodesOf(authority string, secure bool, o Options) ([]string, error) {
	if o.HDFS.NameNodes != "" {
		return strings.Split(o.HDFS.NameNodes, ","), nil
	}

	listed := strings.Fields(strings.ReplaceAll(o.env("NYALA_HDFS_NAMENODES"), ",", " "))
	for _, address := range listed {
		if u, err := url.Parse("//" + address); err != nil || u.Host != address || u.Port() == "" {
			return nil, errors.New("NYALA_HDFS_NAMENODES: want addresses such as namenode-1:9870,namenode-2:9870")
		}
	}

	// The variable must not redirect a destination that names a NameNode of another cluster.
	_, _, err := net.SplitHostPort(authority)
	switch hasPort := err == nil; {
	case slices.Contains(listed, authority), len(listed) > 0 && !hasPort:
		return listed, nil
	case hasPort:
		return []string{authority}, nil
	case secure:
		return []string{authority + ":9871"}, nil
	}
	return []string{authority + ":9870"}, nil
}

// hdfsLogin returns either a user's name or Kerberos. The environment counts only if the settings have
// neither.
func hdfsLogin(settings configs.HDFS, o Options) (string, *webhdfs.Kerberos, error) {
	if settings.User != "" {
		return settings.User, nil, nil
	}
	if settings.Principal == "" {
		settings.Principal, settings.KeytabFile = o.env("NYALA_HDFS_PRINCIPAL"), o.env("NYALA_HDFS_KEYTAB_FILE")
	}

	if settings.Principal != "" || settings.KeytabFile != "" {
		if !strings.Contains(settings.Principal, "@") || settings.KeytabFile == "" {
			return "", nil, errors.New("for Kerberos, set both NYALA_HDFS_PRINCIPAL, such as nyala@EXAMPLE.COM, and NYALA_HDFS_KEYTAB_FILE")
		}
		config := cmp.Or(settings.KerberosConfigFile, o.env("KRB5_CONFIG"), "/etc/krb5.conf")
		return "", &webhdfs.Kerberos{Principal: settings.Principal, KeytabFile: settings.KeytabFile, ConfigFile: config}, nil
	}

	if name := o.env("HADOOP_USER_NAME"); name != "" {
		return name, nil, nil
	}
	current, err := user.Current()
	if err != nil {
		return "", nil, fmt.Errorf("no user for HDFS: set it in node.destinations, or in HADOOP_USER_NAME: %v", err)
	}
	return current.Username, nil, nil
}

func (h *hdfs) URI(name string) string { return h.server + strings.TrimSuffix(h.path(name), "/") }

func (h *hdfs) Close() { h.client.Close() }

func (h *hdfs) path(name string) string { return path.Join(h.root, name) }

// failed adds context to a request's error. It returns nil for nil.
func (h *hdfs) failed(doing, name string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s %s: %w", doing, h.URI(name), err)
}

// hdfsEntry is an entry of a directory. An upload has the Name that it will get.
type hdfsEntry struct {
	Entry
	stored string // its current name
	isDir  bool
}

func (h *hdfs) entries(ctx context.Context, dir string) (entries []hdfsEntry, _ error) {
	files, err := h.client.List(ctx, h.path(dir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, f := range files {
		e := hdfsEntry{Entry: Entry{Name: f.Name, Size: f.Size}, stored: f.Name, isDir: f.IsDir()}
		if final, isStaged := stagedFor(f.Name); isStaged && !e.isDir {
			e.Entry = Entry{Name: final, Unfinished: true}
		}
		entries = append(entries, e)
	}
	return entries, h.failed("list", dir, err)
}

func (h *hdfs) List(ctx context.Context, dir string) (names []string, _ error) {
	entries, err := h.entries(ctx, dir)
	for _, e := range entries {
		if !e.Unfinished {
			names = append(names, e.Name)
		}
	}
	return names, err
}

func (h *hdfs) sizes(ctx context.Context, dir string) (map[string]int64, error) {
	sizes := map[string]int64{}
	entries, err := h.entries(ctx, dir)
	for _, e := range entries {
		if !e.Unfinished && !e.isDir {
			sizes[e.Name] = e.Size
		}
	}
	return sizes, err
}

func (h *hdfs) walk(ctx context.Context, dir string, depth int) (found []Entry, _ error) {
	entries, err := h.entries(ctx, dir)
	for _, e := range entries {
		if !e.isDir {
			found = append(found, e.Entry)
		} else if depth > 0 {
			below, err := h.walk(ctx, path.Join(dir, e.Name), depth-1)
			if err != nil {
				return nil, err
			}
			for _, file := range below {
				file.Name = path.Join(e.Name, file.Name)
				found = append(found, file)
			}
		}
	}
	return found, err
}

func (h *hdfs) Sweep(ctx context.Context, dir string, garbage func(string) bool) error {
	return h.sweep(ctx, dir, func(e Entry) bool { return garbage(e.Name) })
}

func (h *hdfs) AbortUploads(ctx context.Context, dir string, garbage func(string) bool) error {
	return h.sweep(ctx, dir, func(e Entry) bool { return e.Unfinished && garbage(e.Name) })
}

func (h *hdfs) sweep(ctx context.Context, dir string, garbage func(Entry) bool) error {
	entries, err := h.entries(ctx, dir)
	if err != nil {
		return err
	}
	return removeEach(ctx, entries, func(e hdfsEntry) error {
		if e.isDir || !garbage(e.Entry) {
			return nil
		}
		return h.remove(ctx, path.Join(dir, e.stored))
	})
}

func (h *hdfs) remove(ctx context.Context, name string) error {
	return h.failed("remove", name, h.client.Remove(ctx, h.path(name)))
}

func (h *hdfs) removeDir(ctx context.Context, dir string) error {
	if err := h.remove(ctx, dir); !errors.Is(err, webhdfs.ErrNotEmpty) {
		return err
	}
	return nil
}
