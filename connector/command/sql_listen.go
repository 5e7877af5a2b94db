package command

// nyala sql --listen, which runs the SQL gateway.

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"math"
	"net"
	"net/http"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/internal/gateway"
	"nyala/connector/internal/gateway/engine"
)

const listenHelp = `

With --listen, it is a gateway that serves the tables over PostgreSQL's protocol until SIGTERM, for
psql, Grafana, Superset and drivers. The database is nyala. On a secured cluster, the password is a
token, and the gateway needs a certificate. It fails over between the nodes of --config, or between
several --server addresses. See docs/query/sql.md.`

const listenExample = `
  nyala sql --listen 127.0.0.1:5432 --server n1:7481,n2:7481,n3:7481 --max-cold-bytes 10GiB`

const (
	engineMemoryMin = 64 << 20
	concurrencyMax  = 1024
)

// listenOptions has the flags of the gateway.
type listenOptions struct {
	flags *pflag.FlagSet // those that need --listen
	gateway.Options

	address, httpAddress string
	servers              []string
	memory, maxResult    string
	maxCold, maxSpool    string
	logFormat            string
	edition              int
}

// repeatedValue remembers all values of a flag, of which the flag itself keeps only the last.
type repeatedValue struct {
	pflag.Value
	all *[]string
}

// Set implements pflag.Value.
func (v repeatedValue) Set(value string) error {
	*v.all = append(*v.all, value)
	return v.Value.Set(value)
}

// withListen adds the gateway to the sql command.
func (p *program) withListen(c *cobra.Command, t *target) *cobra.Command {
	o := &listenOptions{flags: pflag.NewFlagSet("", pflag.ContinueOnError)}
	o.addFlags(c)
	c.Long += listenHelp
	c.Example += listenExample
	runQuery := c.RunE
	c.RunE = func(c *cobra.Command, args []string) (err error) {
		if !c.Flags().Changed("listen") {
			o.flags.VisitAll(func(f *pflag.Flag) {
				if f.Changed {
					err = usageError("--%s applies only to the gateway: add --listen ADDRESS, or remove it", f.Name)
				}
			})
			if err != nil {
				return err
			}
			return runQuery(c, args)
		}
		if len(args) > 0 || c.Flags().Changed("format") || t.tokenFile != "" {
			return usageError("--listen takes no QUERY, --format or --token-file, because each client sends its own queries and token")
		}
		ctx, stop := signal.NotifyContext(c.Context(), os.Interrupt, syscall.SIGTERM)
		defer stop()
		context.AfterFunc(ctx, stop) // a second signal kills the process
		return p.listen(ctx, o, t)
	}
	return c
}

func (o *listenOptions) addFlags(c *cobra.Command) {
	c.Flags().StringVar(&o.address, "listen", "", "serve PostgreSQL's protocol at this `address`, such as 127.0.0.1:5432")
	server := c.Flags().Lookup("server")
	server.Value = repeatedValue{server.Value, &o.servers}
	f := o.flags
	f.StringVar(&o.httpAddress, "http", "", "gateway: serve /ready, /health and /metrics at this `address`")
	f.StringVar(&o.CertFile, "cert-file", "", "gateway: `file` with its certificate; clients must then use TLS")
	f.StringVar(&o.KeyFile, "key-file", "", "gateway: `file` with the certificate's key")
	f.IntVar(&o.Concurrency, "concurrency", 0, "gateway: how many statements run at a time (default: the number of cores)")
	f.StringVar(&o.memory, "memory", "1GiB", "gateway: `size` of the memory for each statement")
	f.StringVar(&o.maxResult, "max-result", "1GiB", "gateway: maximum `size` of a statement's result")
	f.StringVar(&o.maxSpool, "max-spool", "4GiB", "gateway: maximum `size` of the file in $TMPDIR for rows that clients have not read yet")
	f.StringVar(&o.maxCold, "max-cold-bytes", "", "gateway: maximum `size` that a statement may read from cold ranges (default: no limit)")
	f.DurationVar(&o.Timeout, "timeout", 5*time.Minute, "gateway: how long a statement may take")
	f.DurationVar(&o.Slow, "slow", 10*time.Second, "gateway: log the statements that take longer")
	f.StringVar(&o.logFormat, "log-format", "text", "gateway: log format: text or json")

	// The manual of release 0.7.0 has --edition 2 in each command that starts a gateway.
	f.IntVar(&o.edition, "edition", 2, "")
	f.Lookup("edition").Hidden = true

	c.Flags().AddFlagSet(f)
	c.MarkFlagsRequiredTogether("cert-file", "key-file")
}

