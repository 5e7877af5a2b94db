package live

// Admission control, which charges engines' requests to the node's memory budget.

import (
	"encoding/json"
	"net/http"
)

// Admitted returns a handler that passes a catalog or object request to next once memory is
// available. Otherwise it responds with 503, in the form that the engine expects.
func (s *Server) Admitted(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		release, err := s.reader.Admit(r.Context(), pieceBytes)
		switch status := http.StatusServiceUnavailable; {
		case err == nil:
			defer release()
			next.ServeHTTP(w, r)
		case IsObject(r):
			writeS3Error(w, status, "SlowDown", err.Error())
		default:
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(status)
			body := object{"error": object{"message": err.Error(), "type": exceptionOf(status, ""), "code": status}}
			_ = json.NewEncoder(w).Encode(body) // fails only if the client has left
		}
	})
}
