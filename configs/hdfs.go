package configs

// Destinations in HDFS, and the settings with which a node connects to them.

import (
	"errors"
	"net"
	"path"
	"slices"
	"strconv"
	"strings"

	"nyala/configs/internal/yamldoc"
)

// HDFS describes how to connect to HDFS over WebHDFS. Only node.destinations sets it, because the
// node sends its credentials there. Empty fields are taken from the environment.
type HDFS struct {
	NameNodes string // their HTTP addresses, separated by commas; "" means the destination's host
	User      string // for simple authentication
	CAFile    string // for swebhdfs://; "" means the system's authorities

	Principal, KeytabFile, KerberosConfigFile string // for Kerberos; the principal is NAME@REALM
}

const hdfsSection = "node.destinations[].hdfs"

var hdfsKeys = []string{"namenodes", "user", "ca_file", "principal", "keytab_file", "kerberos_config_file"}

// IsHDFS reports whether a normalized destination is in HDFS.
func IsHDFS(to string) bool {
	return strings.HasPrefix(to, "webhdfs://") || strings.HasPrefix(to, "swebhdfs://")
}

// IsDirectory reports whether a normalized destination is a directory of the machine that uses it.
func IsDirectory(to string) bool { return !strings.HasPrefix(to, "s3://") && !IsHDFS(to) }

// HDFSAt returns the settings of the innermost of node.destinations that location is at or below.
func (c *Config) HDFSAt(location string) HDFS {
	d, _ := innermostDestination(c.Destinations, location)
	return d.HDFS
}

// OnThisMachine returns h with a leading ~ or $NAME in paths expanded as in a shell.
func (h HDFS) OnThisMachine(env func(string) (string, bool)) (_ HDFS, err error) {
	for _, file := range []*string{&h.CAFile, &h.KeytabFile, &h.KerberosConfigFile} {
		if *file, err = expandPath(*file, env); err != nil {
			return h, err
		}
	}
	return h, nil
}

var errHDFSScheme = errors.New("got hdfs://, but Nyala uses WebHDFS: write webhdfs://HOST:PORT/PATH with the NameNode's HTTP port, " +
	"usually 9870, or swebhdfs:// with its HTTPS port, usually 9871")

// parseHDFS normalizes what follows the scheme of a destination. The path is text, not URL-encoded.
func parseHDFS(scheme, rest string) (string, error) {
	authority, dir, _ := strings.Cut(rest, "/")
	want := "want " + scheme + "://HOST:PORT/PATH"
	switch {
	case strings.Contains(authority, "@"), strings.Contains(dir, "?"):
		return "", errors.New(want + ", without a user or parameters: set the user in node.destinations, or in HADOOP_USER_NAME")
	case strings.Contains(authority, ","):
		return "", errors.New(want + ": for several NameNodes, write their nameservice as the host, and list them in namenodes")
	case !isAuthority(authority):
		return "", errors.New(want + ", with a NameNode's HTTP address or a nameservice")
	case leavesDirectory(rest), strings.Contains(dir, ":"):
		return "", errors.New(want + `, with a path without ".." and ":", which HDFS does not allow`)
	}

	dir = path.Clean("/" + dir)
	switch {
	case strings.HasPrefix(dir+"/", "/webhdfs/v1/"):
		return "", errors.New(want + ": omit /webhdfs/v1 from the path")
	case strings.TrimSpace(dir) != dir: // it would be lost when the stored definition is read
		return "", errors.New(want + ", with a path that does not end with a space")
	}
	return scheme + "://" + authority + strings.TrimSuffix(dir, "/"), nil
}

// isAuthority reports whether text is a host, with or without a port.
func isAuthority(text string) bool {
	host, port, err := net.SplitHostPort(text)
	if err != nil {
		return text != "" && !strings.Contains(text, ":") && hostPattern.MatchString(text)
	}
	number, err := strconv.ParseUint(port, 10, 16)
	return err == nil && number > 0 && host != "" && hostPattern.MatchString(host)
}

// readHDFS reads the hdfs section of a destination.
func (s *section) readHDFS(to yamldoc.Setting[string]) (h HDFS) {
	n := s.Node("hdfs")
	if n == nil {
		return h
	}
	if to.OK && !IsHDFS(to.Value) {
		s.Report(n.At, s.Object("hdfs"), yamldoc.Problem{Message: "the destination is not in HDFS", Hint: "write webhdfs://HOST:PORT/PATH"})
		return h
	}

	k := s.section(n, hdfsSection, s.Object("hdfs"), s.At)
	nameNodes, _ := yamldoc.List(k.Section, "namenodes", parseNameNode)
	h.NameNodes = strings.Join(yamldoc.Values(nameNodes), ",")
	if strings.HasPrefix(to.Value, "webhdfs://") {
		k.rejectKeys("with webhdfs://, which has no TLS, unlike swebhdfs://", "ca_file")
	} else {
		h.CAFile = yamldoc.Optional(k.Section, "ca_file", "", k.parseBesideFile).Value
	}

	if !k.hasAny([]string{"principal", "keytab_file", "kerberos_config_file"}) {
		h.User = yamldoc.Optional(k.Section, "user", "", parseText).Value
		return h
	}
	k.rejectKeys("with Kerberos, where the principal is the user", "user")
	h.Principal = yamldoc.Required(k.Section, "principal", "such as nyala@EXAMPLE.COM", parsePrincipal).Value
	h.KeytabFile = yamldoc.Required(k.Section, "keytab_file", "name the file with the principal's keys", k.parseBesideFile).Value
	h.KerberosConfigFile = yamldoc.Optional(k.Section, "kerberos_config_file", "", k.parseBesideFile).Value
	return h
}

func parseNameNode(v yamldoc.Value) (string, error) {
	host, port, err := splitAddress(v, "namenode-1:9870")
	if err == nil && host == "" {
		err = yamldoc.Got(v, "host:port such as namenode-1:9870").WithHint("the host is missing")
	}
	return net.JoinHostPort(host, port), err
}

func (h HDFS) pairs() []string {
	if h == (HDFS{}) {
		return nil
	}
	var nameNodes []string
	if h.NameNodes != "" {
		addresses := strings.Split(h.NameNodes, ",")
		for i, address := range addresses {
			addresses[i] = scalarText(address)
		}
		nameNodes = []string{"namenodes", "[" + strings.Join(addresses, ", ") + "]"}
	}
	others := textPairs("user", h.User, "ca_file", h.CAFile, "principal", h.Principal, "keytab_file", h.KeytabFile,
		"kerberos_config_file", h.KerberosConfigFile)
	return []string{"hdfs", flowMapping(slices.Concat(nameNodes, others)...)}
}
