package routes

// The routes for bug reports: profiles, and the node's configuration.
//
// They do not use net/http/pprof. That package serves the command line, and importing it adds
// unprotected routes to the http.DefaultServeMux of any program that embeds a node.

import (
	"bytes"
	"cmp"
	"fmt"
	"net/http"
	"runtime"
	"runtime/pprof"
	"strconv"
	"time"

	"nyala/connector/web"
	"nyala/internal/wait"
)

const (
	profilesMax       = 2 // concurrent profiles per node; one of all goroutines briefly stops the process
	profileSecondsMax = 300
)

func listProfiles(w http.ResponseWriter, r *http.Request) error {
	names := []string{"profile"}
	for _, p := range pprof.Profiles() {
		if name := p.Name(); name != "block" && name != "mutex" {
			names = append(names, name)
		}
	}
	return web.WriteJSON(w, names)
}

func getProfile(w http.ResponseWriter, r *http.Request) error {
	name := r.PathValue("name")
	if name == "profile" {
		return getCPUProfile(w, r)
	}
	profile := pprof.Lookup(name)
	if profile == nil || name == "block" || name == "mutex" { // these two are not sampled, so they would be empty
		return web.Errorf(http.StatusNotFound, "not_found", "there is no profile %q: /debug/pprof/ lists them", name)
	}
	query, err := web.Parameters(r, "debug", "gc")
	if err != nil {
		return err
	}
	debug, err := parseInteger("debug", cmp.Or(query.Get("debug"), "0"), 0, 2)
	if err != nil {
		return err
	}
	gc, err := parseInteger("gc", cmp.Or(query.Get("gc"), "0"), 0, 1)
	if err != nil {
		return err
	}
	if gc == 1 {
		runtime.GC()
	}
	var out bytes.Buffer
	if err := profile.WriteTo(&out, debug); err != nil {
		return err
	}
	return send(w, &out, debug > 0)
}

func getCPUProfile(w http.ResponseWriter, r *http.Request) error {
	query, err := web.Parameters(r, "seconds")
	if err != nil {
		return err
	}
	seconds, err := parseInteger("seconds", cmp.Or(query.Get("seconds"), "30"), 1, profileSecondsMax)
	if err != nil {
		return err
	}
	var out bytes.Buffer
	if pprof.StartCPUProfile(&out) != nil {
		return web.Errorf(http.StatusServiceUnavailable, "busy", "the node is recording another CPU profile: retry when that is done")
	}
	wait.Sleep(r.Context(), time.Duration(seconds)*time.Second)
	pprof.StopCPUProfile()
	if err := r.Context().Err(); err != nil {
		return err
	}
	return send(w, &out, false)
}

// getConfig responds with the settings that the node runs. Print redacts the secrets.
func (s *Routes) getConfig(w http.ResponseWriter, r *http.Request) error {
	var out bytes.Buffer
	if err := s.Definition.Now().Config.Print(&out); err != nil {
		return err
	}
	return send(w, &out, true)
}

func parseInteger(name, text string, least, most int) (int, error) {
	n, err := strconv.Atoi(text)
	if err != nil || n < least || n > most {
		return 0, web.BadRequest("%s: got %q, want an integer from %d to %d", name, text, least, most)
	}
	return n, nil
}

func send(w http.ResponseWriter, body *bytes.Buffer, isText bool) error {
	kind := "application/octet-stream"
	if isText {
		kind = "text/plain; charset=utf-8"
	}
	w.Header().Set("Content-Type", kind)
	w.Header().Set("Content-Length", fmt.Sprint(body.Len()))
	w.Header().Set("X-Content-Type-Options", "nosniff")
	_, _ = body.WriteTo(w) // fails only if the client has left
	return nil
}
