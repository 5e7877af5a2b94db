package webhdfs

// The errors of servers and connections, with their remedies.

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"mime"
	"net"
	"net/http"
	"regexp"
	"strings"
)

// ErrUnavailable is wrapped by an error whose cause may end by itself, such as a server that is down.
var ErrUnavailable = errors.New("HDFS is unavailable")

// temporary is an error after which the request is repeated.
type temporary struct{ error }

// Unwrap returns the cause.
func (t temporary) Unwrap() error { return t.error }

// exception is an error that a server reports.
type exception struct {
	Name    string `json:"exception"`
	Message string `json:"message"`
	server  string
}

// Error implements error.
func (e *exception) Error() string {
	text := fmt.Sprintf("%s: %s: %s", e.server, e.Name, e.Message)
	if remedy := remedies[e.Name]; remedy != "" {
		text += ": " + remedy
	}
	return text
}

// Is maps an exception to the errors of package fs.
func (e *exception) Is(target error) bool {
	return target == fs.ErrNotExist && e.Name == "FileNotFoundException" ||
		target == fs.ErrExist && e.Name == "FileAlreadyExistsException"
}

// remedies has a remedy for each exception that a user can cause. Repeating its request does not help.
var remedies = map[string]string{
	"AccessControlException": "the user needs permission to read, write and delete there: see hdfs dfs -chown, " +
		"and the user in node.destinations or HADOOP_USER_NAME",
	"DSQuotaExceededException":            spaceRemedy,
	"QuotaByStorageTypeExceededException": spaceRemedy,
	"NSQuotaExceededException":            "delete files, or raise the quota with hdfs dfsadmin -setQuota",
	"MaxDirectoryItemsExceededException":  "raise dfs.namenode.fs-limits.max-directory-items",
	"PathComponentTooLongException":       "choose shorter names",
	"ParentNotDirectoryException":         "a file is in the way: remove it, or choose another path",
	"InvalidPathException":                "choose another path",
}

const spaceRemedy = "delete files, or raise the quota with hdfs dfsadmin -setSpaceQuota; an open file needs a full block for each replica"

// isFailover reports whether a NameNode is not active, or not yet. While it checks a token, or on a
// DataNode, Hadoop wraps that in another exception, of which only the message tells. A NameNode
// that is stopping cannot issue tokens, and throws a NullPointerException.
func (e *exception) isFailover() bool { return failoverPattern.MatchString(e.Name + " " + e.Message) }

var (
	failoverPattern = regexp.MustCompile(`\b(Standby|Retriable|SafeMode|ObserverRetryOnActive|NullPointer)Exception\b|` +
		`is not supported in state (standby|observer)|Name node is in safe mode|Namenode is in startup mode|Failed to find datanode`)
	tokenPattern = regexp.MustCompile(`(?i)\b(delegation|token)=[^&\s"]+`)
)

// errorOf returns the error for a response that the client did not expect.
func (c *Client) errorOf(server string, response *http.Response, body []byte) error {
	var parsed struct{ RemoteException *exception }
	if json.Unmarshal(body, &parsed) == nil && parsed.RemoteException != nil {
		e := parsed.RemoteException
		firstLine, _, _ := strings.Cut(e.Message, "\n") // a stack trace may follow
		e.server = server
		e.Message = fmt.Sprintf("%.500s", tokenPattern.ReplaceAllString(strings.TrimRight(firstLine, ". "), "$1=..."))
		if e.isFailover() {
			return temporary{e}
		}
		return e
	}

	// Other responses are pages, which may quote the URL.
	status := fmt.Sprintf("%s responds with %d %s", server, response.StatusCode, http.StatusText(response.StatusCode))
	rejected := response.StatusCode == http.StatusUnauthorized || isFilterRejection(response)
	switch {
	case bytes.Contains(body, []byte("Hadoop IPC port")):
		return fmt.Errorf("%s is the port for RPC: %s", server, c.portRemedy())
	case rejected && c.options.Kerberos != nil:
		return fmt.Errorf("%s to the ticket of %s: check this machine's clock, and that the address has the host name of the "+
			"NameNode's principal HTTP/HOST", status, c.options.Kerberos.Principal)
	case response.StatusCode == http.StatusUnauthorized:
		return fmt.Errorf("%s, so it needs Kerberos: set principal and keytab_file in node.destinations, or for a command "+
			"NYALA_HDFS_PRINCIPAL and NYALA_HDFS_KEYTAB_FILE", status)
	case response.StatusCode >= http.StatusInternalServerError:
		return temporary{errors.New(status)}
	}
	return fmt.Errorf("%s, which is not WebHDFS: %s", status, c.portRemedy())
}

// isFilterRejection reports whether Hadoop's authentication filter has rejected a request. The file
// system's own errors have the same status, but are JSON.
func isFilterRejection(response *http.Response) bool {
	kind, _, _ := mime.ParseMediaType(response.Header.Get("Content-Type"))
	return response.StatusCode == http.StatusForbidden && kind != "application/json"
}

func (c *Client) portRemedy() string {
	if c.options.TLS {
		return "swebhdfs:// needs the NameNode's HTTPS port, usually 9871, and webhdfs:// its HTTP port, usually 9870"
	}
	return "webhdfs:// needs the NameNode's HTTP port, usually 9870, and swebhdfs:// its HTTPS port, usually 9871"
}

// connectionError returns the error for a request without a response.
func (c *Client) connectionError(server string, err error) error {
	switch {
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return fmt.Errorf("%s: %w: name its CA in ca_file in node.destinations, or for a command in NYALA_HDFS_CA_FILE", server, err)
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return fmt.Errorf("%s: %w: check the host name, the server's certificate and this machine's clock", server, err)
	case errors.As(err, new(tls.RecordHeaderError)):
		return fmt.Errorf("%s does not speak TLS: %s", server, c.portRemedy())
	case strings.Contains(err.Error(), "malformed HTTP"): //nyala:allow prose net/http has no type for it
		return fmt.Errorf("%s does not speak HTTP: %s", server, c.portRemedy())
	case errors.As(err, new(*net.DNSError)):
		return temporary{fmt.Errorf("%s: %w (this machine must resolve the names of all NameNodes and DataNodes, and a nameservice "+
			"needs namenodes)", server, err)}
	case !c.responded.Load():
		return temporary{fmt.Errorf("%s: %w (%s)", server, err, c.portRemedy())}
	}
	return temporary{fmt.Errorf("%s: %w", server, err)}
}
