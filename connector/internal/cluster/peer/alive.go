package peer

// The probe for a member that does not respond at its peer address.

import (
	"context"
	"io"
	"net/http"

	"nyala/connector/catalog"
)

// MemberHeader names the member that a liveness probe is meant for. Any other rejects the probe,
// because addresses are reused.
const MemberHeader = "Nyala-Member"

// AliveBody is the response to a liveness probe.
const AliveBody = "alive\n"

// IsAlive reports whether a member responds at an http address. The probe needs neither TLS nor a token.
func (c *Client) IsAlive(ctx context.Context, m catalog.Member, address string) (bool, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+"/health", nil)
	if err != nil {
		return false, err
	}
	req.Header.Set(MemberHeader, m.String())
	req.Close = true
	res, err := c.Users.Transport.RoundTrip(req) // follows no redirect
	if err != nil {
		return false, err
	}
	defer res.Body.Close()
	body, err := io.ReadAll(io.LimitReader(res.Body, int64(len(AliveBody))+1))
	return res.StatusCode == http.StatusOK && string(body) == AliveBody, err
}
