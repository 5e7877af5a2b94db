package kafka

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestDeniedGroupDoesNotHideOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBroker(t)
		b.ControlKey(kmsg.DescribeGroups.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
			b.KeepControl()
			resp := r.ResponseKind().(*kmsg.DescribeGroupsResponse)
			for _, name := range r.(*kmsg.DescribeGroupsRequest).Groups {
				g := kmsg.DescribeGroupsResponseGroup{Group: name, State: "Stable"}
				if name == "b" {
					g.ErrorCode = kerr.GroupAuthorizationFailed.Code
				}
				resp.Groups = append(resp.Groups, g)
			}
			return resp, nil, true
		})
		groups := DescribeGroups(t.Context(), kadm.NewClient(connect(t, b.connection)), "a", "b", "c", "d", "e")
		for _, name := range []string{"a", "b", "c", "d", "e"} {
			g, denied := groups[name], name == "b"
			if errors.Is(g.Err, kerr.GroupAuthorizationFailed) != denied || (g.State == "Stable") == denied {
				t.Errorf("group %s: got %q, %v", name, g.State, g.Err)
			}
		}
	})
}
