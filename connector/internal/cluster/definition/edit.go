package definition

// Changes that a node derives from the current definition.

import (
	"context"

	"nyala/configs"
	"nyala/connector/api"
)

// Edit applies the submission that edit derives from the current definition, unless that has changed in
// the meantime. A rejection is of type configs.Faults.
func (s *Server) Edit(ctx context.Context, dryRun bool, edit func(*configs.Config) (configs.Submission, error)) (plan api.Plan, _ error) {
	limited, cancel := context.WithTimeout(ctx, s.System.Timeout())
	defer cancel()
	view, err := s.System.Latest(limited)
	if err != nil {
		return plan, err
	}
	req := api.ApplyRequest{DryRun: dryRun}
	if err := checkTarget(req, view); err != nil {
		return plan, err
	}
	base, err := s.base(ctx, view, true)
	if err != nil {
		return plan, err
	}
	if req.Submission, err = edit(base.Config); err != nil {
		return plan, err
	}
	return s.apply(ctx, req, base, view)
}