// validate also fills in the sizes.
func (o *listenOptions) validate() (err error) {
	if _, _, err := net.SplitHostPort(o.address); err != nil {
		return usageError("--listen %q: want host:port, such as 127.0.0.1:5432, or :5432 for all interfaces", o.address)
	}
	if o.edition != 2 {
		return usageError("--edition %d is not supported, because the gateway always computes as PostgreSQL does, where 7 / 2 is 3: "+
			"write a::float / b where you want a fraction, and remove the flag. See docs/operate/release-notes.md", o.edition)
	}
	if o.Concurrency < 0 || o.Concurrency > concurrencyMax {
		return usageError("--concurrency %d: want 1 to %d", o.Concurrency, concurrencyMax)
	}
	if o.Timeout < time.Millisecond || o.Slow < time.Millisecond {
		return usageError("--timeout and --slow must be at least 1ms")
	}
	if o.MemoryBytes, err = sizeFlag("memory", o.memory, engineMemoryMin); err != nil {
		return err
	}
	if o.flags.Changed("max-cold-bytes") {
		if o.ColdBytes, err = sizeFlag("max-cold-bytes", o.maxCold, 1); err != nil {
			return err
		}
	}
	if o.SpoolBytes, err = sizeFlag("max-spool", o.maxSpool, 0); err != nil {
		return err
	}
	o.ResultBytes, err = sizeFlag("max-result", o.maxResult, 1<<10)
	return err
}

func sizeFlag(name, text string, least uint64) (int64, error) {
	size, err := humanize.ParseBytes(text)
	if err != nil || size < least || size > math.MaxInt64/2 {
		return 0, usageError("--%s %q: want a size of at least %s, such as 2GiB", name, text, humanize.IBytes(least))
	}
	return int64(size), nil
}

func (p *program) listen(ctx context.Context, o *listenOptions, t *target) (err error) {
	if err := o.validate(); err != nil {
		return err
	}
	if o.Logger, err = p.queuedLogger(slog.LevelInfo, o.logFormat); err != nil {
		return err
	}
	if o.Nodes, err = t.gatewayNodes(o.servers); err != nil {
		return err
	}
	o.ClusterCAs = transportOf(o.Nodes[0]).TLSClientConfig.RootCAs
	if o.Program, err = engine.Find(ctx); err != nil {
		return err
	}
	server, err := gateway.New(ctx, o.Options)
	if err != nil {
		return err
	}
	clients, err := net.Listen("tcp", o.address)
	if err != nil {
		return fmt.Errorf("--listen: %w", err)
	}
	defer clients.Close()
	var monitoring net.Listener
	if o.httpAddress != "" {
		if monitoring, err = net.Listen("tcp", o.httpAddress); err != nil {
			return fmt.Errorf("--http: %w", err)
		}
	}
	signal.Ignore(syscall.SIGHUP) // a hook that renews certificates may send it, but the files are reloaded anyway
	server.Serve(ctx, clients, monitoring)
	return nil
}

func transportOf(client *api.Client) *http.Transport { return client.HTTP.Transport.(*http.Transport) }

// gatewayNodes returns a client without a token for each node, by the precedence of target.client.
func (t *target) gatewayNodes(servers []string) (nodes []*api.Client, err error) {
	list, config := strings.Join(servers, ","), t.config
	if list == "" && config == "" {
		list, config = t.p.getenv("NYALA_SERVER"), t.p.getenv("NYALA_CONFIG")
	}
	t.caFile = cmp.Or(t.caFile, t.p.getenv("NYALA_CA_FILE"))
	servers = strings.Split(cmp.Or(list, defaultServer), ",")
	if list == "" && config != "" {
		if servers, err = t.serversIn(config); err != nil {
			return nil, err
		}
	}
	for _, server := range servers {
		node, err := t.clientAt(strings.TrimSpace(server))
		if err != nil {
			return nil, err
		}
		node.Token = ""
		transportOf(node).MaxIdleConnsPerHost = 64 // each thread of each engine may be reading
		if !slices.ContainsFunc(nodes, func(other *api.Client) bool { return other.Server == node.Server }) {
			nodes = append(nodes, node)
		}
	}
	return nodes, nil
}

// serversIn returns the URLs of the nodes in a configuration file.
func (t *target) serversIn(path string) (servers []string, _ error) {
	c, err := configs.Load(path, configs.ForClient())
	if err != nil {
		return nil, err
	}
	t.trustCAOf(c)
	scheme := "http://"
	if c.Access != nil {
		scheme = "https://"
	}
	for _, n := range c.Cluster.Nodes {
		servers = append(servers, scheme+n.ClientAddress())
	}
	return servers, nil
}
