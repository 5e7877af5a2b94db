package tokens

// What the revocation and rotation of tokens add to a node.

import (
	"nyala/connector/api"
	"nyala/connector/internal/access"
	"nyala/connector/internal/feature"
	"nyala/connector/internal/http/openapi"
)

// New returns the Server of a node.
func New(h *feature.Host) *Server { return &Server{h} }

// Parts implements feature.Feature.
func (s *Server) Parts() feature.Parts {
	return feature.Parts{
		Routes: s.routes(),
		Loops:  []feature.Loop{{From: feature.Opened, Run: s.Run}},
	}
}

func (s *Server) routes() []feature.Route {
	return []feature.Route{
		feature.UserRoute(access.Admin, "DELETE /api/v1/tokens/{name}", s.ServeRevoke, openapi.Operation{
			ID: "revokeToken", Summary: "Revoke a token on all nodes", Out: api.TokenChange{},
			Query: []openapi.Parameter{openapi.Optional("sha256", "", "The hash of a secret that this node's file lacks.")},
			Event: "revoke token {name}",
		}),
		feature.UserRoute(access.Admin, "POST /api/v1/tokens/{name}/rotate", s.ServeRotate, openapi.Operation{
			ID: "rotateToken", Summary: "Replace a token's secret", Out: api.TokenChange{},
			Query: []openapi.Parameter{
				openapi.Required("sha256", "", "The new secret's hash."),
				openapi.Optional("overlap", openapi.Duration(""),
					"How long the old secret still works, such as 1h. By default, it ends at once."),
			},
			Event: "rotate token {name}",
		}),
		feature.PeerRoute("POST "+AwaitPath+"{generation}", s.ServeAwait),
	}
}
