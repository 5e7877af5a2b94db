package command

// Selection of the node that a command queries.

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"nyala/configs"
	"nyala/connector/api"
)

const (
	defaultServer = "127.0.0.1:7481"
	dialLimit     = 3 * time.Second // timeout for a node to accept a connection
	healthLimit   = 2 * time.Second // timeout for a node in --config to respond before the next is tried
)

// target selects the cluster that a command queries. The precedence is --server, --config,
// NYALA_SERVER, NYALA_CONFIG, and then the default address.
type target struct {
	p              *program
	server, config string
	tokenFile      string
	caFile         string // client fills it in from the environment or the configuration

	except string                // a node of the configuration that cannot serve the command
	nodes  []configs.ClusterNode // set by client if it loads a configuration
}

// target adds the flags that select a cluster to a command.
func (p *program) target(c *cobra.Command) *target {
	t := &target{p: p}
	c.Flags().StringVar(&t.server, "server", "",
		"a node, as `host:port` or https://host:port; also NYALA_SERVER (default "+defaultServer+")")
	c.Flags().StringVar(&t.config, "config", "", "cluster configuration `file`; the first node that responds is used; also NYALA_CONFIG")
	c.Flags().StringVar(&t.tokenFile, "token-file", "", "`file` with a token; or the token itself in NYALA_TOKEN")
	c.Flags().StringVar(&t.caFile, "ca-file", "", "`file` with the cluster's CA; also NYALA_CA_FILE")
	c.MarkFlagsMutuallyExclusive("server", "config")
	return t
}

// withClient returns a cobra RunE that calls run with a client for the selected node.
func (t *target) withClient(run func(ctx context.Context, client *api.Client, args []string) error) func(*cobra.Command, []string) error {
	return func(c *cobra.Command, args []string) error {
		client, err := t.client(c.Context())
		if err != nil {
			return err
		}
		return run(c.Context(), client, args)
	}
}

// client returns a client for the selected node.
func (t *target) client(ctx context.Context) (*api.Client, error) {
	server, config := t.server, t.config
	if server == "" && config == "" {
		server, config = t.p.getenv("NYALA_SERVER"), t.p.getenv("NYALA_CONFIG")
	}
	t.caFile = cmp.Or(t.caFile, t.p.getenv("NYALA_CA_FILE"))
	if server != "" || config == "" {
		return t.clientAt(cmp.Or(server, defaultServer))
	}
	c, err := configs.Load(config, configs.ForClient())
	if err != nil {
		return nil, err
	}
	t.nodes = c.Cluster.Nodes
	c.Cluster.Nodes = slices.DeleteFunc(slices.Clone(t.nodes), func(n configs.ClusterNode) bool { return n.ID == t.except })
	if len(c.Cluster.Nodes) == 0 {
		return nil, usageError("%s lists only %s, which would be a cluster of its own: list the cluster's nodes before it",
			config, t.except)
	}
	a := c.Access
	t.trustCAOf(c)
	client, err := t.newClient()
	if err != nil {
		return nil, err
	}
	client.TLS = a != nil
	if client.TLS {
		alive, err := firstAlive(ctx, c, client)
		if !a.Permissive || !errors.Is(err, http.ErrSchemeMismatch) { // otherwise no node has been restarted yet
			return alive, err
		}
	}
	return firstAlive(ctx, c, &api.Client{HTTP: client.HTTP})
}

// trustCAOf selects a configuration's CA, unless another one is selected.
func (t *target) trustCAOf(c *configs.Config) {
	if a := c.Access; a != nil && a.HTTPCertFile == "" { // another certificate is usually from a public CA
		t.caFile = cmp.Or(t.caFile, a.Path(a.CAFile, c.Cluster.Nodes[0].ID))
	}
}

// firstAlive directs a client at the first node that responds.
func firstAlive(ctx context.Context, c *configs.Config, client *api.Client) (*api.Client, error) {
	errs := []error{fmt.Errorf("no node of cluster %s responds", c.Cluster.Name)}
	for _, n := range c.Cluster.Nodes {
		client.Server = n.ClientAddress()
		ctx, cancel := context.WithTimeout(ctx, healthLimit)
		res, err := client.Do(ctx, http.MethodGet, "/health", nil, nil)
		if err == nil {
			err = res.Body.Close()
		}
		cancel()
		if err == nil {
			return client, nil
		}
		errs = append(errs, fmt.Errorf("%s: %w", n.ID, err))
	}
	return nil, errors.Join(errs...)
}

// get decodes a JSON response into out. It also returns the raw response, which may have fields
// from a newer node that this binary does not know.
func get(ctx context.Context, client *api.Client, path string, out any) (json.RawMessage, error) {
	res, err := client.Do(ctx, http.MethodGet, path, nil, nil)
	if err != nil {
		return nil, err
	}
	return decodeResponse(res, client.Server+" for "+path, out)
}

// getStatus gets the status with some of its tablets.
func getStatus(ctx context.Context, client *api.Client, tablets string, out *api.Status) (json.RawMessage, error) {
	const path = "/api/v1/status"
	res, err := client.Do(ctx, http.MethodGet, path, url.Values{"tablets": {tablets}}, nil)
	if err != nil {
		return nil, err
	}
	return decodeResponse(res, client.Server+" for "+path, out)
}

// call is get for any method and query.
func call(ctx context.Context, client *api.Client, method, path string, query url.Values, out any) (json.RawMessage, error) {
	res, err := client.Do(ctx, method, path, query, nil)
	if err != nil {
		return nil, err
	}
	return decodeResponse(res, client.Server, out)
}

func decodeResponse(res *http.Response, from string, out any) (json.RawMessage, error) {
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	if err == nil {
		err = json.Unmarshal(text, out)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read the response from %s: %w", from, err)
	}
	return text, nil
}

// showing completes a command that shows the response of one route, or prints it with --json.
func showing[T any](p *program, c *cobra.Command, path, jsonUsage string, show func(T) error) *cobra.Command {
	asJSON := c.Flags().Bool("json", false, jsonUsage)
	c.RunE = p.target(c).withClient(func(ctx context.Context, client *api.Client, _ []string) error {
		var response T
		text, err := get(ctx, client, path, &response)
		if err != nil {
			return err
		}
		if *asJSON {
			return p.printJSON(text)
		}
		return show(response)
	})
	return c
}

// printJSON prints a value with indentation. A json.RawMessage keeps its fields and their order.
func (p *program) printJSON(v any) error {
	out := json.NewEncoder(p.stdout)
	out.SetIndent("", "  ")
	return out.Encode(v)
}
